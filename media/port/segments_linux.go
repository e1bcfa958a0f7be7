package port

import (
	"unsafe"

	"golang.org/x/sys/unix"
)

// writeSegments implements segmentWriter. Unlike send, it takes no lock that a loop needs.
func (s *socket) writeSegments(b []byte, size int, to *Target) error {
	if !s.reaches(to.to) {
		return unix.EAFNOSUPPORT
	}
	var (
		name    unix.RawSockaddrInet6
		control [controlSize]byte
		err     error
	)
	vector := unix.Iovec{Base: &b[0]}
	vector.SetLen(len(b))
	h := unix.Msghdr{Name: (*byte)(unsafe.Pointer(&name)), Namelen: s.putAddr(&name, to.to), Iov: &vector}
	h.SetIovlen(1)
	m := message{to: to, last: (len(b) + size - 1) / size}
	s.putControl(&h, &control, m, size)
	closed := s.raw.Control(func(fd uintptr) {
		if _, _, errno := unix.Syscall(unix.SYS_SENDMSG, fd, uintptr(unsafe.Pointer(&h)), unix.MSG_DONTWAIT); errno != 0 {
			err = errno
		}
	})
	if closed != nil {
		return closed
	}
	return s.classifyError([]message{m}, err)
}
