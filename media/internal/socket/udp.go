package socket

import (
	"errors"
	"net"
	"net/netip"
	"sync/atomic"

	"github.com/pion/ice/v4"
	"github.com/pion/logging"

	"dragoman/media/port"
)

const (
	// smallPacket is the size, in bytes, below which a write waits for buffer space.
	smallPacket = 400
	// BufferSize is the requested socket buffer size, in bytes.
	BufferSize = 4 << 20
)

// ErrFull means that a packet was dropped because the write would have blocked.
var ErrFull = errors.New("socket send buffer is full")

// UDP is the UDP socket that all connections share. It implements
// ice.AddrPortReaderWriter.
type UDP struct {
	*net.UDPConn
	Reach   *port.Reach
	origins *origins // nil: the socket has one address
	sender  sender
	full    atomic.Uint64 // packets dropped at a full send buffer
}

// ListenUDP opens the socket. Here is as in port.Config.
func ListenUDP(addr string, here bool) (*UDP, error) {
	conn, reach, err := port.Listen(addr, here, func(network, addr string) (*net.UDPConn, *net.UDPAddr, error) {
		at, err := net.ResolveUDPAddr(network, addr)
		if err != nil {
			return nil, nil, err
		}
		conn, err := net.ListenUDP(network, at)
		if err != nil {
			return nil, nil, err
		}
		bound, _ := conn.LocalAddr().(*net.UDPAddr)
		return conn, bound, nil
	})
	if err != nil {
		return nil, err
	}
	setBuffers(conn, BufferSize)
	s := &UDP{UDPConn: conn, Reach: reach}
	if (reach.Here || reach.At.Addr().IsUnspecified()) && enablePacketInfo(conn) {
		s.origins = &origins{of: map[netip.AddrPort]*origin{}}
	}
	if s.sender, err = newSender(conn); err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	return s, nil
}

// ReadFromAddrPort implements ice.AddrPortReaderWriter.
func (s *UDP) ReadFromAddrPort(b []byte) (int, netip.AddrPort, error) {
	if s.origins == nil {
		return s.ReadFromUDPAddrPort(b)
	}
	var control [originSize]byte
	for {
		n, m, _, from, err := s.ReadMsgUDPAddrPort(b, control[:])
		if err != nil {
			return n, from, err
		}
		plain := netip.AddrPortFrom(from.Addr().Unmap(), from.Port())
		if s.Reach.Admits(plain.Addr()) {
			s.origins.record(b[:n], plain, control[:m])
			return n, from, nil
		}
	}
}

// WriteToAddrPort implements ice.AddrPortReaderWriter.
func (s *UDP) WriteToAddrPort(b []byte, to netip.AddrPort) (int, error) {
	var control []byte
	if s.origins != nil {
		plain := netip.AddrPortFrom(to.Addr().Unmap(), to.Port())
		if !s.Reach.Admits(plain.Addr()) {
			return 0, errElsewhere
		}
		control = s.origins.controlFor(b, plain)
	}
	if len(b) < smallPacket {
		n, _, err := s.WriteMsgUDPAddrPort(b, control, to)
		return n, err
	}
	n, err := s.sender.send(b, control, to)
	if errors.Is(err, ErrFull) {
		s.full.Add(1)
	}
	return n, err
}

var errElsewhere = errors.New("cannot send to another host: media listens on a loopback address")

// WriteTo implements net.PacketConn.
func (s *UDP) WriteTo(b []byte, to net.Addr) (int, error) {
	if a, ok := to.(*net.UDPAddr); ok {
		return s.WriteToAddrPort(b, a.AddrPort())
	}
	return s.UDPConn.WriteTo(b, to)
}

// udpMux is Pion's UDP mux with the listen addresses taken from Reach.
type udpMux struct {
	*ice.UDPMuxDefault
	reach *port.Reach
}

// GetListenAddresses implements ice.UDPMux.
func (m udpMux) GetListenAddresses() []net.Addr { return m.reach.Addrs() }

// Mux starts Pion's demultiplexer on the socket. Closing it closes the socket.
func (s *UDP) Mux(log logging.LeveledLogger) ice.UDPMux {
	return udpMux{ice.NewUDPMuxDefault(ice.UDPMuxParams{UDPConn: s, Logger: log}), s.Reach}
}

// Dropped counts the writes that ended in ErrFull.
func (s *UDP) Dropped() uint64 { return s.full.Load() }
