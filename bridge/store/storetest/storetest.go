// Package storetest provides empty SQLite stores for tests. It runs the migrations once per process, because they take
// longer than most tests.
package storetest

import (
	"context"
	"database/sql"
	"errors"
	"os"
	"path/filepath"
	"sync"
	"testing"

	"dragoman/bridge/store"
)

// URL returns the URL of a new, empty store that has all migrations. The first store.Open sets its key.
func URL(t testing.TB) string {
	t.Helper()
	data, err := template()
	if err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(tempDir(t), "store.db")
	if err := os.WriteFile(path, data, 0o600); err != nil {
		t.Fatal(err)
	}
	return "sqlite:" + path
}

// tempDir returns a directory in memory if the host has one, because the store syncs at each commit.
func tempDir(t testing.TB) string {
	dir, err := os.MkdirTemp("/dev/shm", "dragoman-store-")
	if err != nil {
		return t.TempDir()
	}
	t.Cleanup(func() {
		// sql.DB.Close does not wait for a connection that is being opened, which may still create SQLite's files.
		for range 10 {
			if err = os.RemoveAll(dir); err == nil {
				return
			}
		}
		t.Error(err)
	})
	return dir
}

// template returns the file of an empty store without a key.
var template = sync.OnceValues(func() ([]byte, error) {
	dir, err := os.MkdirTemp("", "dragoman-store-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir) //nolint:errcheck // the directory is temporary
	path := filepath.Join(dir, "store.db")
	db, err := store.Open(context.Background(), store.Config{URL: "sqlite:" + path, Key: "the key of the template"})
	if err != nil {
		return nil, err
	}
	if err := errors.Join(db.Close(), deleteKey(path)); err != nil {
		return nil, err
	}
	return os.ReadFile(path)
})

func deleteKey(path string) error {
	db, err := sql.Open("sqlite", path)
	if err != nil {
		return err
	}
	_, err = db.Exec(`DELETE FROM meta WHERE name = 'key'`)
	return errors.Join(err, db.Close())
}
