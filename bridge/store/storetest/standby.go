package storetest

import (
	"database/sql"
	"path/filepath"
	"strings"
	"testing"
)

// Standby copies the store at a URL from this package, like a standby whose replication stops. promote replaces the
// content of the store with that copy.
func Standby(t testing.TB, url string) (promote func()) {
	t.Helper()
	path := filepath.Join(tempDir(t), "standby.db")
	withDB(t, url, func(db *sql.DB) error {
		_, err := db.Exec(`VACUUM INTO $1`, path)
		return err
	})
	return func() {
		t.Helper()
		withDB(t, url, func(db *sql.DB) error {
			var statements string
			err := db.QueryRow(`SELECT group_concat('DELETE FROM main.' || name || '; INSERT INTO main.' || name || ' SELECT * FROM standby.' || name, '; ')
				FROM sqlite_master WHERE type = 'table' AND name NOT LIKE 'sqlite%'`).Scan(&statements)
			if err == nil {
				_, err = db.Exec(`ATTACH '` + strings.ReplaceAll(path, "'", "''") + `' AS standby; BEGIN IMMEDIATE; ` + statements + `; COMMIT`)
			}
			return err
		})
	}
}

func withDB(t testing.TB, url string, f func(*sql.DB) error) {
	t.Helper()
	db, err := sql.Open("sqlite", strings.TrimPrefix(url, "sqlite:")+"?_pragma=busy_timeout(10000)")
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close() //nolint:errcheck // f has committed its changes
	if err := f(db); err != nil {
		t.Fatal(err)
	}
}
