package certs

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"dragoman/bridge/store"
)

func noError(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// Files from data_dir are copied to the store once, and never replace newer ones.
func TestACMEStorageImportsDataDir(t *testing.T) {
	dataDir := t.TempDir()
	dir := filepath.Join(dataDir, "acme/certificates/ca.invalid-dir/localhost")
	noError(t, os.MkdirAll(dir, 0o700), os.WriteFile(filepath.Join(dir, "localhost.key"), []byte("key"), 0o600))
	db, err := store.Open(t.Context(), store.Config{URL: "sqlite:" + filepath.Join(dataDir, "db"), Key: "a key of sixteen bytes"})
	noError(t, err)
	defer db.Close()
	storage := newACMEStorage(db)
	noError(t, storage.importDir(t.Context(), filepath.Join(dataDir, "acme")))
	noError(t, os.WriteFile(filepath.Join(dir, "localhost.key"), []byte("older key"), 0o600), storage.importDir(t.Context(), filepath.Join(dataDir, "acme")))
	key, err := storage.Load(t.Context(), "certificates/ca.invalid-dir/localhost/localhost.key")
	noError(t, err)
	folders, err := storage.List(t.Context(), "certificates", false)
	noError(t, err)
	info, err := storage.Stat(t.Context(), folders[0])
	if string(key) != "key" || !slices.Equal(folders, []string{"certificates/ca.invalid-dir"}) || info.IsTerminal || err != nil {
		t.Errorf("%q, %v, %+v, %v", key, folders, info, err)
	}
	if _, err := storage.Load(t.Context(), "absent"); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("%v", err)
	}
}
