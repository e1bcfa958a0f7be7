//go:build linux || darwin || freebsd

package testkit

import (
	"fmt"
	"os"
	"syscall"
)

// lockVariable names a file. The test binaries that get it run one at a time. Unlike with "go test -p 1" or -exec, they are
// still built in parallel, and their results are cached.
const lockVariable = "TEST_LOCK"

//nolint:gochecknoinits // the Makefile alone decides which packages wait, so their TestMain must not matter
func init() {
	path := os.Getenv(lockVariable)
	if path == "" {
		return
	}
	if err := lockUntilExit(path); err != nil {
		_, _ = fmt.Fprintf(os.Stderr, "cannot lock %s, so other packages may run concurrently: %v\n", path, err)
	}
}

func lockUntilExit(path string) error {
	if err := os.Unsetenv(lockVariable); err != nil { // a child process would wait for its parent
		return err
	}
	fd, err := syscall.Open(path, syscall.O_RDONLY|syscall.O_CLOEXEC, 0) // the garbage collector would close an os.File
	if err != nil {
		return err
	}
	return syscall.Flock(fd, syscall.LOCK_EX)
}
