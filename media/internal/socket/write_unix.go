//go:build unix

package socket

import "syscall"

// tryWrite writes to a non-blocking socket, and returns the number of bytes written.
func tryWrite(fd uintptr, b []byte) int {
	n, _ := syscall.Write(int(fd), b) // the write of the remainder reports the error
	return max(n, 0)
}
