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
	oidc, err := newOIDC(cfg, nil, slog.New(slog.DiscardHandler))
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

// PingStore is store.TryOpen for a configuration. It creates no file. running tells whether the node is running.
func PingStore(ctx context.Context, cfg config.Config, running bool) (nodes []string, err error) {
	identity, err := peekIdentityKey(cfg)
	if err != nil {
		return nil, err
	}
	c, err := storeConfig(cfg, identity)
	if err != nil {
		return nil, err
	}
	file := SQLiteFile(cfg)
	if _, err := os.Stat(file); c.URL == "" || file != "" && errors.Is(err, fs.ErrNotExist) {
		return nil, store.ErrNoStore
	}
	// The only connection to a SQLite file creates and checkpoints its write-ahead log. A running node may still use
	// another file.
	if _, unused := os.Stat(file + "-shm"); file != "" && (!running || unused != nil) {
		dir, failed := makeScratchDir()
		if failed != nil {
			return nil, fmt.Errorf("cannot copy the store for the check; set TMPDIR: %w", failed)
		}
		defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
		to := filepath.Join(dir, sqliteName)
		if err := copySQLite(to, file); err != nil {
			return nil, fmt.Errorf("cannot copy the store for the check: %w", err)
		}
		c.URL = "sqlite:" + to
	}
	nodes, err = store.TryOpen(ctx, c)
	return nodes, withKeyAdvice(err, cfg)
}

// copySQLite copies a database with its log, or with the journal that a killed restore has left.
func copySQLite(to, from string) error {
	return errors.Join(copyIfExists(to, from), copyIfExists(to+"-wal", from+"-wal"), copyIfExists(to+"-journal", from+"-journal"))
}

// CountUnusedSQLite returns the SQLite file in data_dir and the number of its records, if store.url names another
// database. It reads a temporary copy.
func CountUnusedSQLite(ctx context.Context, cfg config.Config) (file string, records int64, err error) {
	if file = unusedSQLiteFile(cfg); file == "" {
		return "", 0, nil
	}
	dir, err := makeScratchDir()
	if err != nil {
		return file, 0, err
	}
	to := filepath.Join(dir, sqliteName)
	if err = copySQLite(to, file); err == nil {
		records, err = store.CountFile(ctx, to)
	}
	return file, records, errors.Join(err, os.RemoveAll(dir))
}

func unusedSQLiteFile(cfg config.Config) string {
	file := filepath.Join(cfg.DataDir, sqliteName)
	unused, err := os.Stat(file)
	if used, failed := os.Stat(SQLiteFile(cfg)); cfg.DataDir == "" || err != nil || failed == nil && os.SameFile(unused, used) {
		return ""
	}
	return file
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
