package store_test

import (
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/bridge/store"
)

const newKey bridge.Secret = "another key, which replaces the first"

var identity = bytes.Repeat([]byte{7}, 32)

func openAs(t testing.TB, url string, key bridge.Secret, previous ...bridge.Secret) *store.DB {
	t.Helper()
	db := must(store.Open(t.Context(), store.Config{URL: url, Key: key, PreviousKeys: previous}))(t)
	t.Cleanup(func() { ok(t, db.Close()) })
	return db
}

func backUp(t testing.TB, db *store.DB) []byte {
	t.Helper()
	var b bytes.Buffer
	must(db.Backup(t.Context(), &b, identity))(t)
	return b.Bytes()
}

func restore(t testing.TB, data []byte, url string, key bridge.Secret, o store.RestoreOptions) error {
	b, err := store.ReadBackup(bytes.NewReader(data))
	if err == nil {
		_, err = b.Restore(t.Context(), store.Config{URL: url, Key: key}, o)
	}
	return err
}

func failsWith(t testing.TB, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Errorf("%v, want %q", err, text)
	}
}

// underWrites calls during while three goroutines write. It returns the acknowledged writes, as lines for
// expectStored: those before the call, and all.
func underWrites(t *testing.T, db *store.DB, during func()) (before, all []string) {
	t.Helper()
	var mu sync.Mutex
	var writers, started sync.WaitGroup
	stopping, stop := context.WithCancel(t.Context())
	defer stop()
	for _, write := range []func(string) (string, error){
		func(name string) (string, error) {
			m := meeting(name)
			return fmt.Sprint("meeting ", m.ID), db.Meetings().Create(t.Context(), m)
		},
		func(name string) (string, error) {
			spec := bridge.Spec{ID: bridge.RoomID(name), Secrets: map[bridge.Role]bridge.Secret{bridge.Speaker: "s"}}
			return "room " + name, db.Rooms().Create(t.Context(), persist.StoredRoom{Spec: spec})
		},
		func(name string) (string, error) {
			said := bridge.Said{ID: bridge.NewMessageID(), Text: name, At: noon}
			return fmt.Sprint("said ", said.ID), db.History().Append(t.Context(), "chat", said, bridge.MaxKeepChat)
		},
	} {
		started.Add(1)
		writers.Go(func() {
			for i := 0; i <= 10 || stopping.Err() == nil && i < 100; i++ {
				line, err := write(fmt.Sprint("n", i))
				if err != nil {
					t.Errorf("%s: %v", line, err)
				}
				mu.Lock()
				all = append(all, line)
				mu.Unlock()
				if i == 10 {
					started.Done()
				}
			}
		})
	}
	started.Wait()
	mu.Lock()
	before = append(before, all...)
	mu.Unlock()
	during()
	stop()
	writers.Wait()
	return before, all
}

// storeSecrets writes the kinds of values that need the encryption key and the hash key.
func storeSecrets(t testing.TB, db *store.DB) {
	t.Helper()
	ok(t, db.Tickets().Put(t.Context(), persist.TicketSession, "ticket", []byte("value"), time.Now().Add(time.Hour)))
	must(db.Grants().Add(t.Context(), bridge.Grant{ID: "g", Room: "r"}, "ticket"))(t)
	saveCheckpoint(t, db, bridge.Checkpoint{Spec: bridge.Spec{ID: "r"}, Locked: true}, time.Hour)
	ok(t, db.ACMEFiles().Put(t.Context(), map[string][]byte{"a/b": []byte("private")}))
	ok(t, bridge.IgnoreCode(db.Rooms().Create(t.Context(), persist.StoredRoom{Spec: bridge.Spec{ID: "streamed"}}), bridge.Exists))
	ok(t, putStreamingTargets(t, db, "streamed", newStreamingTarget("Channel")))
}

func expectSecrets(t testing.TB, db *store.DB) {
	t.Helper()
	same(t, string(must(db.Tickets().Get(t.Context(), "ticket"))(t)), "value")
	same(t, must(db.Checkpoints().Load(t.Context(), "r"))(t).Locked, true)
	must(db.Grants().Get(t.Context(), "r", "g"))(t)
	value, _, err := db.ACMEFiles().Get(t.Context(), "a/b")
	same(t, string(must(value, err)(t)), "private")
	same(t, string(must(db.StreamingTargets().OfRoom(t.Context(), "streamed"))(t)[0].Key), "sesame")
	if r := must(db.Check(t.Context()))(t); len(r.Problems) > 0 || r.Secrets.Readable < 3 {
		t.Errorf("%+v", r)
	}
}

