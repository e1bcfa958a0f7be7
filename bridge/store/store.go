// Package store implements persist.Store on embedded SQLite and on PostgreSQL, with the same statements and
// migrations.
//
// When a method returns without an error, its change is on disk. Room passwords and ticket values are encrypted
// with a key that is not in the database; see encrypt.go. No goroutine of the package outlasts its call.
package store

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"strings"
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
	// PreviousKeys are accepted in addition to Key. A database stays encrypted with one of them until RotateKey.
	PreviousKeys []bridge.Secret
	Log          *slog.Logger // nil: none
	// MaxConnections limits the connections to PostgreSQL. 0: a share of the server's limit; see RegisterNode.
	MaxConnections int
	// TimelineFile holds the latest timeline of a PostgreSQL database that this host has seen; empty: none. Only Open writes it.
	TimelineFile string
	IsCommand    bool // even Open only reads TimelineFile

	isNode bool // set by Open
}

// DB is an open database. It is safe for concurrent use.
type DB struct {
	engine
	crypt  encrypter
	log    *slog.Logger
	newer  []string // names of the applied migrations that this version lacks
	failed atomic.Uint64
	again  atomic.Uint64
	waited atomic.Uint64 // in queues.all
	hang   hangState
	opened int64 // by nowMicros

	commits atomic.Uint64 // write transactions that have succeeded
	puts    pendingPuts

	webhookCounts webhookCounts

	lastRead, lastCommit progress
	backlog              cpuBacklog
	isUnwritable         atomic.Bool // the last health check with a write has failed

	yields     bool         // pause after each write; see yieldWriteLock
	isOlder    bool         // see LacksMigrations
	sharesPool bool         // the pool's size follows the number of nodes
	nodeID     atomic.Value // a string; see RegisterNode
}

var _ persist.Store = (*DB)(nil)

// timeout is the maximum time that a call waits for the database.
const timeout = 15 * time.Second

// Open opens a database, applies migrations and verifies the key. The error contains neither the URL's password
// nor the key.
func Open(ctx context.Context, cfg Config) (*DB, error) {
	cfg.isNode = !cfg.IsCommand
	return openWith(ctx, cfg, (*DB).prepare)
}

// ErrNoStore reports that a database does not exist or has no tables.
var ErrNoStore = errors.New("no node has created a store in this database")

// OpenExisting opens a database for Backup, Check, RotateKey, Export and Erase. It neither creates nor migrates it.
func OpenExisting(ctx context.Context, cfg Config) (*DB, error) {
	if path, ok := strings.CutPrefix(cfg.URL, "sqlite:"); ok {
		if _, err := os.Stat(path); err != nil {
			return nil, fmt.Errorf("store: %w", err)
		}
	}
	return openWith(ctx, cfg, func(db *DB, ctx context.Context) error {
		db.yields = db.isSQLite()
		return runTx(ctx, db.read, db.snapshot, func(ctx context.Context, tx *sql.Tx) error {
			had, err := readSchema(ctx, db.engine, tx)
			if err != nil {
				return err
			}
			if len(had) == 0 {
				return ErrNoStore
			}
			known := loadMigrations()
			if _, db.newer, err = had.resolve(known); err != nil {
				return err
			}
			db.isOlder = len(had)-len(db.newer) < len(known)
			return db.crypt.loadKeys(ctx, tx)
		})
	})
}

// LacksMigrations reports whether OpenExisting has found the schema of an older version.
func (db *DB) LacksMigrations() bool { return db.isOlder }

