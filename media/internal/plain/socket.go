package plain

import (
	"bytes"
	"cmp"
	"errors"
	"net"
	"net/netip"
	"sync/atomic"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/udpsource"
	"dragoman/media/port"
)

// socket is one UDP port of a call. On a host with several addresses, it sends from the one at which the client's
// packets arrive, and until then from the one in the local SDP.
type socket struct {
	udp     *net.UDPConn
	sender  port.Sender
	control []byte                 // buffer for control messages; nil if the socket has one address
	source  atomic.Pointer[[]byte] // control message for sending; nil: the kernel chooses the address
}

func openSocket(o bridge.PlainOptions, number int) (*socket, error) {
	addr, network := cmp.Or(o.Listen, o.Address), "udp4"
	if o.Address.Is6() {
		network = "udp6"
	}
	if addr.IsUnspecified() {
		addr = netip.Addr{} // the wildcard of the network
	}
	udp, err := net.ListenUDP(network, &net.UDPAddr{IP: addr.AsSlice(), Port: number})
	if err != nil {
		return nil, err
	}
	s := &socket{udp: udp, control: udpsource.ReportDestinations(udp)}
	if s.sender, err = port.NewSender(udp); err != nil {
		return nil, errors.Join(err, udp.Close())
	}
	if s.control != nil && isLocal(o.Address) {
		s.source.Store(new(udpsource.SourceMessage(o.Address)))
	}
	return s, nil
}

// isLocal reports whether the host has an address. Behind NAT, it lacks the one in the SDP.
func isLocal(a netip.Addr) bool {
	probe, err := net.ListenUDP("udp", &net.UDPAddr{IP: a.AsSlice()})
	return err == nil && probe.Close() == nil
}

func (s *socket) port() int {
	at, _ := s.udp.LocalAddr().(*net.UDPAddr)
	return at.Port
}

func (s *socket) send(b []byte, to netip.AddrPort) error {
	if source := s.source.Load(); source != nil {
		return s.sender.Send(b, *source, to)
	}
	return s.sender.Send(b, nil, to)
}

// read passes packets to receive until the socket is closed. receive reports whether a packet is the client's.
func (s *socket) read(receive func(b []byte, from netip.AddrPort, now time.Time) bool) {
	buf := make([]byte, maxPacket)
	var parsed []byte // the control messages that source is based on
	for {
		n, m, _, from, err := s.udp.ReadMsgUDPAddrPort(buf, s.control)
		if errors.Is(err, net.ErrClosed) {
			return
		}
		// Other errors concern one packet: ICMP messages, and truncation on Windows.
		accepted := err == nil && receive(buf[:n], netip.AddrPortFrom(from.Addr().Unmap().WithZone(""), from.Port()), time.Now())
		if accepted && !bytes.Equal(parsed, s.control[:m]) {
			parsed = append(parsed[:0], s.control[:m]...)
			s.source.Store(new(udpsource.SourceMessage(udpsource.ParseDestination(parsed))))
		}
	}
}
