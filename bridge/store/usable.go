package store

import (
	"context"
	"database/sql"
	"errors"
)

// CheckHealth calls Probe, and Usable if write is set. With SQLite, a check that times out passes if another write has
// succeeded meanwhile: the check has only waited in the queue, and a reported outage would refuse joins.
func (db *DB) CheckHealth(ctx context.Context, write bool) error {
	before := db.commits.Load()
	err := db.Probe(ctx)
	if err == nil && write {
		err = db.Usable(ctx)
	}
	onlyBusy := errors.Is(ctx.Err(), context.DeadlineExceeded) && db.commits.Load() != before
	if db.isSQLite() && onlyBusy {
		return nil
	}
	return err
}

// Usable returns an error if the database does not accept writes. It rewrites only the row of RegisterNode, so that
// it waits for no other node.
func (db *DB) Usable(ctx context.Context) error {
	return db.writeTx(ctx, "database", func(ctx context.Context, tx *sql.Tx) error {
		id, _ := db.nodeID.Load().(string)
		return execQueued(ctx, tx, `UPDATE open_nodes SET expires = expires WHERE id = $1`, id)
	})
}

// resetIfDemoted reports whether the error shows that a connection has become read-only, as after a failover. If
// so, it closes the idle connections, so that the next one reaches the writable server.
func (db *DB) resetIfDemoted(err error) bool {
	if err == nil || db.read != db.write || db.state(err) != stateReadOnly {
		return false
	}
	db.closeIdleConnections()
	return true
}

func (db *DB) closeIdleConnections() {
	db.write.SetMaxIdleConns(-1)
	db.write.SetMaxIdleConns(db.write.Stats().MaxOpenConnections)
}
