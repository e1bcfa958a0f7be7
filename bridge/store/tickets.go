package store

import (
	"context"
	"database/sql"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

// tickets implements persist.Tickets.
type tickets struct{ *DB }

// maxTicket is the maximum size of a ticket's value, in bytes.
const maxTicket = 64 << 10

// maxTokenPart replaces maxTicket for persist.TicketTokenPart. JSON may need six bytes for each of bridge.MaxMetadata.
const maxTokenPart = 4 << 20

// Put implements persist.Tickets.
func (s tickets) Put(ctx context.Context, kind persist.TicketKind, ticket bridge.Secret, value []byte, expires time.Time) error {
	t := &persist.Ticket{Kind: kind, Secret: ticket, Value: value, Expires: expires}
	if err := checkTicket(t); err != nil {
		return err
	}
	if s.isSQLite() && s.findSharedTx(ctx) == nil {
		return s.putShared(ctx, t)
	}
	return s.writeTx(ctx, "ticket", func(ctx context.Context, tx *sql.Tx) error { return s.putTickets(ctx, tx, t) })
}

func checkTicket(t *persist.Ticket) error {
	if t.Kind == "" {
		return bridge.Errorf(bridge.Internal, "cannot store a ticket without a kind")
	}
	limit := maxTicket
	if t.Kind == persist.TicketTokenPart {
		limit = maxTokenPart
	}
	if t.Secret == "" || len(t.Value) > limit {
		return bridge.Errorf(bridge.BadRequest, "a ticket must not be empty, and its value must not exceed %d bytes", limit)
	}
	return nil
}

// putTickets is putTicket for several tickets.
func (db *DB) putTickets(ctx context.Context, tx *sql.Tx, all ...*persist.Ticket) error {
	put := db.putTicket
	for _, t := range all {
		if err := checkTicket(t); err != nil {
			return err
		}
		if err := put(ctx, tx, t.Kind, db.crypt.hash(t.Secret), t.Value, t.Expires); err != nil {
			return err
		}
		put = db.insertTicket
	}
	return nil
}

// putTicket encrypts and stores a value, and deletes the expired ones.
func (db *DB) putTicket(ctx context.Context, tx *sql.Tx, kind persist.TicketKind, hash string, value []byte, expires time.Time) error {
	if err := execQueued(ctx, tx, `DELETE FROM tickets WHERE expires <= `+db.nowSQL()); err != nil {
		return err
	}
	return db.insertTicket(ctx, tx, kind, hash, value, expires)
}

func (db *DB) insertTicket(ctx context.Context, tx *sql.Tx, kind persist.TicketKind, hash string, value []byte, expires time.Time) error {
	return execQueued(ctx, tx, `INSERT INTO tickets (hash, value, expires, kind) VALUES ($1, $2, $3 + `+db.nowSQL()+`, $4)
		ON CONFLICT (hash) DO UPDATE SET value = excluded.value, expires = excluded.expires, kind = excluded.kind`,
		hash, db.crypt.encrypt("ticket "+hash, value), time.Until(expires).Microseconds(), string(kind))
}

func deleteTicket(ctx context.Context, tx *sql.Tx, hash string) error {
	return execQueued(ctx, tx, `DELETE FROM tickets WHERE hash = $1`, hash)
}

// Get implements persist.Tickets.
func (s tickets) Get(ctx context.Context, ticket bridge.Secret) (value []byte, err error) {
	err = s.readOnce(ctx, "ticket", func(ctx context.Context, tx *sql.Tx) (err error) {
		value, err = s.findTicket(ctx, tx, `SELECT value FROM tickets WHERE hash = $1 AND expires > `+s.nowSQL(), s.crypt.hash(ticket))
		return err
	})
	return value, err
}

// Take implements persist.Tickets.
func (s tickets) Take(ctx context.Context, ticket bridge.Secret) (value []byte, err error) {
	err = s.writeTx(ctx, "ticket", func(ctx context.Context, tx *sql.Tx) (err error) {
		value, err = s.takeTicket(ctx, tx, s.crypt.hash(ticket))
		return err
	})
	return value, err
}

func (db *DB) takeTicket(ctx context.Context, tx *sql.Tx, hash string) ([]byte, error) {
	return db.findTicket(ctx, tx, `DELETE FROM tickets WHERE hash = $1 AND expires > `+db.nowSQL()+` RETURNING value`, hash)
}

func (db *DB) findTicket(ctx context.Context, tx *sql.Tx, query, hash string) ([]byte, error) {
	var sealed string
	if err := tx.QueryRowContext(ctx, query, hash).Scan(&sealed); err != nil {
		return nil, err
	}
	return db.crypt.decrypt("ticket "+hash, sealed)
}

// encryptedTickets holds the values of tickets by their hashes.
type encryptedTickets map[string]string

// findTickets reads at least one ticket in one query. The result lacks the unknown and the expired ones.
func (db *DB) findTickets(ctx context.Context, tx *sql.Tx, hashes ...any) (encryptedTickets, error) {
	found := encryptedTickets{}
	_, err := collect(ctx, tx, func(r row) (hash string, err error) {
		var value string
		err = r.Scan(&hash, &value)
		found[hash] = value
		return hash, err
	}, `SELECT hash, value FROM tickets WHERE hash IN (`+placeholders(1, len(hashes))+`) AND expires > `+db.nowSQL(), hashes...)
	return found, err
}

// readTickets is findTickets in its own transaction.
func (db *DB) readTickets(ctx context.Context, hashes ...any) (found encryptedTickets, err error) {
	err = db.readOnce(ctx, "ticket", func(ctx context.Context, tx *sql.Tx) (err error) {
		found, err = db.findTickets(ctx, tx, hashes...)
		return err
	})
	return found, err
}
