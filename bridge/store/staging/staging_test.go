//go:build unix

package staging

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

func TestOnlyAbandonedFilesAreRemoved(t *testing.T) {
	dir := t.TempDir()
	create := func(name string) *File {
		f, err := Create(filepath.Join(dir, name))
		if err != nil {
			t.Fatal(err)
		}
		return f
	}
	running, killed := create("running"), create("killed")
	if err := errors.Join(killed.Close(), killed.dir.Close(), os.Mkdir(filepath.Join(dir, ".other"), 0o700)); err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(create("failed").Discard(), running.Install(), running.Discard()); err != nil {
		t.Fatal(err)
	}
	left, err := os.ReadDir(dir)
	if err != nil || len(left) != 2 || left[0].Name() != ".other" || left[1].Name() != "running" {
		t.Errorf("%v, %v", left, err)
	}
}
