package serve

import "syscall"

// diskFree returns the free space, in bytes, of the file system that contains dir.
func diskFree(dir string) (n uint64, known bool) {
	var s syscall.Statfs_t
	if err := syscall.Statfs(dir, &s); err != nil {
		return 0, false
	}
	return s.Bavail * uint64(s.Bsize), true
}
