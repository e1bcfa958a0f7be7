package store

import (
	"context"
	"database/sql"
	"time"

	"dragoman/bridge"
)

// tickets implements persist.Tickets.
type tickets struct{ *DB }

// maxTicket is the maximum size of a ticket's value, in bytes.
const maxTicket = 64 << 10

// Put implements persist.Tickets.
func (s tickets) Put(ctx context.Context, ticket bridge.Secret, value []byte, expires time.Time) error {
	if ticket == "" || len(value) > maxTicket {
		return bridge.Errorf(bridge.BadRequest, "a ticket must not be empty, and its value must not exceed %d bytes", maxTicket)
	}
	return s.writeTx(ctx, "ticket", func(ctx context.Context, tx *sql.Tx) error {
		return s.putTicket(ctx, tx, s.crypt.hash(ticket), value, expires)
	})
}

// putTicket encrypts and stores a value, and deletes the expired ones.
func (db *DB) putTicket(ctx context.Context, tx *sql.Tx, hash string, value []byte, expires time.Time) error {
	now, err := db.nowMicros(ctx, tx)
	if err != nil {
		return err
	}
	if _, err := tx.ExecContext(ctx, `DELETE FROM tickets WHERE expires <= $1`, now); err != nil {
		return err
	}
	_, err = tx.ExecContext(ctx, `INSERT INTO tickets (hash, value, expires) VALUES ($1, $2, $3)
		ON CONFLICT (hash) DO UPDATE SET value = excluded.value, expires = excluded.expires`,
		hash, db.crypt.encrypt("ticket "+hash, value), now+time.Until(expires).Microseconds())
	return err
}

// Get implements persist.Tickets.
func (s tickets) Get(ctx context.Context, ticket bridge.Secret) (value []byte, err error) {
	err = s.readTx(ctx, "ticket", func(ctx context.Context, tx *sql.Tx) (err error) {
		value, err = s.findTicket(ctx, tx, `SELECT value FROM tickets WHERE hash = $1 AND expires > $2`, s.crypt.hash(ticket))
		return err
	})
	return value, err
}

// Take implements persist.Tickets.
func (s tickets) Take(ctx context.Context, ticket bridge.Secret) (value []byte, err error) {
	err = s.writeTx(ctx, "ticket", func(ctx context.Context, tx *sql.Tx) (err error) {
		value, err = s.findTicket(ctx, tx, `DELETE FROM tickets WHERE hash = $1 AND expires > $2 RETURNING value`, s.crypt.hash(ticket))
		return err
	})
	return value, err
}

func (db *DB) findTicket(ctx context.Context, tx *sql.Tx, query, hash string) ([]byte, error) {
	now, err := db.nowMicros(ctx, tx)
	if err != nil {
		return nil, err
	}
	var sealed string
	if err := tx.QueryRowContext(ctx, query, hash, now).Scan(&sealed); err != nil {
		return nil, err
	}
	return db.crypt.decrypt("ticket "+hash, sealed)
}
