package store

import (
	"fmt"

	"golang.org/x/sys/unix"
)

// identifyFile returns a value that a file keeps when it is renamed or mounted elsewhere, and that a copy lacks. It
// prefers the time of creation, because new file systems assign the same inode numbers.
func identifyFile(path string) string {
	var s unix.Statx_t
	if err := unix.Statx(unix.AT_FDCWD, path, 0, unix.STATX_BTIME|unix.STATX_INO, &s); err != nil {
		return path
	}
	if s.Mask&unix.STATX_BTIME == 0 || s.Btime.Sec == 0 {
		return fmt.Sprint("inode ", s.Ino)
	}
	return fmt.Sprintf("created %d.%09d", s.Btime.Sec, s.Btime.Nsec)
}

// canRenameOver reports whether a rename can replace a file. It cannot replace a file that is mounted by itself.
func canRenameOver(path string) bool {
	var s unix.Statx_t
	return unix.Statx(unix.AT_FDCWD, path, 0, 0, &s) != nil || s.Attributes&unix.STATX_ATTR_MOUNT_ROOT == 0
}
