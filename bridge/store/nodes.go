package store

import (
	"context"
	"database/sql"
	"fmt"
	"slices"
	"strings"
	"time"
)

// NodeLease is how long a node counts as running after RegisterNode.
const NodeLease = 30 * time.Second

// lastStop names the expired lease that holds the time of a node's last clean stop.
const lastStop = "last stop"

// RegisterNode records that a node is running, so that Restore and RotateKey can refuse to break it. The node
// repeats the call within NodeLease. The call also adapts the connection pool to the number of nodes.
func (db *DB) RegisterNode(ctx context.Context, id, name string) error {
	db.nodeID.Store(id)
	err := db.writeTx(ctx, "node", func(ctx context.Context, tx *sql.Tx) error {
		now, err := db.nowMicros(ctx, tx)
		if err != nil {
			return err
		}
		if _, err := db.recordLocation(ctx, tx); err != nil { // a database that moves under a running node is no copy
			return err
		}
		if _, err := tx.ExecContext(ctx, `DELETE FROM open_nodes WHERE expires <= $1`, now); err != nil {
			return err
		}
		// The default of older is 1, which a node of the previous release lists as a member that it cannot link to.
		_, err = tx.ExecContext(ctx, `INSERT INTO open_nodes (id, name, key_id, expires, older) VALUES ($1, $2, $3, $4, 0)
			ON CONFLICT (id) DO UPDATE SET expires = excluded.expires`, id, name, db.crypt.keys[0].id(), now+NodeLease.Microseconds())
		if err != nil {
			return err
		}
		return db.resizePool(ctx, tx)
	})
	if err == nil && db.isSQLite() { // warnIfCopied needs the row in the main file
		_, err = db.write.ExecContext(ctx, `PRAGMA wal_checkpoint(PASSIVE)`)
	}
	return db.wrapError("node", err)
}

// UnregisterNode records that a node has stopped.
func (db *DB) UnregisterNode(ctx context.Context, id string) error {
	return db.writeTx(ctx, "node", func(ctx context.Context, tx *sql.Tx) error {
		if _, err := tx.ExecContext(ctx, `DELETE FROM open_nodes WHERE id = $1`, id); err != nil || !db.isSQLite() {
			return err
		}
		_, err := tx.ExecContext(ctx, `INSERT INTO leases (name, holder, expires) VALUES ($1, '', $2)
			ON CONFLICT (name) DO UPDATE SET expires = excluded.expires`, lastStop, time.Now().UnixMicro())
		return err
	})
}

// runningNodes returns the names of the running nodes, except those whose key has the ID exceptKey.
func (db *DB) runningNodes(ctx context.Context, tx *sql.Tx, s schema, exceptKey string) ([]string, error) {
	if !slices.Contains(s.tableNames(), "open_nodes") {
		return nil, nil
	}
	now, err := db.nowMicros(ctx, tx)
	if err != nil {
		return nil, err
	}
	return collect(ctx, tx, scanText, `SELECT name FROM open_nodes WHERE expires > $1 AND key_id <> $2 ORDER BY name`, now, exceptKey)
}

func (db *DB) requireStoppedNodes(ctx context.Context, tx *sql.Tx, s schema) error {
	names, err := db.runningNodes(ctx, tx, s, "")
	if len(names) > 0 {
		return fmt.Errorf("the store is in use by %s: stop all nodes first; a killed node counts as running for %s", strings.Join(names, ", "), NodeLease)
	}
	return err
}

// warnIfCopied detects a SQLite file that was copied from a running node. A node that stops unregisters, and one
// that crashes leaves its write-ahead log, until its successor stops.
func (db *DB) warnIfCopied(ctx context.Context, tx *sql.Tx, wasEmpty bool) error {
	if !db.withoutLog {
		return nil
	}
	n, err := count(ctx, tx, `SELECT COUNT(*) FROM open_nodes WHERE expires - $1 > COALESCE((SELECT expires FROM leases WHERE name = $2), 0)`,
		NodeLease.Microseconds(), lastStop)
	if n > 0 || wasEmpty {
		db.log.Warn(`the SQLite file was in use but has no write-ahead log; if it was copied from a running node, data is missing: use "dragoman store backup"`)
	}
	return err
}

// Lease takes or renews a lock between nodes, and reports whether holder has it for the given time.
func (db *DB) Lease(ctx context.Context, name, holder string, hold time.Duration) (held bool, err error) {
	err = db.writeTx(ctx, "lease", func(ctx context.Context, tx *sql.Tx) error {
		now, err := db.nowMicros(ctx, tx)
		if err != nil {
			return err
		}
		n, err := execCount(ctx, tx, `INSERT INTO leases (name, holder, expires) VALUES ($1, $2, $3)
			ON CONFLICT (name) DO UPDATE SET holder = excluded.holder, expires = excluded.expires
			WHERE leases.holder = excluded.holder OR leases.expires <= $4`, name, holder, now+hold.Microseconds(), now)
		held = n > 0
		return err
	})
	return held && err == nil, err
}

// Release releases a lock if holder has it.
func (db *DB) Release(ctx context.Context, name, holder string) error {
	return db.writeTx(ctx, "lease", func(ctx context.Context, tx *sql.Tx) error {
		_, err := tx.ExecContext(ctx, `DELETE FROM leases WHERE name = $1 AND holder = $2`, name, holder)
		return err
	})
}
