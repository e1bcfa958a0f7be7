package testkit

import (
	"errors"
	"os"
	"runtime"
	"syscall"
	"testing"
)

func TestLockExcludesOtherPackagesButNotChildren(t *testing.T) {
	other, err := os.CreateTemp(t.TempDir(), "lock")
	if err != nil {
		t.Fatal(err)
	}
	defer other.Close()
	t.Setenv(lockVariable, other.Name())
	if err := lockUntilExit(other.Name()); err != nil {
		t.Fatal(err)
	}
	runtime.GC()
	if err := syscall.Flock(int(other.Fd()), syscall.LOCK_SH|syscall.LOCK_NB); !errors.Is(err, syscall.EWOULDBLOCK) {
		t.Errorf("a second lock: got %v, want EWOULDBLOCK", err)
	}
	if os.Getenv(lockVariable) != "" {
		t.Error("a child process would wait for its parent")
	}
}
