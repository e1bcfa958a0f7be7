package serve

import (
	"context"
	"crypto/hkdf"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"

	"dragoman/bridge"
	"dragoman/bridge/gate"
	"dragoman/bridge/store"
	"dragoman/config"
)

// database is the store of a running server.
type database struct {
	*store.DB
	scratch string // temporary directory, removed on Close; empty if the data is persistent
	file    string // path of the SQLite file; empty for PostgreSQL
	health  dbHealth
	revoked *gate.Revocations
	held    atomic.Int64 // see watchHeldQueues

	fallback *store.Fallback // the store for joins; nil without a running node
}

// startStore opens the database, registers the node in it, and watches its health and the revoked logins in it.
func startStore(ctx context.Context, s *Server) error {
	if err := awaitStore(ctx, s); err != nil {
		return err
	}
	db := s.db
	s.life.onClose(func(context.Context) error { return db.Close() })
	s.key = db.IdentityKey()
	if err := db.copyIdentityToFile(s.env); err != nil {
		return err
	}
	if db.UsesPreviousKey() {
		s.log.Warn(`the store is still encrypted with the previous key; run "dragoman store rotate-key" when all nodes have the new store.key`)
	}
	db.warnOfUnusedSQLite(ctx, s.env)
	if db.scratch == "" {
		db.register(ctx, s.env)
	}
	s.life.spawn(func(ctx context.Context) { db.watchHealth(ctx, s.log) })
	s.life.spawn(func(ctx context.Context) { db.watchLogin(ctx, s.log) })
	s.life.spawn(func(ctx context.Context) { db.watchServers(ctx, s.log) })
	db.startFallback(s)
	s.life.spawn(db.revoked.Run)
	export(s.metrics, storeMetrics(), db.Stats)
	export(s.metrics, healthMetrics(), db.health.stats)
	export(s.metrics, storeLoginMetrics(), db.IsLoginRejected)
	export(s.metrics, storeServerMetrics(), db.Servers)
	export(s.metrics, heldMetrics(), db.held.Load)
	return nil
}

// prepareStore sets s.db, and runs the steps that must precede all other use of it. It can be repeated after an error.
func prepareStore(ctx context.Context, s *Server) (err error) {
	if s.db, err = openStore(ctx, s.env, false); err != nil {
		return err
	}
	if err := s.db.PinIdentity(ctx, readLocalIdentity(s.cfg)); err != nil {
		return errors.Join(fmt.Errorf("cannot store the identity key: %w", err), s.db.Close())
	}
	if err := holdCopiedQueues(ctx, s); err != nil {
		return errors.Join(fmt.Errorf("cannot check whether the store is a copy: %w", err), s.db.Close())
	}
	return nil
}

// register keeps the node in the store's list of running nodes. Failures are not logged, because the health check
// reports an unusable database.
func (d *database) register(ctx context.Context, e *env) {
	name, err := e.cfg.Cluster.NodeName()
	if err != nil {
		name = e.process
	}
	_ = d.RegisterNode(ctx, e.process, name)
	e.life.spawn(func(ctx context.Context) {
		for bridge.Sleep(ctx, store.NodeLease/3) {
			_ = d.RegisterNode(ctx, e.process, name)
		}
	})
	e.life.onClose(func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), storeCheckTimeout)
		defer cancel()
		_ = d.UnregisterNode(ctx, e.process) // the entry expires anyway
		return nil
	})
}

// warnOfUnusedSQLite warns if store.url has replaced a SQLite store that has data.
func (d *database) warnOfUnusedSQLite(ctx context.Context, e *env) {
	file := unusedSQLiteFile(e.cfg)
	if n, err := store.CountFile(ctx, file); n > 0 || err != nil {
		e.log.Warn(`unused SQLite store: store.url names another database; move the data with "dragoman store backup --from-data-dir" and "dragoman store restore", or delete the file`,
			"file", file, "records", n)
	}
}

