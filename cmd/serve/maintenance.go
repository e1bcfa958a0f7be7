package serve

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/store"
	"dragoman/config"
	"dragoman/config/textfile"
)

// Maintenance is the store of a configuration, opened without a node. Nodes may be running.
type Maintenance struct {
	*store.DB
	cfg      config.Config
	identity []byte
}

// OpenMaintenance opens an existing store. It creates no file and applies no migration. The caller must call Close.
func OpenMaintenance(ctx context.Context, cfg config.Config) (m *Maintenance, err error) {
	if storeURL(cfg) == "" {
		return nil, errNoDatabase
	}
	m = &Maintenance{cfg: cfg}
	if hasIdentityFile(cfg) {
		if m.identity, err = readKey(identityFile(cfg)); err != nil && (cfg.Store.Key == "" || !errors.Is(err, fs.ErrNotExist)) {
			return nil, err
		}
	}
	c, err := storeConfig(cfg, m.identity)
	if err != nil {
		return nil, err
	}
	if m.DB, err = store.OpenExisting(ctx, c); err != nil {
		return nil, withKeyAdvice(err, cfg)
	}
	if m.identity, err = m.FindIdentity(ctx, readLocalIdentity(cfg)); err != nil {
		return nil, errors.Join(err, m.Close())
	}
	return m, nil
}

func hasIdentityFile(cfg config.Config) bool { return cfg.DataDir != "" && !cfg.Cluster.Enabled() }

// WriteBackup writes a backup that includes the identity key.
func (m *Maintenance) WriteBackup(ctx context.Context, to io.Writer) (store.Counts, error) {
	return m.Backup(ctx, to, m.identity)
}

// Rotate encrypts the store with store.key. With newIdentity it also replaces the identity key, which requires that
// no node is running.
func (m *Maintenance) Rotate(ctx context.Context, newIdentity bool) (n store.Secrets, err error) {
	isUnfinished, err := m.IsRotationUnfinished(ctx)
	switch {
	case err != nil:
	case newIdentity && m.cfg.Store.Key == "":
		err = errors.New("cannot replace the identity key, because the store's key is derived from it: set store.key first")
	case newIdentity:
		identity := make([]byte, keySize)
		rand.Read(identity)
		if n, err = m.RotateKey(ctx, store.Rotation{Identity: identity, Offline: true}); err == nil {
			err = replaceIdentityFile(m.cfg, identity)
		}
	case !m.UsesPreviousKey() && m.cfg.Store.PreviousKey == "" && !isUnfinished:
		err = errors.New("there is no key to rotate: set the new key as store.key, and the current one as store.previous_key")
	default:
		n, err = m.RotateKey(ctx, store.Rotation{Identity: m.identity})
	}
	if err != nil {
		return n, err
	}
	return n, m.FinishRotation(ctx)
}

// Restore restores a backup into the store of a configuration, and installs its identity key.
func Restore(ctx context.Context, cfg config.Config, b *store.Backup, replace bool) (store.Counts, error) {
	if storeURL(cfg) == "" {
		return nil, errNoDatabase
	}
	c, err := storeConfig(cfg, b.IdentityKey())
	if err != nil {
		return nil, err
	}
	file, isSQLite := strings.CutPrefix(c.URL, "sqlite:")
	_, err = os.Stat(file)
	created := isSQLite && errors.Is(err, fs.ErrNotExist)
	counts, err := b.Restore(ctx, c, store.RestoreOptions{Replace: replace})
	switch {
	case err != nil && created:
		_ = os.Remove(file) // it may not exist
	case created:
		err = inheritOwner(file)
	}
	if err != nil {
		return nil, err
	}
	if err := replaceIdentityFile(cfg, b.IdentityKey()); err != nil {
		return nil, fmt.Errorf("the data is restored, but writing the identity key failed; restore again with --replace: %w", err)
	}
	return counts, nil
}

// replaceIdentityFile installs the identity key of a single node. A different key is kept as identity.key.old,
// because another store may depend on it.
func replaceIdentityFile(cfg config.Config, key []byte) error {
	if !hasIdentityFile(cfg) {
		return nil
	}
	name := identityFile(cfg)
	if old, err := textfile.ReadBytes(name, textfile.MaxSize); err == nil && bytes.Equal(old, key) {
		return nil
	}
	if err := os.MkdirAll(cfg.DataDir, 0o700); err != nil {
		return err
	}
	if err := os.Rename(name, name+".old"); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	f, err := os.OpenFile(name, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(key)
	return errors.Join(err, f.Sync(), f.Close(), inheritOwner(name))
}

// CheckBackup restores a backup into a temporary SQLite store, and checks that.
func CheckBackup(ctx context.Context, from io.Reader) (r store.Report, created time.Time, err error) {
	b, err := store.ReadBackup(from)
	if err != nil {
		return r, created, err
	}
	dir, err := makeScratchDir()
	if err != nil {
		return r, created, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	file := filepath.Join(dir, sqliteName)
	defer store.EmptyFile(file)
	c := store.Config{URL: "sqlite:" + file, Key: bridge.Secret(rand.Text())}
	if _, err := b.Restore(ctx, c, store.RestoreOptions{}); err != nil {
		return r, created, err
	}
	db, err := store.OpenExisting(ctx, c)
	if err != nil {
		return r, created, err
	}
	r, err = db.Check(ctx)
	return r, b.Created(), errors.Join(err, db.Close())
}
