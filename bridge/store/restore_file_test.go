//go:build unix

package store_test

import (
	"bytes"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/bridge/store"
	"dragoman/bridge/store/storetest"
)

// readDirFiles returns the content of the files in a directory, without SQLite's shared memory.
func readDirFiles(t *testing.T, dir string) map[string]string {
	files := map[string]string{}
	for _, e := range must(os.ReadDir(dir))(t) {
		if !e.IsDir() && !strings.HasSuffix(e.Name(), "-shm") {
			files[e.Name()] = string(must(os.ReadFile(filepath.Join(dir, e.Name())))(t))
		}
	}
	return files
}

// copyDir returns a directory as a kill would leave it.
func copyDir(t *testing.T, dir string) string {
	to := t.TempDir()
	ok(t, os.CopyFS(to, os.DirFS(dir)))
	return to
}

// createStoreFile returns a closed store with the account ann, and a backup from before that account.
func createStoreFile(t *testing.T) (file string, backup []byte) {
	url := storetest.URL(t)
	db := open(t, url)
	storeSecrets(t, db)
	backup = backUp(t, db)
	account(t, db, "ann")
	ok(t, db.Close())
	return strings.TrimPrefix(url, "sqlite:"), backup
}

type readerFunc func([]byte) (int, error)

func (f readerFunc) Read(p []byte) (int, error) { return f(p) }

// restoreWith calls during when the restore has loaded all rows.
func restoreWith(t *testing.T, backup []byte, file string, replace bool, during func()) error {
	var b *store.Backup
	end := readerFunc(func([]byte) (int, error) {
		if b == nil {
			t.Error("the header's reader has reached the end")
		}
		during()
		return 0, io.EOF
	})
	// gzip returns the last block together with the end of its stream, so an empty second stream follows.
	b = must(store.ReadBackup(io.MultiReader(bytes.NewReader(backup), strings.NewReader(emptyGzip), end)))(t)
	_, err := b.Restore(t.Context(), store.Config{URL: "sqlite:" + file, Key: key}, store.RestoreOptions{Replace: replace})
	return err
}

const emptyGzip = "\x1f\x8b\x08\x00\x00\x00\x00\x00\x00\xff\x03\x00\x00\x00\x00\x00\x00\x00\x00\x00"

func TestInterruptedRestoreLeavesNoLog(t *testing.T) {
	for _, replace := range []bool{false, true} {
		file, backup := createStoreFile(t)
		former, name := must(os.ReadFile(file))(t), filepath.Base(file)
		if !replace {
			ok(t, os.Remove(file))
		}
		var killed string
		ok(t, restoreWith(t, backup, file, replace, func() { killed = copyDir(t, filepath.Dir(file)) }))
		for other, content := range readDirFiles(t, killed) {
			if content != "" && (other != name || content != string(former)) {
				t.Errorf("replace %v: %s has %d other bytes", replace, other, len(content))
			}
		}
		same(t, len(must(os.ReadDir(filepath.Dir(file)))(t)), 1)
		expectSecrets(t, open(t, "sqlite:"+file))

		ok(t, os.WriteFile(filepath.Join(killed, name), former, 0o600))
		url := "sqlite:" + filepath.Join(killed, name)
		ok(t, open(t, url).Close())
		same(t, len(must(os.ReadDir(killed))(t)), 1) // without the unfinished copy
		same(t, rowsOf(t, url, "accounts"), 1)
	}
}

func TestRefusedRestoreChangesNoFile(t *testing.T) {
	file, backup := createStoreFile(t)
	dir, name := filepath.Split(file)
	expectRefusal := func(dir string, backup []byte, replace bool, reason string) {
		t.Helper()
		before := readDirFiles(t, dir)
		failsWith(t, restore(t, backup, "sqlite:"+filepath.Join(dir, name), key, store.RestoreOptions{Replace: replace}), reason)
		same(t, readDirFiles(t, dir), before)
	}
	expectRefusal(dir, backup, false, "not empty")
	expectRefusal(dir, backup[:len(backup)-4], true, "damaged")
	expectRefusal(t.TempDir(), backup[:len(backup)-4], false, "damaged")
	exec(t, "sqlite:"+file, `PRAGMA journal_mode = DELETE`)
	expectRefusal(dir, backup, false, "not empty")

	node := open(t, "sqlite:"+file)
	account(t, node, "ben")
	crashed := copyDir(t, dir)
	expectRefusal(crashed, backup, false, "not empty")
	ok(t, node.RegisterNode(t.Context(), "id", "node1"))
	expectRefusal(copyDir(t, dir), backup, true, "in use by node1")

	moved := copyDir(t, crashed)
	ok(t, os.Remove(filepath.Join(moved, name)))
	expectRefusal(moved, backup, true, "move it next to that store")
	ok(t, os.Remove(filepath.Join(moved, name+"-wal")))
	for _, dir := range []string{crashed, moved} {
		url := "sqlite:" + filepath.Join(dir, name)
		ok(t, restore(t, backup, url, key, store.RestoreOptions{Replace: true}))
		expectSecrets(t, open(t, url))
		same(t, rowsOf(t, url, "accounts"), 0)
	}
}

