//go:build smoke || long

package store_test

import (
	"context"
	"strings"
	"sync"
	"testing"

	"dragoman/bridge/store"
	"dragoman/bridge/store/pgtest"
	"dragoman/e2e/testkit"
)

//nolint:gochecknoinits // the build tag selects the engines
func init() { engines = append(engines, engine{"postgres", newPostgresDatabase, stopPostgres}) }

// postgres is the server that all tests share. The first test that needs it starts it.
var postgres struct {
	once   sync.Once
	server *pgtest.Server
	err    error
}

func newPostgresDatabase(t testing.TB) string {
	t.Helper()
	postgres.once.Do(func() {
		postgres.server, postgres.err = pgtest.Start(context.Background())
		ok(t, postgres.err)
		if _, isTest := t.(*testing.T); isTest { // a benchmark measures the disk too
			url := must(postgres.server.Database(t.Context()))(t)
			exec(t, url, `ALTER SYSTEM SET fsync = off`)
			exec(t, url, `SELECT pg_reload_conf()`)
		}
	})
	ok(t, postgres.err)
	return must(postgres.server.Database(t.Context()))(t)
}

func stopPostgres() error {
	if postgres.server == nil {
		return nil
	}
	return postgres.server.Close()
}

// The store tolerates changes to its connections. A pooler gives each transaction a different connection without
// prepared statements, and after a failover the open connections lead to a read-only server.
func TestConnectionsChange(t *testing.T) {
	db := open(t, newPostgresDatabase(t))
	ok(t, db.Usable(t.Context()))
	for name, statement := range map[string]string{
		"ann": "DEALLOCATE ALL", "ben": "SET SESSION CHARACTERISTICS AS TRANSACTION READ ONLY",
	} {
		account(t, db, name)
		ok(t, db.OnAll(t.Context(), statement))
		ok(t, db.Usable(t.Context()))
		account(t, db, name+" again")
	}
}

func TestTryOpenNamesTheCause(t *testing.T) {
	advice := func(url string) string {
		_, err := store.TryOpen(t.Context(), store.Config{URL: url, Key: key})
		return err.Error() + store.PostgresAdvice(err)
	}
	url := newPostgresDatabase(t)
	expectText(t, advice(url), true, store.ErrNoStore.Error())
	expectText(t, advice(url+"&default_transaction_read_only=on"), true, "primary server")
	expectText(t, advice(strings.Replace(url, "@", "/#@", 1)), true, "%2F")
	exec(t, url, `REVOKE CREATE ON SCHEMA public FROM PUBLIC`)
	expectText(t, advice(url+"&role=pg_monitor"), true, "permission denied", "OWNER TO")
	exec(t, url, `CREATE TABLE rooms (name TEXT)`) // fails unless the migration was rolled back
	expectText(t, advice(url), true, "already exists", "another program")
}

// A node's transaction takes its tables in another order than a rotation. Neither may wait for the deadlock detection.
func TestRotationYieldsToAWriter(t *testing.T) {
	url := newPostgresDatabase(t)
	ok(t, open(t, url).Close())
	command, observer := openAs(t, url+"&deadlock_timeout=1h", newKey, key), openRaw(t, url)
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Timeout)
	defer cancel()
	writer := must(openRaw(t, url+"&deadlock_timeout=1h").BeginTx(ctx, nil))(t)
	must(writer.ExecContext(ctx, `DELETE FROM tickets`))(t)
	rotated := make(chan error, 1)
	go func() {
		_, err := command.RotateKey(t.Context(), store.Rotation{Identity: identity})
		rotated <- err
	}()
	for isWaiting := false; !isWaiting; {
		ok(t, observer.QueryRowContext(ctx, `SELECT COUNT(*) > 0 FROM pg_locks WHERE relation = 'tickets'::regclass AND NOT granted`).Scan(&isWaiting))
	}
	must(writer.ExecContext(ctx, `DELETE FROM rooms`))(t)
	ok(t, writer.Commit())
	ok(t, <-rotated)
	openAs(t, url, newKey)
}
