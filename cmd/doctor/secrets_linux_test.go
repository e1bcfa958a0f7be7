package doctor

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"testing"
)

// Kubernetes mounts a ConfigMap read-only, as a directory with the mode 0777.
func TestFileOnReadOnlyMount(t *testing.T) {
	if !enterContainer(t) {
		return
	}
	file := write(t, "dragoman.yaml", "")
	dir, c := filepath.Dir(file), &checkup{files: map[string]string{"": file}}
	if err := errors.Join(os.Chmod(dir, 0o777), syscall.Mount(dir, dir, "", syscall.MS_BIND, "")); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = syscall.Unmount(dir, 0) }) // after a failure, removing the directory fails the test
	contains(t, fmt.Sprint(checkSecrets(t.Context(), c)), "every user of this host can replace")
	if err := syscall.Mount("", dir, "", syscall.MS_REMOUNT|syscall.MS_BIND|syscall.MS_RDONLY, ""); err != nil {
		t.Fatal(err)
	}
	if found := checkSecrets(t.Context(), c); len(found) > 0 {
		t.Error(found)
	}
}
