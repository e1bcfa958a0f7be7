package port

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// socket is a UDP socket with batched reads and writes. It implements device.
//
// Its loop blocks in recvmmsg rather than in Go's poller, which also wakes for every sent packet and hands each
// received one to another thread. Writes use RawConn.Control, because RawConn.Write takes a lock and the loop
// would queue behind every RTCP report and handshake.
type socket struct {
	file    *os.File
	raw     syscall.RawConn
	closed  atomic.Bool
	v6      bool
	gso     atomic.Bool
	in      receiver
	out     [2]sender // for its loop and a worker or the spare batch, so that neither waits
	singles sync.Pool // of *single
}

// mmsghdr is the message header of recvmmsg(2) and sendmmsg(2).
type mmsghdr struct {
	hdr unix.Msghdr
	n   uint32
	_   [4]byte
}

// receiver holds a loop's recvmmsg buffers.
type receiver struct {
	headers [inboxSize]mmsghdr
	vectors [inboxSize]unix.Iovec
	names   [inboxSize]unix.RawSockaddrInet6
	at      *[inboxSize][sourceSize]byte // nil: the socket has one address
	bound   *inbox
	n       int // headers that the last call used and that must be reset; initially all
	within  time.Duration
	err     error
	run     func(fd uintptr) bool
}

// checkBatchedIO tests for recvmmsg and sendmmsg, which an emulator may lack or a sandbox may forbid.
func checkBatchedIO(fd uintptr) error {
	for _, call := range []uintptr{unix.SYS_RECVMMSG, unix.SYS_SENDMMSG} {
		if _, _, errno := unix.Syscall6(call, fd, 0, 0, unix.MSG_DONTWAIT, 0, 0); errno == unix.ENOSYS || errno == unix.EPERM {
			return fmt.Errorf("%w: system call %d: %w", errors.ErrUnsupported, call, errno)
		}
	}
	return nil
}

func closeAll(conns []*net.UDPConn) error {
	var errs []error
	for _, c := range conns {
		errs = append(errs, c.Close())
	}
	return errors.Join(errs...)
}

// withFD calls f with the socket's file descriptor.
func withFD(c *net.UDPConn, f func(fd uintptr) error) error {
	raw, err := c.SyscallConn()
	if err != nil {
		return err
	}
	var inner error
	return errors.Join(raw.Control(func(fd uintptr) { inner = f(fd) }), inner)
}

// newSocket takes a connection over, and closes it if it cannot.
func newSocket(c *net.UDPConn, buffer int) (*socket, error) {
	file, err := unpolled(c)
	if err != nil {
		return nil, errors.Join(err, c.Close())
	}
	raw, err := file.SyscallConn()
	if err != nil {
		return nil, errors.Join(err, c.Close(), file.Close())
	}
	s := &socket{file: file, raw: raw}
	s.initSending(c, buffer)
	local, _ := c.LocalAddr().(*net.UDPAddr)
	if local.IP.IsUnspecified() {
		if err := enablePacketInfo(c, s.v6); err != nil {
			return nil, errors.Join(err, c.Close(), file.Close())
		}
		s.in.at = new([inboxSize][sourceSize]byte)
	}
	if err := c.Close(); err != nil {
		return nil, errors.Join(err, file.Close())
	}
	s.in.run = s.readSome
	for i := range s.out {
		s.out[i].init()
	}
	return s, nil
}

// initSending prepares the socket for write and sendWith.
func (s *socket) initSending(c *net.UDPConn, buffer int) {
	local, _ := c.LocalAddr().(*net.UDPAddr)
	s.v6 = local.IP.To4() == nil
	if buffer > 0 {
		setBuffers(c, buffer)
	}
	// A socket that knows the option has UDP_SEGMENT.
	s.gso.Store(withFD(c, func(fd uintptr) error {
		_, err := unix.GetsockoptInt(int(fd), unix.SOL_UDP, unix.UDP_SEGMENT)
		return err
	}) == nil)
	s.singles.New = func() any {
		o := &single{}
		o.run = func(fd uintptr) {
			flags := unix.MSG_DONTWAIT
			if o.wait {
				flags = 0
			}
			for o.err = unix.EINTR; errors.Is(o.err, unix.EINTR); {
				if o.n == 0 {
					o.err = unix.Sendto(int(fd), o.b, flags, o.to)
				} else {
					_, o.err = unix.SendmsgN(int(fd), o.b, o.from[:o.n], o.to, flags)
				}
			}
		}
		return o
	}
}

