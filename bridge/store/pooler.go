package store

import (
	"context"
	"errors"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
)

// This file recognizes a pooler without a free connection. PgBouncer sends no error then: it accepts the login, and holds
// the first query.

const (
	timedOut     = "the database did not answer in time"
	poolerAdvice = "with PgBouncer, set pool_mode = transaction, or lower store.max_connections"
	// heldQueryLife is how long a held query explains other timeouts.
	heldQueryLife = 15 * time.Second
)

var errQueryHeld = errors.New("the server accepted the login, but did not answer the first query")

// watchFirstQuery wraps the function that sends a connection's first query.
func (c *connector) watchFirstQuery(validate pgconn.ValidateConnectFunc) pgconn.ValidateConnectFunc {
	return func(ctx context.Context, conn *pgconn.PgConn) error {
		slow := time.AfterFunc(slowConnect, func() { c.queryHeld.Store(new(time.Now())) })
		err := validate(ctx, conn)
		if wasSlow := !slow.Stop(); wasSlow && err != nil && ctx.Err() != nil {
			return errQueryHeld // pgx would replace an error that wraps the timeout
		}
		return err
	}
}

// addPoolerAdvice extends the message of a timeout if a first query was held recently.
func (db *DB) addPoolerAdvice(message string) string {
	if message != timedOut || db.connector == nil {
		return message
	}
	if at := db.connector.queryHeld.Load(); at != nil && time.Since(*at) < heldQueryLife {
		return message + "; " + poolerAdvice
	}
	return message
}
