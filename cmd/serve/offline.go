package serve

import (
	"context"
	"errors"
	"io/fs"
	"log/slog"

	"dragoman/bridge"
	"dragoman/bridge/gate"
	"dragoman/bridge/store"
	"dragoman/config"
	"dragoman/dialects"
)

var errNoDatabase = errors.New("the configuration has no persistent database: pass --config, or set data_dir or store.url")

var errOlderSchema = errors.New("cannot do a dry run: the store has the schema of an older version; start the node once, which migrates it")

// WithStore opens only the database of a configuration, and passes use an Env for it. It works with or
// without a running node. With dryRun, it neither creates nor migrates the database, and use must not write.
func WithStore(ctx context.Context, cfg config.Config, dryRun bool, use func(dialects.Env) error) error {
	if storeURL(cfg) == "" {
		return errNoDatabase
	}
	if dryRun {
		return withExistingStore(ctx, cfg, use)
	}
	s, err := New(cfg, Options{})
	if err != nil {
		return err
	}
	db, err := openStore(ctx, s.env, true)
	if err != nil {
		return err
	}
	key, err := db.FindIdentity(ctx, readLocalIdentity(cfg))
	if err != nil {
		return errors.Join(err, db.Close())
	}
	return errors.Join(use(dialects.Env{Store: db, IDs: dialects.NewIDs(key), Revocations: db.revoked}), db.Close())
}

// withExistingStore substitutes an empty, temporary database for a missing one.
func withExistingStore(ctx context.Context, cfg config.Config, use func(dialects.Env) error) error {
	key, err := peekIdentityKey(cfg)
	if err != nil {
		return err
	}
	m, err := OpenMaintenance(ctx, cfg)
	if err == nil && m.LacksMigrations() {
		return errors.Join(errOlderSchema, m.Close())
	}
	if err == nil {
		return errors.Join(use(dialects.Env{Store: m.DB, IDs: dialects.NewIDs(m.identity)}), m.Close())
	}
	if !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, store.ErrNoStore) {
		return err
	}
	db, err := openStore(ctx, &env{key: key, log: slog.New(slog.DiscardHandler)}, true)
	if err != nil {
		return err
	}
	return errors.Join(use(dialects.Env{Store: db, IDs: dialects.NewIDs(key)}), db.Close())
}

// UserOfSubject returns the function by which a node maps an OpenID Connect subject to a user. It does not contact
// the identity provider.
func UserOfSubject(ctx context.Context, cfg config.Config) (func(subject string) (bridge.UserID, error), error) {
	switch {
	case cfg.OIDC.Issuer != "":
		o, err := newOIDC(cfg, nil, nil)
		return o.UserID, err
	case cfg.Dev:
		return func(subject string) (bridge.UserID, error) {
			who, err := gate.DevIdentity{}.ByIDToken(ctx, bridge.Secret(subject))
			return who.User, err
		}, nil
	}
	return nil, errors.New("cannot identify the users: set oidc.issuer to their identity provider")
}
