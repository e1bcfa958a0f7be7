// Package store implements persist.Store on embedded SQLite and on PostgreSQL, with the same statements and
// migrations.
//
// When a method returns without an error, its change is on disk. Room passwords and ticket values are encrypted
// with a key that is not in the database; see encrypt.go. The package starts no goroutines.
package store

import (
	"context"
	"database/sql"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

// Config selects the database and the encryption key.
type Config struct {
	URL string // sqlite:<path of a file>, or postgres://…
	// Key encrypts passwords and tickets. It has at least 16 bytes and is the same on all nodes of a database.
	// Data that was encrypted with another key cannot be read.
	Key bridge.Secret
	Log *slog.Logger // nil: none
}

// DB is an open database. It is safe for concurrent use.
type DB struct {
	engine
	crypt  encrypter
	log    *slog.Logger
	failed atomic.Uint64
	again  atomic.Uint64
}

var _ persist.Store = (*DB)(nil)

// timeout is the maximum time that a call waits for the database.
const timeout = 15 * time.Second

// Open opens a database, applies migrations and verifies the key. The error contains neither the URL's password
// nor the key.
func Open(ctx context.Context, cfg Config) (*DB, error) {
	seal, err := newEncrypter(cfg.Key)
	if err != nil {
		return nil, err
	}
	if cfg.Log == nil {
		cfg.Log = slog.New(slog.DiscardHandler)
	}
	e, err := open(cfg.URL)
	if err != nil {
		return nil, fmt.Errorf("store: %w", err)
	}
	db := &DB{engine: e, crypt: seal, log: cfg.Log}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	if err := db.prepare(ctx); err != nil {
		_ = db.Close() // the first error is more informative
		return nil, fmt.Errorf("store: %s: %w", e.name, err)
	}
	return db, nil
}

func (db *DB) prepare(ctx context.Context) error {
	if err := awaitFirstConnection(ctx, db.write); err != nil {
		return err
	}
	applied, err := migrate(ctx, db.engine, loadMigrations())
	if err != nil {
		return err
	}
	for _, s := range applied {
		db.log.Info("database migration applied", "step", s)
	}
	return db.crypt.checkKey(ctx, db.write)
}

// Close closes the database after the running calls have finished.
func (db *DB) Close() error {
	err := db.write.Close()
	if db.read != db.write {
		if closing := db.read.Close(); err == nil {
			err = closing
		}
	}
	return err
}

// Accounts implements persist.Store.
func (db *DB) Accounts() persist.Accounts { return accounts{db} }

// Meetings implements persist.Store.
func (db *DB) Meetings() persist.Meetings { return meetings{db} }

// Rooms implements persist.Store.
func (db *DB) Rooms() persist.Rooms { return rooms{db} }

// Invites implements persist.Store.
func (db *DB) Invites() persist.Invites { return invites{db} }

// History implements persist.Store.
func (db *DB) History() bridge.History { return history{db} }

// Tickets implements persist.Store.
func (db *DB) Tickets() persist.Tickets { return tickets{db} }

// Ready implements persist.Store.
func (db *DB) Ready(ctx context.Context) error {
	return db.readTx(ctx, "database", func(ctx context.Context, tx *sql.Tx) error {
		var n int64
		return tx.QueryRowContext(ctx, `SELECT COUNT(*) FROM meta`).Scan(&n)
	})
}

// Stats holds the metrics of a DB.
type Stats struct {
	Engine string // sqlite, postgres
	Open   int    // connections
	InUse  int
	Waited uint64 // calls that had to wait for a connection
	Again  uint64 // transactions retried after a conflict or a failover
	Failed uint64 // calls that ended with Internal or Unavailable
}

// Stats returns the current metrics.
func (db *DB) Stats() Stats {
	s := Stats{Engine: db.name, Again: db.again.Load(), Failed: db.failed.Load()}
	handles := []*sql.DB{db.write}
	if db.read != db.write {
		handles = append(handles, db.read)
	}
	for _, h := range handles {
		of := h.Stats()
		s.Open += of.OpenConnections
		s.InUse += of.InUse
		s.Waited += uint64(of.WaitCount)
	}
	return s
}

// maxAttempts is how often a transaction is attempted if it conflicts with another one.
const maxAttempts = 5

// writeTx runs f in a transaction, which is on disk if the result is nil. The what argument names the record type
// for error messages.
func (db *DB) writeTx(ctx context.Context, what string, f func(context.Context, *sql.Tx) error) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	err := runTx(ctx, db.write, nil, f)
	for n := 1; n < maxAttempts && (db.collided(err) || db.resetIfDemoted(err)); n++ {
		db.again.Add(1)
		err = runTx(ctx, db.write, nil, f)
	}
	return db.wrapError(what, err)
}

// readTx runs f in a read-only transaction with a consistent snapshot.
func (db *DB) readTx(ctx context.Context, what string, f func(context.Context, *sql.Tx) error) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	return db.wrapError(what, runTx(ctx, db.read, db.snapshot, f))
}

func runTx(ctx context.Context, h *sql.DB, o *sql.TxOptions, f func(context.Context, *sql.Tx) error) error {
	tx, err := h.BeginTx(ctx, o)
	if err != nil {
		return err
	}
	defer tx.Rollback() //nolint:errcheck // does nothing after Commit, and otherwise the first error is more informative
	if err := f(ctx, tx); err != nil {
		return err
	}
	return tx.Commit()
}