// sqliteName is the name of the default database in the data directory.
const sqliteName = "dragoman.db"

// storeURL returns the URL of the persistent database, or "" if there is none.
func storeURL(cfg config.Config) string {
	if cfg.Store.URL == "" && cfg.DataDir != "" {
		return "sqlite:" + filepath.Join(cfg.DataDir, sqliteName)
	}
	return string(cfg.Store.URL)
}

// storeConfig returns the database and the keys of a node with the given identity key.
func storeConfig(cfg config.Config, identity []byte) (c store.Config, err error) {
	c = store.Config{URL: storeURL(cfg), Key: cfg.Store.Key, PreviousKeys: previousKeys(cfg), MaxConnections: cfg.Store.MaxConnections}
	c.TimelineFile = timelineFile(cfg)
	if c.Key == "" {
		c.Key, err = deriveStoreKey(identity)
	}
	return c, err
}

func deriveStoreKey(identity []byte) (bridge.Secret, error) {
	key, err := hkdf.Key(sha256.New, identity, nil, "dragoman store", keySize)
	return bridge.Secret(key), err
}

// previousKeys returns store.previous_key, and the key that the node used before store.key was set.
func previousKeys(cfg config.Config) (keys []bridge.Secret) {
	if cfg.Store.PreviousKey != "" {
		keys = append(keys, cfg.Store.PreviousKey)
	}
	if cfg.Store.Key == "" || cfg.DataDir == "" {
		return keys
	}
	if identity, err := readKey(identityFile(cfg)); err == nil {
		if key, err := deriveStoreKey(identity); err == nil {
			keys = append(keys, key)
		}
	}
	return keys
}

// withKeyAdvice names the key that does not fit the database.
func withKeyAdvice(err error, cfg config.Config) error {
	switch {
	case !errors.Is(err, store.ErrWrongKey):
		return err
	case cfg.Store.Key != "":
		return fmt.Errorf("%w: check store.key; to replace a key, set the old one as store.previous_key", err)
	}
	return fmt.Errorf("%w: restore the %s that belongs to it, or set store.key if it had one; repeat an interrupted restore with --replace", err, identityFile(cfg))
}

// openStore opens the database. Without store.url it uses a SQLite file in the data directory or, failing that, in
// a temporary directory.
func openStore(ctx context.Context, e *env, isCommand bool) (*database, error) {
	cfg, err := storeConfig(e.cfg, e.key)
	if err != nil {
		return nil, err
	}
	cfg.Log, cfg.IsCommand = e.log.With("part", "store"), isCommand
	d := &database{}
	if cfg.URL == "" {
		if d.scratch, err = makeScratchDir(); err != nil {
			return nil, err
		}
		if !e.cfg.Dev {
			e.log.Warn("using a temporary database: events, rooms and invites will be lost on exit; set data_dir or store.url")
		}
		cfg.URL = "sqlite:" + filepath.Join(d.scratch, sqliteName)
	}
	db, err := store.Open(ctx, cfg)
	if err != nil {
		return nil, errors.Join(withKeyAdvice(err, e.cfg), d.clean())
	}
	d.DB, d.revoked = db, gate.NewRevocations(func() gate.TicketStore { return db.Tickets() }, e.log)
	if file, ok := strings.CutPrefix(cfg.URL, "sqlite:"); ok {
		d.file = file
	}
	return d, nil
}

func makeScratchDir() (string, error) {
	if err := os.MkdirAll(os.TempDir(), 0o777|os.ModeSticky); err != nil { // a scratch container image has no /tmp
		return "", err
	}
	return os.MkdirTemp("", "dragoman-")
}

// Close closes the database, and removes it if it is temporary.
func (d *database) Close() error { return errors.Join(d.DB.Close(), d.clean()) }

func (d *database) clean() error {
	if d.scratch == "" {
		return nil
	}
	return os.RemoveAll(d.scratch)
}