// A backup that is taken under writes has every write that was acknowledged before it, in either database.
func TestBackupUnderWrites(t *testing.T) {
	forEachDB(t, func(t *testing.T, db *store.DB) {
		storeSecrets(t, db)
		series, exception := meeting("series"), meeting("exception")
		exception.Series, exception.Room = series.ID, series.Room
		ok(t, errors.Join(db.Meetings().Create(t.Context(), series), db.Meetings().Create(t.Context(), exception)))
		change(t, db.Meetings().Change, series.ID, func(*persist.Meeting) error { return nil }) // PostgreSQL moves the row
		var data []byte
		acknowledged, _ := underWrites(t, db, func() { data = backUp(t, db) })
		forEachURL(t, func(t *testing.T, url string) {
			ok(t, restore(t, data, url, newKey, store.RestoreOptions{}))
			restored := openAs(t, url, newKey)
			for _, line := range acknowledged {
				expectStored(t, restored, line)
			}
			expectNoPartialWrites(t, restored)
			expectSecrets(t, restored)
			same(t, restored.IdentityKey(), identity)
		})
	})
}

func TestRestoreRefuses(t *testing.T) {
	forEachURL(t, func(t *testing.T, url string) {
		db, replace := open(t, url), store.RestoreOptions{Replace: true}
		storeSecrets(t, db)
		data := backUp(t, db)
		ann := account(t, db, "ann")
		ok(t, db.Close())
		failsWith(t, restore(t, data, url, key, store.RestoreOptions{}), "not empty")
		failsWith(t, restore(t, data[:len(data)-4], url, key, replace), "damaged")
		failsWith(t, restore(t, data[:len(data)/2], url, key, replace), "damaged")
		failsWith(t, restore(t, []byte("SQLite format 3"), url, key, replace), "not a backup")
		db = open(t, url)
		ok(t, db.RegisterNode(t.Context(), "id", "node1"))
		failsWith(t, restore(t, data, url, key, replace), "in use by node1")
		must(db.Accounts().Get(t.Context(), ann))(t)
		ok(t, db.UnregisterNode(t.Context(), "id"))
		ok(t, db.Close())
		ok(t, restore(t, data, url, key, replace))
		_, err := open(t, url).Accounts().Get(t.Context(), ann)
		fails(t, bridge.NotFound, err)
		same(t, rowsOf(t, url, "migrations"), 4) // the previous release can use the result
	})
}

// After a rollback, backups include the tables of the newer version.
// With a rollback journal, an interruption would leave the old records unreadable in a copy of the file alone.
func TestReplacingRestoreKeepsTheLog(t *testing.T) {
	file := filepath.Join(t.TempDir(), "store.db")
	db := must(store.Open(t.Context(), store.Config{URL: "sqlite:" + file, Key: key}))(t)
	storeSecrets(t, db)
	data := backUp(t, db)
	ok(t, db.Close())
	failsWith(t, restore(t, data[:len(data)-4], "sqlite:"+file, key, store.RestoreOptions{Replace: true}), "damaged")
	const formatOffset, withLog = 18, 2 // sqlite.org/fileformat.html
	same(t, must(os.ReadFile(file))(t)[formatOffset], byte(withLog))
}

func TestBackupOfNewerSchema(t *testing.T) {
	forEachURL(t, func(t *testing.T, url string) {
		const create = `CREATE TABLE future (a TEXT, b BOOLEAN)`
		open(t, url)
		exec(t, url, create+`; INSERT INTO future VALUES (NULL, TRUE)`)
		exec(t, url, `INSERT INTO later_migrations (number, name, sum, applied, text) VALUES (999, 'future.sql', '', 0, $1)`, create)
		db := open(t, url)
		_, err := db.RotateKey(t.Context(), store.Rotation{})
		failsWith(t, err, "future.sql")
		_, _, err = db.Erase(t.Context(), store.Person{})
		failsWith(t, err, "future.sql")
		forEachURL(t, func(t *testing.T, to string) {
			failsWith(t, restore(t, backUp(t, db), to, newKey, store.RestoreOptions{}), "future.sql")
			ok(t, restore(t, backUp(t, db), to, key, store.RestoreOptions{}))
			same(t, rowsOf(t, to, "future WHERE a IS NULL AND b"), 1)
		})
	})
}

func TestRotateKeyUnderWrites(t *testing.T) {
	forEachURL(t, func(t *testing.T, url string) {
		old := open(t, url)
		storeSecrets(t, old)
		node, command := openAs(t, url, newKey, key), openAs(t, url, newKey, key)
		same(t, node.IdentityKey(), old.IdentityKey())
		ok(t, errors.Join(old.RegisterNode(t.Context(), "1", "node1"), node.RegisterNode(t.Context(), "2", "node2")))
		_, err := command.RotateKey(t.Context(), store.Rotation{Identity: identity})
		failsWith(t, err, "another store.key: node1;")
		ok(t, old.UnregisterNode(t.Context(), "1"))
		_, err = command.RotateKey(t.Context(), store.Rotation{Identity: identity, Offline: true})
		failsWith(t, err, "in use by node2")

		_, acknowledged := underWrites(t, node, func() { _, err = command.RotateKey(t.Context(), store.Rotation{Identity: identity}) })
		ok(t, err)
		ok(t, command.FinishRotation(t.Context()))
		storeSecrets(t, node)
		rotated := openAs(t, url, newKey)
		for _, line := range acknowledged {
			expectStored(t, rotated, line)
		}
		expectSecrets(t, rotated)
		same(t, rotated.IdentityKey(), identity)
		same(t, rowsOf(t, url, "migrations"), 5) // released versions would compute other hashes
		fails(t, bridge.Unavailable, old.Usable(t.Context()))
		_, err = store.Open(t.Context(), store.Config{URL: url, Key: key})
		failsWith(t, err, "the key differs")

		exec(t, url, `UPDATE acme_files SET name = 'moved'`)
		same(t, len(must(rotated.Check(t.Context()))(t).Problems), 1)
	})
}

