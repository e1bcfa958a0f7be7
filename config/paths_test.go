package config

import (
	"os"
	"path/filepath"
	"testing"
)

// writeFiles creates executable files, and their directories, below dir.
func writeFiles(t *testing.T, dir string, files map[string]string) {
	t.Helper()
	for name, text := range files {
		name = filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(name), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(name, []byte(text), 0o700); err != nil {
			t.Fatal(err)
		}
	}
}

func TestRelativePaths(t *testing.T) {
	name := file(t, `
admin: {keys: [{name: ops, key_file: admin.key}]}
store: {url: "sqlite:data/store.db", key_file: store.key}
data_dir: data
transcripts: {dir: new}
rooms: [{name: data}]
`)
	dir, work := filepath.Dir(name), t.TempDir()
	writeFiles(t, dir, map[string]string{"admin.key": "beside-the-configuration", "store.key": "beside-the-configuration", "data/store.db": ""})
	writeFiles(t, work, map[string]string{"store.key": "in-the-working-directory"})
	t.Chdir(work)
	l, err := Load(Options{File: name, Sections: sections()})
	if err != nil {
		t.Fatal(err)
	}
	for i, c := range [][2]string{
		{string(l.Admin.Keys[0].Key), "beside-the-configuration"},
		{l.Files()["admin.keys[0].key_file"], filepath.Join(dir, "admin.key")},
		{string(l.Store.Key), "in-the-working-directory"},
		{string(l.Store.URL), "sqlite:" + filepath.Join(dir, "data/store.db")},
		{l.DataDir, filepath.Join(dir, "data")},
		{l.Transcripts.Dir, "new"},
		{l.Rooms[0].Name, "data"},
	} {
		if c[0] != c[1] {
			t.Errorf("value %d is %q, want %q", i, c[0], c[1])
		}
	}
}
