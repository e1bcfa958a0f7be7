//go:build unix

package port

import (
	"errors"
	"net"
	"net/netip"
	"sync"
	"syscall"

	"golang.org/x/sys/unix"
)

// Sender writes to a UDP socket without waiting for buffer space.
type Sender struct {
	raw  syscall.RawConn
	ops  *sync.Pool // of *sendOp
	ipv6 bool
}

// sendOp is one send. It is kept in a pool with its closure, so that nothing is
// allocated.
type sendOp struct {
	b       []byte
	control []byte // control message; nil: none
	to4     unix.SockaddrInet4
	to6     unix.SockaddrInet6
	to      unix.Sockaddr
	err     error
	run     func(fd uintptr) bool
}

// NewSender returns a Sender for a socket.
func NewSender(conn *net.UDPConn) (Sender, error) {
	raw, err := conn.SyscallConn()
	if err != nil {
		return Sender{}, err
	}
	local, _ := conn.LocalAddr().(*net.UDPAddr)
	return Sender{raw: raw, ipv6: local != nil && local.IP.To4() == nil, ops: &sync.Pool{New: func() any {
		op := &sendOp{}
		op.run = func(fd uintptr) bool {
			_, op.err = unix.SendmsgN(int(fd), op.b, op.control, op.to, unix.MSG_DONTWAIT)
			return true
		}
		return op
	}}}, nil
}

// Send sends a packet with an optional control message. It returns ErrFull if it would have to wait.
func (s *Sender) Send(b, control []byte, to netip.AddrPort) error {
	if !s.ipv6 && !to.Addr().Unmap().Is4() {
		return unix.EAFNOSUPPORT
	}
	op := s.ops.Get().(*sendOp)
	defer s.ops.Put(op)
	op.b, op.control = b, control
	if s.ipv6 {
		op.to6.Port, op.to6.Addr = int(to.Port()), to.Addr().As16()
		op.to = &op.to6
	} else {
		op.to4.Port, op.to4.Addr = int(to.Port()), to.Addr().Unmap().As4()
		op.to = &op.to4
	}
	err := s.raw.Write(op.run)
	op.b, op.control = nil, nil
	if err == nil {
		err = op.err
	}
	if errors.Is(err, unix.EAGAIN) || errors.Is(err, unix.ENOBUFS) {
		return ErrFull
	}
	return err
}
