//go:build long && !race

package main

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"dragoman/cmd/serve"
	"dragoman/config"
	"dragoman/dialects"
)

func TestRestoreAsRootIntoNewDirectory(t *testing.T) {
	c, backup := config.Default(), filepath.Join(t.TempDir(), "backup")
	c.DataDir = t.TempDir()
	if err := serve.WithStore(t.Context(), c, false, func(dialects.Env) error { return nil }); err != nil {
		t.Fatal(err)
	}
	want(t, 0, "store", "backup", "--config", write(t, "old.yaml", "data_dir: "+c.DataDir), backup)
	for owner, flags := range map[uint32][]string{4711: nil, 4712: {"--user", "4712:4712"}} {
		dir := filepath.Join(t.TempDir(), "new")
		file := write(t, "new.yaml", "data_dir: "+dir+"/data")
		if err := os.Chown(file, 4711, 4711); err != nil {
			t.Fatal(err)
		}
		want(t, 0, append([]string{"store", "restore", "--config", file, backup}, flags...)...)
		expectOwner(t, dir, owner)
	}
}

func TestImportAsRootBeforeTheFirstStart(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "new")
	file := write(t, "new.yaml", "data_dir: "+dir+"/data")
	if err := os.Chown(file, 4711, 4711); err != nil {
		t.Fatal(err)
	}
	want(t, exitOK, "import", "k3k", "--config", file, write(t, "events.json", "[]"))
	if _, err := os.Stat(dir + "/data/dragoman.db"); err != nil {
		t.Fatal(err)
	}
	expectOwner(t, dir, 4711)
}

func TestCommandsAsRootLeaveTheKeyToTheNode(t *testing.T) {
	for code, args := range map[int][]string{exitOK: {"token", "asn", "--user", "ann"}, exitNotFound: {"import", "k3k", write(t, "events.json", "[]")}} {
		dir := filepath.Join(t.TempDir(), "new")
		file := write(t, "new.yaml", "dialects: [{name: asn, user_file: "+dir+"/missing}]\ndata_dir: "+dir)
		if err := os.Chown(file, 4711, 4711); err != nil {
			t.Fatal(err)
		}
		want(t, code, append(args, "--config", file)...)
		expectOwner(t, dir+"/identity.key", 4711)
	}
}

func TestTokenAsRootLeavesAnEncryptedStoreToTheNode(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "new")
	file := write(t, "new.yaml", "data_dir: "+dir+"/data\nstore: {url: 'sqlite:"+dir+"/db/x.db', key: a key that replaces the file}")
	if err := os.Chown(file, 4711, 4711); err != nil {
		t.Fatal(err)
	}
	want(t, exitOK, "token", "asn", "--user", "ann", "--config", file)
	expectOwner(t, dir+"/db/x.db", 4711)
	expectOwner(t, dir, 4711)
}

func TestTokenAsRootNamesTheKeyOfAnUnknownUser(t *testing.T) {
	dir := t.TempDir()
	file := write(t, "new.yaml", "data_dir: "+dir+"/data\nstore: {url: 'sqlite:"+dir+"/db/x.db'}")
	code, stdout, stderr := dragoman("token", "asn", "--user", "ann", "--config", file)
	if code != exitOK || len(strings.Fields(stdout)) != 1 {
		t.Fatalf("exit code %d, output %q, errors %q", code, stdout, stderr)
	}
	contains(t, stderr, "chown USER: "+dir+"/data/identity.key "+dir+`/data"`)

	if err := os.Chown(file, 4711, 4711); err != nil {
		t.Fatal(err)
	}
	want(t, exitOK, "token", "asn", "--user", "ann", "--config", file)
	if pathExists(dir + "/db") {
		t.Error("the command has created the store's directory")
	}
}

// TestImportAsRootKeepsTheStoresOwner uses a store whose node does not own the configuration file.
func TestImportAsRootKeepsTheStoresOwner(t *testing.T) {
	dir := t.TempDir()
	file := write(t, "site.yaml", "store: {key: a key that replaces the file}\ndata_dir: "+dir)
	args := []string{"import", "k3k", "--config", file, write(t, "events.json", "[]")}
	want(t, exitOK, args...)
	if err := errors.Join(os.RemoveAll(dir+"/identity.key"), os.Chown(file, 4711, 4711), os.Chown(dir+"/dragoman.db", 4712, 4712)); err != nil {
		t.Fatal(err)
	}
	want(t, exitOK, args...)
	expectOwner(t, dir+"/dragoman.db", 4712)
}

func expectOwner(t *testing.T, dir string, owner uint32) {
	t.Helper()
	filepath.Walk(dir, func(path string, info fs.FileInfo, err error) error {
		if err != nil || info.Sys().(*syscall.Stat_t).Uid != owner {
			t.Errorf("%s does not belong to %d: %v", path, owner, err)
		}
		return err
	})
}
