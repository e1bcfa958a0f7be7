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
	c := &Conn{UDPConn: socket}
	if local, ok := socket.LocalAddr().(*net.UDPAddr); ok && local.IP.IsUnspecified() {
		v6 := ipv6.NewPacketConn(socket).SetControlMessage(ipv6.FlagDst, true)
		v4 := ipv4.NewPacketConn(socket).SetControlMessage(ipv4.FlagDst, true)
		if v4 == nil || v6 == nil {
			c.control = make([]byte, 128) // for the messages of both families
		}
	}
	return c
}

// Receive reads a datagram. local is the source address for responses, and is invalid if there is no choice. Only one
// goroutine may call Receive.
func (c *Conn) Receive(b []byte) (n int, local netip.Addr, remote netip.AddrPort, err error) {
	n, size, _, remote, err := c.ReadMsgUDPAddrPort(b, c.control)
	if err != nil {
		return 0, local, remote, err
	}
	var v4 ipv4.ControlMessage
	var v6 ipv6.ControlMessage
	switch control := c.control[:size]; {
	case size == 0:
	case v4.Parse(control) == nil && v4.Dst != nil:
		local, _ = netip.AddrFromSlice(v4.Dst)
	case v6.Parse(control) == nil:
		local, _ = netip.AddrFromSlice(v6.Dst)
	}
	return n, local.Unmap(), netip.AddrPortFrom(remote.Addr().Unmap(), remote.Port()), nil
}

// Send writes a datagram from a local address. The system chooses the source if that address is invalid or unusable,
// such as the public address of a NAT.
func (c *Conn) Send(b []byte, local netip.Addr, remote netip.AddrPort) error {
	remote = netip.AddrPortFrom(remote.Addr().Unmap(), remote.Port())
	if c.control != nil && local.BitLen() == remote.Addr().BitLen() {
		if _, _, err := c.WriteMsgUDPAddrPort(b, marshalSource(local), remote); err == nil {
			return nil
		}
	}
	_, err := c.WriteToUDPAddrPort(b, remote)
	return err
}

func marshalSource(a netip.Addr) []byte {
	if a.Is4() {
		return (&ipv4.ControlMessage{Src: a.AsSlice()}).Marshal()
	}
	return (&ipv6.ControlMessage{Src: a.AsSlice()}).Marshal()
}