func TestCopyOfRunningStoreWarns(t *testing.T) {
	file := filepath.Join(t.TempDir(), "store.db")
	warns := func(file string) bool {
		var log bytes.Buffer
		ok(t, must(store.Open(t.Context(), store.Config{URL: "sqlite:" + file, Key: key, Log: slog.New(slog.NewTextHandler(&log, nil))}))(t).Close())
		return strings.Contains(log.String(), "copied from a running node")
	}
	same(t, []bool{warns(file), warns(file)}, []bool{false, false})
	ok(t, open(t, "sqlite:"+file).RegisterNode(t.Context(), "id", "node1"))
	ok(t, os.WriteFile(file+".copy", must(os.ReadFile(file))(t), 0o600))
	same(t, []bool{warns(file), warns(file + ".copy")}, []bool{false, true})

	// A node crashes, and its successor stops before the lease of the first has expired.
	file += ".crashed"
	crashed, successor := open(t, "sqlite:"+file), open(t, "sqlite:"+file)
	ok(t, errors.Join(crashed.RegisterNode(t.Context(), "1", "node1"), crashed.Close()))
	ok(t, errors.Join(successor.RegisterNode(t.Context(), "2", "node1"), successor.UnregisterNode(t.Context(), "2"), successor.Close()))
	same(t, warns(file), false)
	ok(t, open(t, "sqlite:"+file).RegisterNode(t.Context(), "3", "node1"))
	ok(t, os.WriteFile(file+".copy", must(os.ReadFile(file))(t), 0o600))
	same(t, warns(file+".copy"), true)
}

// A second start on the same host fails on its ports, after it has registered.
func TestFailedStartKeepsTheRunningNode(t *testing.T) {
	forEachURL(t, func(t *testing.T, url string) {
		running, second := open(t, url), open(t, url)
		ok(t, errors.Join(running.RegisterNode(t.Context(), "1", "node1"), second.RegisterNode(t.Context(), "2", "node1"), second.UnregisterNode(t.Context(), "2")))
		same(t, must(second.Check(t.Context()))(t).Nodes, []string{"node1"})
	})
}

func TestLeasesAndACMEFiles(t *testing.T) {
	forEachDB(t, func(t *testing.T, db *store.DB) {
		lease := func(holder string, hold time.Duration) bool { return must(db.Lease(t.Context(), "l", holder, hold))(t) }
		same(t, []bool{lease("a", time.Hour), lease("b", time.Hour), lease("a", -time.Second), lease("b", time.Hour)}, []bool{true, false, true, true})
		ok(t, db.Release(t.Context(), "l", "a"))
		same(t, lease("a", time.Hour), false)
		files := db.ACMEFiles()
		ok(t, files.Put(t.Context(), map[string][]byte{"a/b": nil, "a/c/d": nil, "ab": nil}))
		same(t, must(files.List(t.Context(), "a"))(t), []string{"a/b", "a/c/d"})
		ok(t, files.Delete(t.Context(), "a"))
		same(t, len(must(files.List(t.Context(), "a"))(t)), 0)
		same(t, must(files.List(t.Context(), "ab"))(t), []string{"ab"})
	})
}

func TestRestoreRefusesUnderUnregisteredNode(t *testing.T) {
	forEachURL(t, func(t *testing.T, url string) {
		db, replace := open(t, url), store.RestoreOptions{Replace: true}
		data := backUp(t, db)
		storeSecrets(t, db)
		failsWith(t, restore(t, data, url, key, replace), "in use by another process")
		expectSecrets(t, db)
		ok(t, db.Close())
		ok(t, restore(t, data, url, key, replace))
	})
}

// An older version expects a section for a transient table that it does not know, and fills it in its own backups.
func TestBackupOfNewerTransientTable(t *testing.T) {
	const section = `{"table":"room_epochs","columns":["room","scope","epoch","closed","rekeyed"]}` + "\n"
	forEachURL(t, func(t *testing.T, url string) {
		text := string(must(io.ReadAll(must(gzip.NewReader(bytes.NewReader(backUp(t, open(t, engines[0].url(t))))))(t)))(t))
		expectText(t, text, true, section)
		var older bytes.Buffer
		zip := gzip.NewWriter(&older)
		must(io.WriteString(zip, strings.Replace(text, section, section+`["hall","",1,1,1]`, 1)))(t)
		ok(t, zip.Close())
		ok(t, restore(t, older.Bytes(), url, key, store.RestoreOptions{}))
		exec(t, url, `INSERT INTO room_epochs VALUES ('hall', '', 1, 1, 1)`) // fails if the row was restored
	})
}
