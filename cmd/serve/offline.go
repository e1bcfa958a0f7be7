package serve

import (
	"context"
	"errors"

	"dragoman/bridge/persist"
	"dragoman/config"
)

var errNoDatabase = errors.New("the configuration has no persistent database: set data_dir or store.url")

// WithStore opens only the database of a configuration and passes it to use. It works with or without a running
// node.
func WithStore(ctx context.Context, cfg config.Config, use func(persist.Store) error) error {
	if storeURL(cfg) == "" {
		return errNoDatabase
	}
	s, err := New(cfg, Options{})
	if err != nil {
		return err
	}
	db, err := openStore(ctx, s.env)
	if err != nil {
		return err
	}
	return errors.Join(use(db), db.Close())
}
