package store

import (
	"bytes"
	"context"
	"database/sql"
	"slices"
	"time"
	"unicode/utf8"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

// credentialsErased is the ticket that records a completed EraseSignInCredentials.
const credentialsErased bridge.Secret = "sign-ins/credentials erased"

// ticketShape is the information about a ticket that is available without its name.
type ticketShape struct {
	hash        string
	expires     time.Time
	binary      bool
	imageHeader bool
}

// EraseSignInCredentials deletes the credentials that releases up to 0.4.0 have stored for the lobby's sign-ins, once per
// database. Their names and keys are only in cookies, so they are recognized by their form: the other binary tickets without a kind
// are the parts of asn's images, which expire together with the image's header.
func (db *DB) EraseSignInCredentials(ctx context.Context) error {
	if _, err := db.Tickets().Get(ctx, credentialsErased); bridge.CodeOf(err) != bridge.NotFound {
		return err
	}
	return db.writeTx(ctx, "ticket", func(ctx context.Context, tx *sql.Tx) error {
		matters := func(t ticketShape) bool { return t.binary || t.imageHeader }
		all, err := collectIf(ctx, tx, db.scanTicketShape, matters, `SELECT hash, value, expires FROM tickets WHERE kind = '' AND LENGTH(value) < 4096`)
		if err != nil {
			return err
		}
		for _, t := range all {
			isItsHeader := func(o ticketShape) bool { return o.imageHeader && o.expires.Sub(t.expires).Abs() < 5*time.Second }
			if !t.binary || slices.ContainsFunc(all, isItsHeader) {
				continue
			}
			if _, err := tx.ExecContext(ctx, `DELETE FROM tickets WHERE hash = $1`, t.hash); err != nil {
				return err
			}
		}
		return db.putTicket(ctx, tx, persist.TicketHousekeeping, db.crypt.hash(credentialsErased), nil, time.Now().AddDate(100, 0, 0))
	})
}

func (db *DB) scanTicketShape(r row) (t ticketShape, err error) {
	var encrypted string
	if err := r.Scan(&t.hash, &encrypted, timeScanner{&t.expires}); err != nil {
		return t, err
	}
	value, _ := db.crypt.decrypt("ticket "+t.hash, encrypted) // an unreadable ticket stays
	t.binary = !utf8.Valid(value)
	t.imageHeader = bytes.HasPrefix(bytes.ToLower(value), []byte(`{"type":"image/`))
	return t, nil
}
