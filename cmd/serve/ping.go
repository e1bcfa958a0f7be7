package serve

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"

	"dragoman/bridge/store"
	"dragoman/config"
)

// PingIssuer checks the identity provider, if one is configured, without starting a node.
func PingIssuer(ctx context.Context, cfg config.Config) error {
	if cfg.OIDC.Issuer == "" {
		return nil
	}
	oidc, err := newOIDC(cfg, slog.New(slog.DiscardHandler))
	if err != nil {
		return err
	}
	return oidc.Reach(ctx)
}

// SQLiteFile returns the path of the persistent SQLite store, or "" if the configuration has none.
func SQLiteFile(cfg config.Config) string {
	if file, ok := strings.CutPrefix(storeURL(cfg), "sqlite:"); ok {
		return file
	}
	return ""
}

// PingStore checks the connection, schema and key of the database, without creating or migrating it. It returns
// store.ErrNoStore if no node has created the store yet. running tells whether the node is running.
func PingStore(ctx context.Context, cfg config.Config, running bool) (err error) {
	identity, err := peekIdentityKey(cfg)
	if err != nil {
		return err
	}
	c, err := storeConfig(cfg, identity)
	if err != nil {
		return err
	}
	file := SQLiteFile(cfg)
	if _, err := os.Stat(file); c.URL == "" || file != "" && errors.Is(err, fs.ErrNotExist) {
		return store.ErrNoStore
	}
	// The only connection to a SQLite file creates and checkpoints its write-ahead log. A running node may still use
	// another file.
	if _, unused := os.Stat(file + "-shm"); file != "" && (!running || unused != nil) {
		dir, failed := makeScratchDir()
		if failed != nil {
			return fmt.Errorf("cannot copy the store for the check; set TMPDIR: %w", failed)
		}
		defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
		to := filepath.Join(dir, sqliteName)
		if err := errors.Join(copyIfExists(to, file), copyIfExists(to+"-wal", file+"-wal")); err != nil {
			return fmt.Errorf("cannot copy the store for the check: %w", err)
		}
		c.URL = "sqlite:" + to
	}
	db, err := store.OpenExisting(ctx, c)
	if err != nil {
		return withKeyAdvice(err, cfg)
	}
	return db.Close()
}

func copyIfExists(to, from string) error {
	in, err := os.Open(from)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	defer in.Close()
	out, err := os.OpenFile(to, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	_, err = io.Copy(out, in)
	return errors.Join(err, out.Close())
}