// unpolled returns a descriptor of a connection's socket that blocks.
func unpolled(c *net.UDPConn) (*os.File, error) {
	fd := -1
	err := withFD(c, func(old uintptr) (err error) {
		fd, err = unix.FcntlInt(old, unix.F_DUPFD_CLOEXEC, 0)
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("media socket: %w", err)
	}
	if err := unix.SetNonblock(fd, false); err != nil {
		return nil, errors.Join(fmt.Errorf("media socket: %w", err), unix.Close(fd))
	}
	return os.NewFile(uintptr(fd), "media socket"), nil
}

// setBuffers requests large socket buffers, above the system limit if the process is privileged. Errors are
// ignored; buffers that are too small show in the drop counters.
func setBuffers(c *net.UDPConn, size int) {
	_ = c.SetReadBuffer(size)
	_ = c.SetWriteBuffer(size)
	_ = withFD(c, func(fd uintptr) error {
		return errors.Join(unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_RCVBUFFORCE, size),
			unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_SNDBUFFORCE, size))
	})
}

func (s *socket) segments() bool { return s.gso.Load() }

// close implements device. Only shutdown wakes a reader that is blocked in the kernel.
func (s *socket) close() error {
	if s.closed.Swap(true) {
		return net.ErrClosed
	}
	err := s.raw.Control(func(fd uintptr) { _ = unix.Shutdown(int(fd), unix.SHUT_RD) })
	return errors.Join(err, s.file.Close())
}

// receive implements device.
func (s *socket) receive(in *inbox, within time.Duration) error {
	r := &s.in
	r.within = within
	if r.bound != in {
		r.bound, r.n = in, inboxSize
		for i := range r.headers {
			r.vectors[i].Base = &in.bufs[i][0]
			r.vectors[i].SetLen(bufferSize)
			h := &r.headers[i].hdr
			h.Name, h.Iov = (*byte)(unsafe.Pointer(&r.names[i])), &r.vectors[i]
			h.SetIovlen(1)
			if r.at != nil {
				h.Control = &r.at[i][0]
			}
		}
	}
	for i := range r.n {
		h := &r.headers[i].hdr
		h.Namelen, h.Flags = unix.SizeofSockaddrInet6, 0
		if r.at != nil {
			h.SetControllen(sourceSize)
		}
	}
	in.n = 0
	err := s.raw.Read(r.run)
	if s.closed.Load() {
		return net.ErrClosed // os.File would return a different error
	}
	if err != nil {
		return err
	}
	if r.err != nil {
		return r.err
	}
	for i := range r.n {
		h := &r.headers[i]
		in.size[i], in.from[i] = int(h.n), addrOf(&r.names[i])
		if h.hdr.Flags&unix.MSG_TRUNC != 0 {
			in.size[i] = 0
		}
		if r.at != nil && kindOf(in.bufs[i][:in.size[i]]) == request {
			in.at[i] = destinationOf(r.at[i][:h.hdr.Controllen])
		}
	}
	in.n = r.n
	return nil
}

func (s *socket) readSome(fd uintptr) bool {
	r := &s.in
	flags := uintptr(unix.MSG_WAITFORONE)
	if r.within > 0 { // recvmmsg checks its own timeout only after a packet arrives
		timeout := unix.NsecToTimespec(int64(r.within))
		_, _ = unix.Ppoll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}, &timeout, nil)
	}
	if r.within != 0 {
		flags = unix.MSG_DONTWAIT
	}
	for {
		n, _, errno := unix.Syscall6(unix.SYS_RECVMMSG, fd, uintptr(unsafe.Pointer(&r.headers[0])), inboxSize, flags, 0, 0)
		switch errno {
		case 0:
			r.n, r.err = int(n), nil
			return true
		case unix.EAGAIN:
			r.n, r.err = 0, nil
			return true
		case unix.EINTR:
		default:
			r.n, r.err = 0, errno
			return true
		}
	}
}

// addrOf reads an address that the kernel has written.
func addrOf(raw *unix.RawSockaddrInet6) netip.AddrPort {
	port := binary.BigEndian.Uint16((*[2]byte)(unsafe.Pointer(&raw.Port))[:])
	if raw.Family == unix.AF_INET {
		v4 := (*unix.RawSockaddrInet4)(unsafe.Pointer(raw))
		return netip.AddrPortFrom(netip.AddrFrom4(v4.Addr), port)
	}
	return netip.AddrPortFrom(netip.AddrFrom16(raw.Addr).Unmap(), port)
}

// dropped returns the number of packets for which the receive buffer had no room, or 0 if it is not known.
func (s *socket) dropped() uint64 {
	var info [unix.SK_MEMINFO_VARS]uint32
	size := uint32(unsafe.Sizeof(info))
	_ = s.raw.Control(func(fd uintptr) {
		_, _, _ = unix.Syscall6(unix.SYS_GETSOCKOPT, fd, unix.SOL_SOCKET, unix.SO_MEMINFO,
			uintptr(unsafe.Pointer(&info)), uintptr(unsafe.Pointer(&size)), 0)
	})
	return uint64(info[unix.SK_MEMINFO_DROPS])
}

// sleep blocks the thread. Go's timers would wake a second thread, and have a resolution of a millisecond.
func (*socket) sleep(d time.Duration) {
	length := unix.NsecToTimespec(int64(d))
	_ = unix.Nanosleep(&length, nil) // a signal only ends it early
}
