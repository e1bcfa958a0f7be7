package serve

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"

	"dragoman/bridge/store"
	"dragoman/config"
	"dragoman/config/textfile"
	"dragoman/dialects"
)

const keySize = 32

// identityKey returns the key of a node that has not opened its store; startStore replaces it with the store's. Without
// store.key it also encrypts the store, so it is created in the data directory.
func identityKey(cfg config.Config) ([]byte, error) {
	key := make([]byte, keySize)
	rand.Read(key)
	if cfg.DataDir == "" || cfg.Cluster.Enabled() {
		return key, nil
	}
	if err := checkIdentityFile(cfg); err != nil {
		return nil, err
	}
	if err := os.MkdirAll(cfg.DataDir, 0o700); err != nil {
		return nil, fmt.Errorf("cannot create the data directory: %w", err)
	}
	if cfg.Store.Key != "" {
		return peekIdentityKey(cfg)
	}
	name := identityFile(cfg)
	// The file is written only once. With O_EXCL, a second process reads the first one's key.
	f, err := os.OpenFile(name, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	switch {
	case errors.Is(err, fs.ErrExist):
		return readKey(name)
	case err != nil:
		return nil, fmt.Errorf("cannot create the identity key: %w", err)
	}
	_, err = f.Write(key)
	if closing := f.Close(); err == nil {
		err = closing
	}
	if err != nil {
		return nil, fmt.Errorf("cannot write the identity key: %w", err)
	}
	return key, nil
}

// peekIdentityKey is identityKey without writes: it does not store a new key.
func peekIdentityKey(cfg config.Config) ([]byte, error) {
	if cfg.DataDir != "" && !cfg.Cluster.Enabled() {
		if err := checkIdentityFile(cfg); err != nil {
			return nil, err
		}
		if key, err := readKey(identityFile(cfg)); !errors.Is(err, fs.ErrNotExist) {
			return key, err
		}
	}
	return identityKey(config.Config{})
}

func identityFile(cfg config.Config) string { return filepath.Join(cfg.DataDir, "identity.key") }

// checkIdentityFile refuses to replace a lost identity key from which an existing store's key is derived.
func checkIdentityFile(cfg config.Config) error {
	file, isSQLite := strings.CutPrefix(storeURL(cfg), "sqlite:")
	if !isSQLite || cfg.Store.Key != "" || cfg.Store.PreviousKey != "" {
		return nil
	}
	if info, err := os.Stat(file); err == nil && info.Size() > 0 {
		if _, err := os.Stat(identityFile(cfg)); errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf(`cannot decrypt the store %s: %s is missing; copy it from the original data directory, or run "dragoman store restore --replace"`, file, identityFile(cfg))
		}
	}
	return nil
}

// readLocalIdentity reads the key file, if there is a valid one. identityKey reports an invalid one.
func readLocalIdentity(cfg config.Config) store.LocalIdentity {
	local := store.LocalIdentity{Cluster: cfg.Cluster.Enabled()}
	if cfg.DataDir != "" {
		local.Key, _ = readKey(identityFile(cfg))
	}
	return local
}

// copyIdentityToFile updates the key file of a single node, which IDs reads instead of the database.
func (d *database) copyIdentityToFile(e *env) error {
	local := readLocalIdentity(e.cfg).Key
	if local != nil && !bytes.Equal(local, d.IdentityKey()) {
		e.log.Info("identity.key differs from the store's identity key; using the store's", "file", identityFile(e.cfg))
		if e.cfg.Store.Key == "" || d.UsesPreviousKey() { // the file may be needed to decrypt the store
			return nil
		}
	}
	if err := replaceIdentityFile(e.cfg, d.IdentityKey(), inheritOwner); err != nil {
		return fmt.Errorf("cannot write the identity key: %w", err)
	}
	return nil
}

// IDs returns the generator of IDs and tokens that a node with this configuration uses. The configuration must
// have a persistent store. A single node's key file spares it the database.
func IDs(ctx context.Context, cfg config.Config) (dialects.IDs, error) {
	local := readLocalIdentity(cfg)
	if cfg.Store.Key == "" || local.Key != nil && !local.Cluster {
		key, err := identityKey(cfg)
		return dialects.NewIDs(key), err
	}
	db, err := openStore(ctx, &env{cfg: cfg, log: slog.New(slog.DiscardHandler)}, true)
	if err != nil {
		return dialects.IDs{}, err
	}
	key, err := db.FindIdentity(ctx, local)
	return dialects.NewIDs(key), errors.Join(err, db.Close())
}

func readKey(name string) ([]byte, error) {
	key, err := textfile.ReadBytes(name, textfile.MaxSize)
	if err != nil {
		return nil, fmt.Errorf("cannot read the identity key: %w", err)
	}
	if len(key) != keySize {
		return nil, fmt.Errorf("invalid identity key: %s has %d bytes instead of %d: restore it, or remove it if store.key is set", name, len(key), keySize)
	}
	return key, nil
}
