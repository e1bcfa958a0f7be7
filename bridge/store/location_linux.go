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
