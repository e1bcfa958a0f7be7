package port

import (
	"encoding/binary"
	"errors"
	"net/netip"
	"sync"
	"unsafe"

	"golang.org/x/sys/unix"
)

const (
	// maxMessages is the maximum number of messages per system call.
	maxMessages = 128
	// segmentSize is the space of a control message with a 16-bit number.
	segmentSize = 24
	controlSize = segmentSize + sourceSize
)

// sender holds the sendmmsg buffers for a batch.
type sender struct {
	used     sync.Mutex
	headers  []mmsghdr
	vectors  []unix.Iovec
	names    []unix.RawSockaddrInet6
	controls [][controlSize]byte
	n        int
	err      error
	run      func(fd uintptr)
}

func (o *sender) init() {
	o.run = o.writeSome
	o.headers = make([]mmsghdr, maxMessages)
	o.names = make([]unix.RawSockaddrInet6, maxMessages)
	o.controls = make([][controlSize]byte, maxMessages)
}

// single is one packet that is written. It is kept in a pool with its closure, so
// that nothing is allocated.
type single struct {
	b    []byte
	to4  unix.SockaddrInet4
	to6  unix.SockaddrInet6
	to   unix.Sockaddr
	from [sourceSize]byte
	n    int // bytes used in from; 0: the system chooses the source address
	wait bool
	err  error
	run  func(fd uintptr)
}

// putAddr writes an address for the kernel, and returns its length.
func (s *socket) putAddr(raw *unix.RawSockaddrInet6, to netip.AddrPort) uint32 {
	binary.BigEndian.PutUint16((*[2]byte)(unsafe.Pointer(&raw.Port))[:], to.Port())
	if s.v6 {
		raw.Family, raw.Addr, raw.Flowinfo, raw.Scope_id = unix.AF_INET6, to.Addr().As16(), 0, 0
		return unix.SizeofSockaddrInet6
	}
	v4 := (*unix.RawSockaddrInet4)(unsafe.Pointer(raw))
	v4.Family, v4.Addr = unix.AF_INET, to.Addr().As4()
	return unix.SizeofSockaddrInet4
}

// reaches reports whether the socket can send to an address at all.
func (s *socket) reaches(to netip.AddrPort) bool { return s.v6 || to.Addr().Is4() }

// send implements device.
func (s *socket) send(messages []message, pieces [][]byte) (int, error) {
	o := &s.out[0]
	if !o.used.TryLock() {
		o = &s.out[1]
		o.used.Lock()
	}
	defer o.used.Unlock()
	return s.sendWith(o, messages, pieces)
}

// sendWith is send with buffers that only the caller uses.
func (s *socket) sendWith(o *sender, messages []message, pieces [][]byte) (int, error) {
	o.vectors = o.vectors[:0]
	count := min(len(messages), maxMessages)
	for _, m := range messages[:count] {
		for _, p := range pieces[m.first:m.last] {
			v := unix.Iovec{Base: &p[0]}
			v.SetLen(len(p))
			o.vectors = append(o.vectors, v)
		}
	}
	at := 0
	for i, m := range messages[:count] {
		if !s.reaches(m.to.to) {
			count = i
			break
		}
		h := &o.headers[i].hdr
		h.Name, h.Namelen = (*byte)(unsafe.Pointer(&o.names[i])), s.putAddr(&o.names[i], m.to.to)
		h.Iov = &o.vectors[at]
		h.SetIovlen(m.last - m.first)
		at += m.last - m.first
		s.putControl(h, &o.controls[i], m, len(pieces[m.first]))
	}
	if count == 0 {
		return 0, unix.EAFNOSUPPORT
	}
	o.n = count
	if err := s.raw.Control(o.run); err != nil {
		return 0, err
	}
	return o.n, s.classifyError(messages[o.n:], o.err)
}

// putControl writes a message's control data: the segment size and the source address.
func (s *socket) putControl(h *unix.Msghdr, c *[controlSize]byte, m message, piece int) {
	n := 0
	if m.last-m.first > 1 {
		head := (*unix.Cmsghdr)(unsafe.Pointer(c))
		head.Level, head.Type = unix.SOL_UDP, unix.UDP_SEGMENT
		head.SetLen(unix.CmsgLen(2))
		binary.NativeEndian.PutUint16(c[unix.CmsgLen(0):], uint16(piece))
		n = unix.CmsgSpace(2)
	}
	if from := m.to.from.Load(); from != nil {
		n += putSource(c[n:], s.v6, *from)
	}
	h.Control = nil
	if n > 0 {
		h.Control = &c[0]
	}
	h.SetControllen(n)
}

func (o *sender) writeSome(fd uintptr) {
	for {
		n, errno := o.sendMessages(fd)
		switch errno {
		case 0:
			o.n, o.err = n, nil
			return
		case unix.EINTR:
		default:
			o.n, o.err = 0, errno
			return
		}
	}
}

// sendMessages sends the messages and returns the number sent. A lone single-packet message, typical of audio,
// uses the cheaper sendto.
func (o *sender) sendMessages(fd uintptr) (int, unix.Errno) {
	if h := &o.headers[0].hdr; o.n == 1 && h.Iovlen == 1 && h.Control == nil {
		v := h.Iov
		_, _, errno := unix.Syscall6(unix.SYS_SENDTO, fd, uintptr(unsafe.Pointer(v.Base)), uintptr(v.Len), unix.MSG_DONTWAIT,
			uintptr(unsafe.Pointer(h.Name)), uintptr(h.Namelen))
		return 1, errno
	}
	n, _, errno := unix.Syscall6(unix.SYS_SENDMMSG, fd, uintptr(unsafe.Pointer(&o.headers[0])), uintptr(o.n), unix.MSG_DONTWAIT, 0, 0)
	return int(n), errno
}

// classifyError maps the error of the first unsent message to errFull or errSplit where they apply.
func (s *socket) classifyError(rest []message, err error) error {
	switch {
	case err == nil || len(rest) == 0:
		return nil
	case errors.Is(err, unix.EAGAIN), errors.Is(err, unix.ENOBUFS):
		return errFull
	case rest[0].last-rest[0].first > 1:
		// EIO means that the interface has no checksum offload, which affects all messages. EINVAL and EMSGSIZE
		// mean that the segments are too long for this route.
		if errors.Is(err, unix.EIO) {
			s.gso.Store(false)
		}
		return errSplit
	}
	return err
}

// write implements device.
func (s *socket) write(b []byte, to *Target, wait bool) error {
	if !s.reaches(to.to) {
		return unix.EAFNOSUPPORT
	}
	o := s.singles.Get().(*single)
	defer s.singles.Put(o)
	o.b, o.wait, o.n = b, wait, 0
	if from := to.from.Load(); from != nil {
		o.n = putSource(o.from[:], s.v6, *from)
	}
	if s.v6 {
		o.to6.Port, o.to6.Addr = int(to.to.Port()), to.to.Addr().As16()
		o.to = &o.to6
	} else {
		o.to4.Port, o.to4.Addr = int(to.to.Port()), to.to.Addr().As4()
		o.to = &o.to4
	}
	err := s.raw.Control(o.run)
	o.b = nil
	if err == nil {
		err = o.err
	}
	if errors.Is(err, unix.EAGAIN) || errors.Is(err, unix.ENOBUFS) {
		return errFull
	}
	return err
}
