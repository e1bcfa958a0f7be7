package port

import (
	"net"
	"net/netip"
	"unsafe"

	"golang.org/x/sys/unix"
)

// A socket that listens on all interfaces uses control messages to learn each packet's destination address and to
// set the source address (ip(7), IP_PKTINFO; ipv6(7), IPV6_PKTINFO). Dual-stack sockets use the IPv6 form for both
// families.

// sourceSize is the space of a control message with an address.
const sourceSize = 40

// enablePacketInfo makes the kernel report each packet's destination address.
func enablePacketInfo(c *net.UDPConn, v6 bool) error {
	return withFD(c, func(fd uintptr) error {
		if v6 {
			return unix.SetsockoptInt(int(fd), unix.IPPROTO_IPV6, unix.IPV6_RECVPKTINFO, 1)
		}
		return unix.SetsockoptInt(int(fd), unix.IPPROTO_IP, unix.IP_PKTINFO, 1)
	})
}

// putSource writes the control message that says from which address to send, and returns
// its length.
func putSource(c []byte, v6 bool, from netip.Addr) int {
	head := (*unix.Cmsghdr)(unsafe.Pointer(&c[0]))
	data := unsafe.Pointer(&c[unix.CmsgLen(0)])
	if v6 {
		head.Level, head.Type = unix.IPPROTO_IPV6, unix.IPV6_PKTINFO
		head.SetLen(unix.CmsgLen(unix.SizeofInet6Pktinfo))
		*(*unix.Inet6Pktinfo)(data) = unix.Inet6Pktinfo{Addr: from.As16()}
		return unix.CmsgSpace(unix.SizeofInet6Pktinfo)
	}
	head.Level, head.Type = unix.IPPROTO_IP, unix.IP_PKTINFO
	head.SetLen(unix.CmsgLen(unix.SizeofInet4Pktinfo))
	*(*unix.Inet4Pktinfo)(data) = unix.Inet4Pktinfo{Spec_dst: from.As4()}
	return unix.CmsgSpace(unix.SizeofInet4Pktinfo)
}

// destinationOf returns the destination address in a control message, or the zero Addr.
func destinationOf(c []byte) netip.Addr {
	if len(c) < unix.CmsgLen(unix.SizeofInet4Pktinfo) {
		return netip.Addr{}
	}
	head := (*unix.Cmsghdr)(unsafe.Pointer(&c[0]))
	data := unsafe.Pointer(&c[unix.CmsgLen(0)])
	switch {
	case head.Level == unix.IPPROTO_IP && head.Type == unix.IP_PKTINFO:
		return netip.AddrFrom4((*unix.Inet4Pktinfo)(data).Addr)
	case head.Level == unix.IPPROTO_IPV6 && head.Type == unix.IPV6_PKTINFO && len(c) >= unix.CmsgLen(unix.SizeofInet6Pktinfo):
		return netip.AddrFrom16((*unix.Inet6Pktinfo)(data).Addr).Unmap()
	}
	return netip.Addr{}
}
