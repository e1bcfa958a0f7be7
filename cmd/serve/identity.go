package serve

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"

	"dragoman/config"
	"dragoman/dialects"
)

const keySize = 32

// identityKey returns the key that protects IDs and tokens. It is stored in the data directory, so that clients'
// IDs and tokens stay valid after a restart; without a data directory it is random. In a cluster it must be the
// same on all nodes, so startStore replaces it with the store's.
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

// IDs returns the generator of IDs and tokens that a node with this configuration uses. The configuration must
// have a data directory or a cluster.
func IDs(ctx context.Context, cfg config.Config) (dialects.IDs, error) {
	if !cfg.Cluster.Enabled() {
		key, err := identityKey(cfg)
		return dialects.NewIDs(key), err
	}
	db, err := openStore(ctx, &env{cfg: cfg, log: slog.New(slog.DiscardHandler)})
	if err != nil {
		return dialects.IDs{}, err
	}
	return dialects.NewIDs(db.IdentityKey()), db.Close()
}

func readKey(name string) ([]byte, error) {
	key, err := os.ReadFile(name)
	if err != nil {
		return nil, fmt.Errorf("cannot read the identity key: %w", err)
	}
	if len(key) != keySize {
		return nil, fmt.Errorf("invalid identity key: %s has %d bytes instead of %d: restore it, or remove it to give all clients new IDs", name, len(key), keySize)
	}
	return key, nil
}
