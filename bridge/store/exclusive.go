package store

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"time"
)

// closingTime is how long the connections of a process that has just stopped may take to disappear.
const closingTime = 2 * time.Second

var errInUse = errors.New("the store is in use by another process: stop all nodes first, including those of older versions")

// requireExclusiveUse fails if another process has the store open. A process may not have called RegisterNode, and a node that
// hangs does not renew its entry. db must have only one connection.
func (db *DB) requireExclusiveUse(ctx context.Context) error {
	var s schema
	err := runTx(ctx, db.write, nil, func(ctx context.Context, tx *sql.Tx) (err error) {
		if s, err = readSchema(ctx, db.engine, tx); err != nil {
			return err
		}
		return db.requireStoppedNodes(ctx, tx, s) // its error names the nodes
	})
	if err != nil || len(s) == 0 {
		return err
	}
	if !db.isSQLite() {
		return db.requireNoSessions(ctx)
	}
	return db.lockFile(ctx)
}

// lockFile locks a SQLite file until Close. Every other connection holds a shared lock on it.
func (db *DB) lockFile(ctx context.Context) error {
	_, err := db.write.ExecContext(ctx, fmt.Sprintf(`PRAGMA busy_timeout = %d; PRAGMA locking_mode = EXCLUSIVE; BEGIN EXCLUSIVE; ROLLBACK`, closingTime.Milliseconds()))
	if sqliteState(err) == stateUnavailable {
		return errInUse
	}
	return err
}

// requireNoSessions ignores sessions that have been idle for NodeLease, because a pooler keeps them open.
func (db *DB) requireNoSessions(ctx context.Context) error {
	retry := time.NewTicker(closingTime / 20)
	defer retry.Stop()
	for deadline := time.Now().Add(closingTime); ; <-retry.C {
		var from string
		err := db.write.QueryRowContext(ctx, `SELECT COALESCE(host(client_addr), 'its own host') FROM pg_stat_activity
			WHERE datname = current_database() AND usename = session_user AND application_name = current_setting('application_name')
			AND pid <> pg_backend_pid() AND state_change > now() - make_interval(secs => $1) LIMIT 1`, NodeLease.Seconds()).Scan(&from)
		switch {
		case errors.Is(err, sql.ErrNoRows):
			return nil
		case err != nil:
			return err
		case time.Now().After(deadline):
			return fmt.Errorf("%w; PostgreSQL has a session from %s that was active in the last %s", errInUse, from, NodeLease)
		}
	}
}
