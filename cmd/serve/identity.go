package serve

import (
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"dragoman/config"
	"dragoman/dialects"
)

const keySize = 32

// identityKey returns the key that protects IDs and tokens. It is stored in the data directory, so that clients'
// IDs and tokens stay valid after a restart; without a data directory it is random. In a cluster it is derived
// from store.key, so that it is the same on all nodes.
func identityKey(cfg config.Config) ([]byte, error) {
	if cfg.Cluster.Enabled() {
		return hkdf.Key(sha256.New, []byte(cfg.Store.Key), nil, "dragoman identity", keySize)
	}
	key := make([]byte, keySize)
	rand.Read(key)
	if cfg.DataDir == "" {
		return key, nil
	}
	if err := os.MkdirAll(cfg.DataDir, 0o700); err != nil {
		return nil, fmt.Errorf("cannot create the data directory: %w", err)
	}
	name := filepath.Join(cfg.DataDir, "identity.key")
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

// IDs returns the generator of IDs and tokens that a node with this configuration uses. The configuration must
// have a data directory or a cluster.
func IDs(cfg config.Config) (dialects.IDs, error) {
	key, err := identityKey(cfg)
	return dialects.NewIDs(key), err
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
