//go:build unix

package staging

import (
	"errors"
	"io/fs"
	"os"
	"syscall"
)

// openDir does not block on a FIFO that another user has put in the directory's place.
func openDir(name string) (*os.File, error) {
	return os.OpenFile(name, os.O_RDONLY|syscall.O_DIRECTORY|syscall.O_NOFOLLOW, 0)
}

// lock ignores a file system without locks, on which tryLock fails too.
func lock(dir *os.File) {
	for {
		if err := syscall.Flock(int(dir.Fd()), syscall.LOCK_EX); !errors.Is(err, syscall.EINTR) {
			return
		}
	}
}

func tryLock(dir *os.File) bool {
	return syscall.Flock(int(dir.Fd()), syscall.LOCK_EX|syscall.LOCK_NB) == nil
}

// copyOwner sets only the group if the process is not root, which cannot give a file away.
func copyOwner(f *os.File, from fs.FileInfo) error {
	owner, ok := from.Sys().(*syscall.Stat_t)
	if !ok {
		return nil
	}
	if os.Geteuid() == 0 {
		return f.Chown(int(owner.Uid), int(owner.Gid))
	}
	_ = f.Chown(-1, int(owner.Gid)) // the user need not be in the group
	return nil
}