func TestRestoreKeepsLinkOwnerAndMode(t *testing.T) {
	file, backup := createStoreFile(t)
	ok(t, os.Chmod(file, 0o640))
	owner := os.Geteuid()
	if os.Chown(file, 4711, 4711) == nil {
		owner = 4711
	}
	links := t.TempDir()
	for name, target := range map[string]string{"used": file, "dangling": "new/store.db"} {
		link := filepath.Join(links, name)
		ok(t, os.Symlink(target, link))
		ok(t, restore(t, backup, "sqlite:"+link, key, store.RestoreOptions{Replace: true}))
		same(t, must(os.Readlink(link))(t), target)
		expectSecrets(t, open(t, "sqlite:"+link))
	}
	info := must(os.Stat(file))(t)
	same(t, info.Mode(), fs.FileMode(0o640))
	same(t, int(info.Sys().(*syscall.Stat_t).Uid), owner)
	same(t, rowsOf(t, "sqlite:"+file, "accounts"), 0)
}

func TestRestoreYieldsToANewStore(t *testing.T) {
	file, backup := createStoreFile(t)
	away := filepath.Join(t.TempDir(), "away.db")
	ok(t, os.WriteFile(away, must(os.ReadFile(file))(t), 0o600))
	fresh := filepath.Join(t.TempDir(), "store.db")
	failsWith(t, restoreWith(t, backup, fresh, false, func() { account(t, open(t, "sqlite:"+fresh), "ben") }), "meanwhile")
	same(t, rowsOf(t, "sqlite:"+fresh, "accounts"), 1)

	failsWith(t, restoreWith(t, backup, file, true, func() {
		ok(t, os.Remove(file))
		ok(t, os.WriteFile(file, must(os.ReadFile(away))(t), 0o600))
	}), "meanwhile")
	same(t, rowsOf(t, "sqlite:"+file, "accounts"), 1)
}

func TestNodeThatStartsDuringARestoreUsesItsResult(t *testing.T) {
	file, backup := createStoreFile(t)
	opened := make(chan *store.DB, 1)
	ok(t, restoreWith(t, backup, file, true, func() {
		go func() {
			db, err := store.Open(t.Context(), store.Config{URL: "sqlite:" + file, Key: key})
			if err != nil {
				t.Error(err)
			}
			opened <- db
		}()
		<-time.After(200 * time.Millisecond) // no event reports that the node waits for the lock; the test also passes if it is late
	}))
	node := <-opened
	if node == nil {
		return
	}
	ben := account(t, node, "ben")
	ok(t, node.Close())
	db := open(t, "sqlite:"+file)
	must(db.Accounts().Get(t.Context(), ben))(t)
	same(t, rowsOf(t, "sqlite:"+file, "accounts"), 1)
	expectSecrets(t, db)
}

func TestRepeatedRestoreIntoTheSameFileSendsItsQueues(t *testing.T) {
	url := storetest.URL(t)
	db := open(t, url)
	ok(t, db.HoldQueuesIfMoved(t.Context()))
	ok(t, db.Mails().Put(t.Context(), "node", 0, []persist.QueuedMail{{ID: "letter"}}, 10))
	backup := backUp(t, db)
	ok(t, db.Close())
	countHeld := func(url string) int {
		ok(t, restore(t, backup, url, key, store.RestoreOptions{Replace: true}))
		db := open(t, url)
		defer db.Close()
		ok(t, db.HoldQueuesIfMoved(t.Context()))
		return must(db.Held(t.Context()))(t).Mails
	}
	same(t, []int{countHeld(url), countHeld(url), countHeld(url)}, []int{0, 0, 0})
	dir, name := filepath.Split(strings.TrimPrefix(url, "sqlite:"))
	same(t, countHeld("sqlite:"+filepath.Join(copyDir(t, dir), name)), 1)
}

func TestBackupNearTheEndOfARotation(t *testing.T) {
	forEachURL(t, func(t *testing.T, url string) {
		storeSecrets(t, open(t, url))
		command := openAs(t, url, newKey, key)
		must(command.RotateKey(t.Context(), store.Rotation{Identity: identity}))(t)
		backup := backUp(t, command)
		same(t, len(must(command.Check(t.Context()))(t).Problems), 1)
		for _, key := range []bridge.Secret{newKey, "the key of the temporary store"} {
			forEachURL(t, func(t *testing.T, to string) {
				ok(t, restore(t, backup, to, key, store.RestoreOptions{}))
				expectSecrets(t, openAs(t, to, key))
			})
		}
	})
}
