package serve

import (
	"context"
	"crypto/hkdf"
	"crypto/sha256"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"

	"dragoman/bridge"
	"dragoman/bridge/gate"
	"dragoman/bridge/persist"
	"dragoman/bridge/store"
	"dragoman/config"
)

// Ping checks the external database and the identity provider without starting a node. It skips SQLite, and
// services that are not configured.
func Ping(ctx context.Context, cfg config.Config) (database, issuer error) {
	if url := string(cfg.Store.URL); url != "" && !strings.HasPrefix(url, "sqlite:") {
		var db *store.DB
		if db, database = store.Open(ctx, store.Config{URL: url, Key: cfg.Store.Key}); database == nil {
			database = errors.Join(db.Ready(ctx), db.Close())
		}
	}
	if cfg.OIDC.Issuer != "" {
		var oidc *gate.OIDC
		if oidc, issuer = newOIDC(cfg, slog.New(slog.DiscardHandler)); issuer == nil {
			issuer = oidc.Reach(ctx)
		}
	}
	return database, issuer
}

// database is the store of a running server.
type database struct {
	*store.DB
	scratch string // temporary directory, removed on Close; empty if the data is persistent
	file    string // path of the SQLite file; empty for PostgreSQL
	health  dbHealth
	revoked *gate.Revocations
}

// startStore opens the database, and watches its health and the revoked logins in it.
func startStore(ctx context.Context, s *Server) error {
	db, err := openStore(ctx, s.env)
	if err != nil {
		return err
	}
	s.db = db
	s.life.onClose(func(context.Context) error { return db.Close() })
	s.life.spawn(func(ctx context.Context) { db.watchHealth(ctx, s.log) })
	s.life.spawn(db.revoked.Run)
	export(s.metrics, storeMetrics(), db.Stats)
	export(s.metrics, healthMetrics(), db.health.stats)
	return nil
}

// openStore opens the database. Without store.url it uses a SQLite file in the data directory or, failing that, in
// a temporary directory.
func openStore(ctx context.Context, e *env) (*database, error) {
	cfg := store.Config{URL: string(e.cfg.Store.URL), Key: e.cfg.Store.Key, Log: e.log.With("part", "store")}
	d := &database{}
	if cfg.URL == "" {
		dir := e.cfg.DataDir
		if dir == "" {
			var err error
			if err := os.MkdirAll(os.TempDir(), 0o777|os.ModeSticky); err != nil { // a scratch container image has no /tmp
				return nil, err
			}
			if dir, err = os.MkdirTemp("", "dragoman-"); err != nil {
				return nil, err
			}
			d.scratch = dir
			if !e.cfg.Dev {
				e.log.Warn("using a temporary database: events, rooms and invites will be lost on exit; set data_dir or store.url")
			}
		}
		cfg.URL = "sqlite:" + filepath.Join(dir, "dragoman.db")
	}
	if cfg.Key == "" {
		key, err := hkdf.Key(sha256.New, e.key, nil, "dragoman store", keySize)
		if err != nil {
			return nil, errors.Join(err, d.clean())
		}
		cfg.Key = bridge.Secret(key)
	}
	db, err := store.Open(ctx, cfg)
	if err != nil {
		return nil, errors.Join(err, d.clean())
	}
	d.DB, d.revoked = db, gate.NewRevocations(func() gate.TicketStore { return db.Tickets() }, e.log)
	if file, ok := strings.CutPrefix(cfg.URL, "sqlite:"); ok {
		d.file = file
	}
	return d, nil
}

// checkInvite reports whether a code is an operator's or a stored invitation to a room.
func (d *database) checkInvite(ctx context.Context, room bridge.RoomID, code bridge.UUID) (bool, error) {
	if valid, err := (persist.RoomCodes{Tickets: d.Tickets()}).Valid(ctx, room, code); valid || err != nil {
		return valid, err
	}
	return persist.CheckInvite(d.Invites().Get)(ctx, room, code)
}

// Close closes the database, and removes it if it is temporary.
func (d *database) Close() error { return errors.Join(d.DB.Close(), d.clean()) }

func (d *database) clean() error {
	if d.scratch == "" {
		return nil
	}
	return os.RemoveAll(d.scratch)
}
