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
	"time"

	"dragoman/bridge"
	"dragoman/bridge/store"
	"dragoman/bridge/store/staging"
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
			err = replaceIdentityFile(m.cfg, identity, inheritOwner)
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

// Restore restores a backup into the store of a configuration, and installs its identity key. New files belong to the owner
// of their directory, unless o.SetOwner is set.
func Restore(ctx context.Context, cfg config.Config, b *store.Backup, o store.RestoreOptions) (store.Counts, error) {
	if storeURL(cfg) == "" {
		return nil, errNoDatabase
	}
	c, err := storeConfig(cfg, b.IdentityKey())
	if err != nil {
		return nil, err
	}
	if o.SetOwner == nil {
		o.SetOwner = inheritOwner
	}
	counts, err := b.Restore(ctx, c, o)
	if err != nil {
		return nil, err
	}
	if err := replaceIdentityFile(cfg, b.IdentityKey(), o.SetOwner); err != nil {
		return nil, fmt.Errorf("the data is restored, but writing the identity key failed; restore again with --replace: %w", err)
	}
	return counts, nil
}

// replaceIdentityFile installs the identity key of a single node. A different key is kept as identity.key.old,
// because another store may depend on it. After an interruption, both files are complete.
func replaceIdentityFile(cfg config.Config, key []byte, setOwner func(string) error) error {
	if !hasIdentityFile(cfg) {
		return nil
	}
	name := identityFile(cfg)
	old, err := textfile.ReadBytes(name, textfile.MaxSize)
	if err != nil && !errors.Is(err, fs.ErrNotExist) || bytes.Equal(old, key) {
		return err
	}
	if err := os.MkdirAll(cfg.DataDir, 0o700); err != nil {
		return err
	}
	setAccess := func(f *staging.File) error { return setOwner(f.Name()) }
	if info, err := os.Stat(name); err == nil {
		setAccess = func(f *staging.File) error { return f.CopyAccess(info) }
	}
	if len(old) > 0 {
		if err := installKeyFile(name+".old", old, setAccess); err != nil {
			return err
		}
	}
	return installKeyFile(name, key, setAccess)
}

func installKeyFile(name string, key []byte, setAccess func(*staging.File) error) error {
	f, err := staging.Create(name)
	if err != nil {
		return err
	}
	_, err = f.Write(key)
	if err = errors.Join(err, setAccess(f)); err == nil {
		err = f.Install()
	}
	return errors.Join(err, f.Discard())
}

// CheckBackup restores a backup into a temporary SQLite store, and checks that.
func CheckBackup(ctx context.Context, from io.Reader) (r store.Report, created time.Time, err error) {
	b, err := store.ReadBackup(from)
	if err != nil {
		return r, created, err
	}
	if err := os.MkdirAll(os.TempDir(), 0o777|os.ModeSticky); err != nil { // a scratch container image has no /tmp
		return r, created, err
	}
	temporary, err := staging.Create(filepath.Join(os.TempDir(), sqliteName))
	if err != nil {
		return r, created, err
	}
	defer func() { err = errors.Join(err, temporary.Discard()) }()
	file := temporary.Name()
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
