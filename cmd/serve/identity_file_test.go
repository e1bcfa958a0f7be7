//go:build unix

package serve

import (
	"bytes"
	"errors"
	"os"
	"testing"
)

// A failure of setOwner stands for an interruption before the rename.
func TestIdentityFileIsReplacedAtomically(t *testing.T) {
	cfg := free()
	cfg.DataDir = t.TempDir()
	name, first, second := identityFile(cfg), bytes.Repeat([]byte{1}, keySize), bytes.Repeat([]byte{2}, keySize)
	if replaceIdentityFile(cfg, first, func(string) error { return errors.New("interrupted") }) == nil {
		t.Error("the error is lost")
	}
	if left, err := os.ReadDir(cfg.DataDir); len(left) > 0 || err != nil {
		t.Errorf("%v, %v", left, err)
	}
	noError(t, replaceIdentityFile(cfg, first, inheritOwner), os.Chmod(name, 0o640), replaceIdentityFile(cfg, second, inheritOwner))
	if info, err := os.Stat(name); err != nil || info.Mode() != 0o640 {
		t.Errorf("%v, %v", info, err)
	}
	noError(t, os.Truncate(name, 0), replaceIdentityFile(cfg, second, inheritOwner)) // as an earlier release may have left it
	for file, want := range map[string][]byte{name: second, name + ".old": first} {
		if got, err := readKey(file); err != nil || !bytes.Equal(got, want) {
			t.Errorf("%s: %v, %v", file, got, err)
		}
	}
}
