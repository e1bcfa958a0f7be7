// Package udpsource selects the source address of datagrams on a socket that listens on all interfaces. On a host with
// several addresses the system chooses by route, and NATs, firewalls and connected sockets drop a response that comes
// from another address than the one they sent to.
package udpsource

import (
	"net"
	"net/netip"

	"golang.org/x/net/ipv4"
	"golang.org/x/net/ipv6"
)

// Conn is a UDP socket that reports destination addresses and selects source addresses.
type Conn struct {
	*net.UDPConn
	control []byte // nil: the socket has one address, or the system cannot report destinations
}

// New wraps a socket.
func New(socket *net.UDPConn) *Conn {
	return &Conn{UDPConn: socket, control: ReportDestinations(socket)}
}

// Receive reads a datagram. local is the source address for responses, and is invalid if there is no choice. Only one
// goroutine may call Receive.
func (c *Conn) Receive(b []byte) (n int, local netip.Addr, remote netip.AddrPort, err error) {
	n, size, _, remote, err := c.ReadMsgUDPAddrPort(b, c.control)
	if err != nil {
		return 0, local, remote, err
	}
	if size > 0 {
		local = ParseDestination(c.control[:size])
	}
	return n, local, netip.AddrPortFrom(remote.Addr().Unmap(), remote.Port()), nil
}

// Send writes a datagram from a local address. The system chooses the source if that address is invalid or unusable,
// such as the public address of a NAT.
func (c *Conn) Send(b []byte, local netip.Addr, remote netip.AddrPort) error {
	remote = netip.AddrPortFrom(remote.Addr().Unmap(), remote.Port())
	if c.control != nil && local.BitLen() == remote.Addr().BitLen() {
		if _, _, err := c.WriteMsgUDPAddrPort(b, SourceMessage(local), remote); err == nil {
			return nil
		}
	}
	_, err := c.WriteToUDPAddrPort(b, remote)
	return err
}

// ReportDestinations makes a socket that listens on all addresses report each packet's destination. It returns a
// buffer for the control messages, or nil if there will be none.
func ReportDestinations(c *net.UDPConn) []byte {
	if local, _ := c.LocalAddr().(*net.UDPAddr); !local.IP.IsUnspecified() {
		return nil
	}
	v6 := ipv6.NewPacketConn(c).SetControlMessage(ipv6.FlagDst, true)
	v4 := ipv4.NewPacketConn(c).SetControlMessage(ipv4.FlagDst, true)
	if v4 != nil && v6 != nil {
		return nil
	}
	return make([]byte, 128) // for the messages of both families
}

// ParseDestination returns the destination address in control messages, or the zero Addr.
func ParseDestination(control []byte) (at netip.Addr) {
	var v4 ipv4.ControlMessage
	var v6 ipv6.ControlMessage
	if v4.Parse(control) == nil && v4.Dst != nil {
		at, _ = netip.AddrFromSlice(v4.Dst)
	} else if v6.Parse(control) == nil {
		at, _ = netip.AddrFromSlice(v6.Dst)
	}
	return at.Unmap()
}

// SourceMessage returns the control message that selects a source address.
func SourceMessage(from netip.Addr) []byte {
	if from.Is4() {
		return (&ipv4.ControlMessage{Src: from.AsSlice()}).Marshal()
	}
	return (&ipv6.ControlMessage{Src: from.AsSlice()}).Marshal()
}
