//go:build unix

package serve

import (
	"os"
	"path/filepath"
	"syscall"
)

// inheritOwner gives a file that root has created the owner of its directory, so that the node can open it.
func inheritOwner(file string) error {
	dir, err := os.Stat(filepath.Dir(file))
	if err != nil {
		return err
	}
	if owner, ok := dir.Sys().(*syscall.Stat_t); ok && os.Geteuid() == 0 && owner.Uid != 0 {
		return os.Lchown(file, int(owner.Uid), int(owner.Gid))
	}
	return nil
}
