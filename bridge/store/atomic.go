package store

import (
	"context"
	"database/sql"
	"errors"
	"time"

	"dragoman/bridge"
)

// sharedTx is the transaction of Atomically, which the store's methods find in their context.
type sharedTx struct {
	db       *DB
	ctx      context.Context // replaces each call's own, whose end would break the connection
	tx       *sql.Tx
	watchdog *time.Timer // cancels ctx; each call has the whole timeout
	failed   error       // the first failure of the database, which a caller may have ignored
}

type sharedTxKey struct{ db *DB }

func (db *DB) findSharedTx(ctx context.Context) *sharedTx {
	shared, _ := ctx.Value(sharedTxKey{db}).(*sharedTx)
	return shared
}

// Atomically implements persist.Store.
func (db *DB) Atomically(ctx context.Context, f func(context.Context) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	watchdog := time.AfterFunc(timeout, cancel)
	defer watchdog.Stop()
	return db.runWrite(ctx, "change", func(ctx context.Context, tx *sql.Tx) error {
		shared := &sharedTx{db: db, ctx: ctx, tx: tx, watchdog: watchdog}
		if err := f(context.WithValue(ctx, sharedTxKey{db}, shared)); err != nil && shared.failed == nil {
			return callerError{err}
		}
		return shared.failed
	})
}

func (s *sharedTx) run(what string, f func(context.Context, *sql.Tx) error) error {
	if s.failed != nil {
		return s.failed
	}
	s.watchdog.Reset(timeout)
	err := f(s.ctx, s.tx)
	if c, ok := errors.AsType[callerError](err); ok {
		return c.error
	}
	err = s.db.wrapError(what, err)
	if code := bridge.CodeOf(err); code == bridge.Unavailable || code == bridge.Internal {
		s.failed = err
	}
	return err
}

// withSavepoint undoes the writes of f if it fails, so that the transaction can continue after an error such as Exists.
func withSavepoint(f func(context.Context, *sql.Tx) error) func(context.Context, *sql.Tx) error {
	return func(ctx context.Context, tx *sql.Tx) error {
		if err := execAll(ctx, tx, `SAVEPOINT step`); err != nil {
			return err
		}
		err := f(ctx, tx)
		if err == nil {
			return execAll(ctx, tx, `RELEASE SAVEPOINT step`)
		}
		_ = execAll(ctx, tx, `ROLLBACK TO SAVEPOINT step`, `RELEASE SAVEPOINT step`) // if it fails, so does the commit
		return err
	}
}
