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
	"time"

	"dragoman/bridge"
	"dragoman/bridge/gate"
	"dragoman/bridge/persist"
	"dragoman/bridge/store"
	"dragoman/config"
)

// lateStore stands in for the store until the server starts, because dialects are mounted before the database is
// opened.
type lateStore struct{ persist.Store }

// lateHistory is the chat history of a lateStore.
type lateHistory struct{ *lateStore }

func (h lateHistory) Append(ctx context.Context, room bridge.RoomID, said bridge.Said, most int) error {
	return h.History().Append(ctx, room, said, most)
}

func (h lateHistory) Last(ctx context.Context, room bridge.RoomID, most int) ([]bridge.Said, error) {
	return h.History().Last(ctx, room, most)
}

func (h lateHistory) Clear(ctx context.Context, room bridge.RoomID) error {
	return h.History().Clear(ctx, room)
}

// lateCheckpoints is the checkpoint store of a lateStore.
type lateCheckpoints struct{ *lateStore }

func (c lateCheckpoints) Save(ctx context.Context, saved bridge.Checkpoint, expires time.Time) error {
	return c.Checkpoints().Save(ctx, saved, expires)
}

func (c lateCheckpoints) Load(ctx context.Context, room bridge.RoomID) (bridge.Checkpoint, error) {
	return c.Checkpoints().Load(ctx, room)
}

func (c lateCheckpoints) Delete(ctx context.Context, room bridge.RoomID) error {
	return c.Checkpoints().Delete(ctx, room)
}

// checkInvite reports whether a code is an operator's or a stored invitation to a room.
func (s *lateStore) checkInvite(ctx context.Context, room bridge.RoomID, code bridge.UUID) (bool, error) {
	if valid, err := (persist.RoomCodes{Tickets: s.Tickets()}).Valid(ctx, room, code); valid || err != nil {
		return valid, err
	}
	return persist.CheckInvite(s.Invites().Get)(ctx, room, code)
}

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
		s := &Server{cfg: cfg, log: slog.New(slog.DiscardHandler)}
		if _, issuer = s.newIdentity(); issuer == nil {
			issuer = s.oidc.Reach(ctx)
		}
	}
	return database, issuer
}

// database is the store of a running server.
type database struct {
	*store.DB
	scratch string // temporary directory, removed on Close; empty if the data is persistent
	file    string // path of the SQLite file; empty for PostgreSQL
}

// openStore opens the database. Without store.url it uses a SQLite file in the data directory or, failing that, in
// a temporary directory.
func (s *Server) openStore(ctx context.Context) (*database, error) {
	cfg := store.Config{URL: string(s.cfg.Store.URL), Key: s.cfg.Store.Key, Log: s.log.With("part", "store")}
	d := &database{}
	if cfg.URL == "" {
		dir := s.cfg.DataDir
		if dir == "" {
			var err error
			if err := os.MkdirAll(os.TempDir(), 0o777|os.ModeSticky); err != nil { // a scratch container image has no /tmp
				return nil, err
			}
			if dir, err = os.MkdirTemp("", "dragoman-"); err != nil {
				return nil, err
			}
			d.scratch = dir
			if !s.cfg.Dev {
				s.log.Warn("using a temporary database: events, rooms and invites will be lost on exit; set data_dir or store.url")
			}
		}
		cfg.URL = "sqlite:" + filepath.Join(dir, "dragoman.db")
	}
	if cfg.Key == "" {
		key, err := hkdf.Key(sha256.New, s.key, nil, "dragoman store", keySize)
		if err != nil {
			return nil, errors.Join(err, d.clean())
		}
		cfg.Key = bridge.Secret(key)
	}
	db, err := store.Open(ctx, cfg)
	if err != nil {
		return nil, errors.Join(err, d.clean())
	}
	d.DB = db
	if file, ok := strings.CutPrefix(cfg.URL, "sqlite:"); ok {
		d.file = file
	}
	return d, nil
}

// Close closes the database, and removes it if it is temporary.
func (d *database) Close() error { return errors.Join(d.DB.Close(), d.clean()) }

func (d *database) clean() error {
	if d.scratch == "" {
		return nil
	}
	return os.RemoveAll(d.scratch)
}

// newIdentity returns the verifier of users' tokens.
func (s *Server) newIdentity() (bridge.Identity, error) {
	o := s.cfg.OIDC
	switch {
	case o.Issuer == "" && s.cfg.Dev:
		return gate.DevIdentity{}, nil
	case o.Issuer == "":
		return gate.DenyAll{}, nil
	}
	var required []string // nil selects the default claims
	if len(o.Required) > 0 {
		required = o.Required
	}
	id, err := gate.NewOIDC(gate.OIDCConfig{
		Issuer: o.Issuer, Name: o.Name, ClientIDs: o.ClientIDs, Audience: o.Audience, Required: required, TrustMail: o.TrustMail,
		IntrospectID: o.IntrospectID, IntrospectSecret: o.IntrospectSecret, Skew: o.Skew, Timeout: o.Timeout, Log: s.log,
	})
	if err != nil {
		return nil, err
	}
	s.oidc = id
	return id, nil
}
