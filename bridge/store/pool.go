package store

import (
	"context"
	"database/sql"
	"errors"
	"math/rand/v2"
	"time"

	"dragoman/bridge"
)

// Limits of the connection pool for PostgreSQL.
const (
	minPoolShare = 2
	maxPoolShare = 16
	poolPercent  = 80 // of the connection limit, for all nodes; the rest is for new nodes, backups and administrators
	poolIdleTime = 30 * time.Second
	refusalLife  = time.Second           // how long the node attempts no connection after the server has refused one
	refusalPoll  = 20 * time.Millisecond // average time between a caller's looks for a free connection meanwhile
)

func setPoolSize(h *sql.DB, size int) {
	h.SetMaxOpenConns(size)
	h.SetMaxIdleConns(size)
}

// configurePool applies Config.MaxConnections.
func (db *DB) configurePool(size int) {
	switch {
	case db.isSQLite():
	case size > 0:
		setPoolSize(db.write, size)
	default:
		db.sharesPool = true
	}
}

// refusedError reports that the server permits no further connection, so that the caller should wait for an open one.
type refusedError struct {
	error
	open int // this node's connections
	at   time.Time
}

// Unwrap returns the server's error.
func (e refusedError) Unwrap() error { return e.error }

// awaitConnection repeats a call that gets a refusedError, until it finds a free connection. Shrinking the pool instead
// would make database/sql close working connections.
func awaitConnection(ctx context.Context, call func() error) error {
	var refusal error
	for {
		err := call()
		if _, refused := errors.AsType[refusedError](err); !refused {
			if err != nil && ctx.Err() != nil && refusal != nil {
				return refusal
			}
			return err
		}
		refusal = err
		bridge.Sleep(ctx, rand.N(2*refusalPoll))
	}
}

// resizePool limits the pool to this node's share of the server's connections. Waiting alone would let busy nodes take
// all of them, and lock out a starting node.
func (db *DB) resizePool(ctx context.Context, tx *sql.Tx) error {
	if !db.sharesPool {
		return nil
	}
	var limit, nodes int
	if err := tx.QueryRowContext(ctx, `SELECT LEAST(CAST(current_setting('max_connections') AS BIGINT),
		(SELECT NULLIF(rolconnlimit, -1) FROM pg_roles WHERE rolname = session_user),
		(SELECT NULLIF(datconnlimit, -1) FROM pg_database WHERE datname = current_database())),
		COUNT(*) FROM open_nodes`).Scan(&limit, &nodes); err != nil {
		return err
	}
	setPoolSize(db.write, min(max(limit*poolPercent/100/max(nodes, 1), minPoolShare), maxPoolShare))
	return nil
}
