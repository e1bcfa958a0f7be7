package port

import (
	"sync"
	"unsafe"

	"golang.org/x/sys/unix"
)

// segmentCall holds the arguments of one sendmsg. It is kept in a pool with its closure, so that nothing is allocated.
type segmentCall struct {
	header  unix.Msghdr
	vector  unix.Iovec
	name    unix.RawSockaddrInet6
	control [controlSize]byte
	errno   unix.Errno
	run     func(fd uintptr)
}

var segmentCalls = sync.Pool{New: func() any {
	c := &segmentCall{}
	c.run = func(fd uintptr) { // a raw call, for the reason given at polled
		_, _, c.errno = unix.RawSyscall(unix.SYS_SENDMSG, fd, uintptr(unsafe.Pointer(&c.header)), unix.MSG_DONTWAIT)
	}
	return c
}}

// writeSegments implements segmentWriter. Unlike send, it takes no lock that a loop needs.
func (s *socket) writeSegments(b []byte, size int, to *Target) error {
	if !s.reaches(to.to) {
		return unix.EAFNOSUPPORT
	}
	c := segmentCalls.Get().(*segmentCall)
	defer segmentCalls.Put(c)
	c.vector.Base = &b[0]
	c.vector.SetLen(len(b))
	c.header = unix.Msghdr{Name: (*byte)(unsafe.Pointer(&c.name)), Namelen: s.putAddr(&c.name, to.to), Iov: &c.vector}
	c.header.SetIovlen(1)
	m := message{to: to, last: (len(b) + size - 1) / size}
	s.putControl(&c.header, &c.control, m, size)
	err := s.raw.Control(c.run)
	if c.vector.Base = nil; err != nil || c.errno == 0 {
		return err
	}
	return s.classifyError([]message{m}, c.errno)
}