func openWith(ctx context.Context, cfg Config, prepare func(*DB, context.Context) error) (*DB, error) {
	seal, err := newEncrypter(cfg.Key, cfg.PreviousKeys...)
	if err != nil {
		return nil, err
	}
	if cfg.Log == nil {
		cfg.Log = slog.New(slog.DiscardHandler)
	}
	removeAbandonedRestores(cfg.URL)
	e, err := open(cfg.URL)
	if err != nil {
		return nil, fmt.Errorf("store: %w", err)
	}
	db := &DB{engine: e, crypt: seal, log: cfg.Log}
	db.configurePool(cfg.MaxConnections)
	if e.connector != nil {
		e.connector.useTimelineFile(cfg)
		e.connector.chooseHost(ctx)
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	if err = awaitFirstConnection(ctx, db.write); err == nil {
		if db.isFileReplaced(cfg.URL) {
			_ = db.Close() // nothing was written
			return openWith(ctx, cfg, prepare)
		}
		err = prepare(db, withServerTimeouts(ctx, idleTimeouts))
	}
	if err != nil {
		_ = db.Close() // the first error is more informative
		return nil, fmt.Errorf("store: %s: %w", e.name, err)
	}
	return db, nil
}

func (db *DB) prepare(ctx context.Context) error {
	known := loadMigrations()
	applied, err := migrate(ctx, db.engine, known)
	if err != nil {
		return err
	}
	for _, s := range applied {
		db.log.Info("database migration applied", "step", s)
	}
	return runTx(ctx, db.write, nil, func(ctx context.Context, tx *sql.Tx) error {
		had, err := readSchema(ctx, db.engine, tx)
		if err != nil {
			return err
		}
		if _, db.newer, err = had.resolve(known); err != nil {
			return err
		}
		if len(db.newer) > 0 {
			db.log.Info("the database has compatible migrations of a newer version", "steps", strings.Join(db.newer, ", "))
		}
		if db.opened, err = db.nowMicros(ctx, tx); err != nil {
			return err
		}
		if err := db.warnIfCopied(ctx, tx, len(applied) == len(known)); err != nil {
			return err
		}
		if _, err := tx.ExecContext(ctx, `INSERT INTO meta (name, value) VALUES ('key', $1) ON CONFLICT (name) DO NOTHING`,
			db.crypt.encrypt("meta key", []byte(keyCheckValue))); err != nil {
			return fmt.Errorf("key: %w", err)
		}
		return db.crypt.loadKeys(ctx, tx)
	})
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
func (db *DB) History() bridge.History { return chats{db} }

// Tickets implements persist.Store.
func (db *DB) Tickets() persist.Tickets { return tickets{db} }

// Ready implements persist.Store.
func (db *DB) Ready(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	var n int64
	return db.wrapError("database", awaitConnection(ctx, func() error {
		return db.read.QueryRowContext(ctx, `SELECT COUNT(*) FROM meta`).Scan(&n)
	}))
}

// Stats holds the metrics of a DB.
type Stats struct {
	Engine string // sqlite, postgres
	Open   int    // connections
	InUse  int
	Limit  int
	Waited uint64 // calls that had to wait for a connection
	Again  uint64 // transactions retried after a conflict or a failover
	Failed uint64 // calls that ended with Internal or Unavailable
}

// Stats returns the current metrics.
func (db *DB) Stats() Stats {
	s := Stats{Engine: db.name, Waited: db.waited.Load(), Again: db.again.Load(), Failed: db.failed.Load()}
	handles := []*sql.DB{db.write}
	if db.read != db.write {
		handles = append(handles, db.read)
	}
	for _, h := range handles {
		of := h.Stats()
		s.Open += of.OpenConnections
		s.Limit += of.MaxOpenConnections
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
	if shared := db.findSharedTx(ctx); shared != nil {
		return shared.run(what, withSavepoint(f))
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	return db.runWrite(ctx, what, f)
}

// runWrite is writeTx without its timeout.
func (db *DB) runWrite(ctx context.Context, what string, f func(context.Context, *sql.Tx) error) error {
	ctx = withServerTimeouts(ctx, writeTimeouts)
	db.waited.Add(uint64(len(db.queues.all)))
	if err := db.queues.all.enter(ctx); err != nil {
		return db.wrapError(what, err)
	}
	defer db.queues.all.leave()
	if db.yields {
		defer yieldWriteLock(ctx, time.Now())
	}
	write := func(ctx context.Context, tx *sql.Tx) error {
		used := db.crypt.active.Load()
		if err := f(ctx, tx); err != nil {
			return err
		}
		return db.crypt.confirmKey(ctx, tx, used)
	}
	err := runTx(ctx, db.write, nil, write)
	shouldRetry := func(err error) bool {
		return db.collided(err) || db.resetIfDemoted(err) || errors.Is(err, errKeyRotated)
	}
	for n := 1; n < maxAttempts && shouldRetry(err); n++ {
		db.again.Add(1)
		err = runTx(ctx, db.write, nil, write)
	}
	if err == nil {
		db.commits.Add(1)
		db.lastCommit.record()
	}
	return db.wrapError(what, err)
}

// readTx runs f in a read-only transaction with a consistent snapshot.
func (db *DB) readTx(ctx context.Context, what string, f func(context.Context, *sql.Tx) error) error {
	if shared := db.findSharedTx(ctx); shared != nil {
		return shared.run(what, f)
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	ctx = withServerTimeouts(ctx, idleTimeouts)
	err := db.hang.interrupt(ctx, func(ctx context.Context) error { return runTx(ctx, db.read, db.snapshot, f) })
	if err == nil || errors.Is(err, sql.ErrNoRows) {
		db.lastRead.record()
	}
	return db.wrapError(what, err)
}

func runTx(ctx context.Context, h *sql.DB, o *sql.TxOptions, f func(context.Context, *sql.Tx) error) error {
	var tx *sql.Tx
	err := awaitConnection(ctx, func() (err error) {
		tx, err = h.BeginTx(ctx, o)
		return err
	})
	if err != nil {
		return err
	}
	defer tx.Rollback() //nolint:errcheck // does nothing after Commit, and otherwise the first error is more informative
	if err := f(ctx, tx); err != nil {
		return err
	}
	return tx.Commit()
}
