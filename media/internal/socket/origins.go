package socket

import (
	"encoding/binary"
	"net"
	"net/netip"
	"sync"

	"golang.org/x/net/ipv4"
	"golang.org/x/net/ipv6"
)

// origins selects the source address of outgoing packets when the portable engine listens on all interfaces. It
// must be the address that the client sent to, because the client accepts no other (RFC 8445, 7.2.5.2.1).
type origins struct {
	mu sync.RWMutex
	of map[netip.AddrPort]*origin
}

// origin holds the control messages that set the source address for one client.
type origin struct {
	asked  []byte // destination of the last request; used for STUN responses
	chosen []byte // destination of the first or the nominating request; used for all other packets
}

// maxOrigins is the number of clients stored, more than a node can serve.
const maxOrigins = 1 << 15

// enablePacketInfo makes a socket report each packet's destination address. It returns false if that is
// unsupported.
func enablePacketInfo(conn *net.UDPConn) bool {
	v6 := ipv6.NewPacketConn(conn).SetControlMessage(ipv6.FlagDst, true)
	v4 := ipv4.NewPacketConn(conn).SetControlMessage(ipv4.FlagDst, true)
	return v4 == nil || v6 == nil
}

// originSize is the buffer size for received control messages, in bytes.
const originSize = 128

// record stores the destination address of a binding request. control is the packet's control message.
func (o *origins) record(b []byte, from netip.AddrPort, control []byte) {
	const bindingRequest, useCandidate = 0x0001, 0x0025
	if len(b) < 20 || binary.BigEndian.Uint16(b) != bindingRequest {
		return
	}
	message := replyControl(control)
	if message == nil {
		return
	}
	chosen := false
	for at := b[20:]; len(at) >= 4; {
		chosen = chosen || binary.BigEndian.Uint16(at) == useCandidate
		at = at[min(len(at), 4+(int(binary.BigEndian.Uint16(at[2:]))+3)&^3):]
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	next := &origin{asked: message, chosen: message}
	was := o.of[from]
	if was != nil && !chosen {
		next.chosen = was.chosen
	}
	if was == nil && len(o.of) >= maxOrigins {
		for other := range o.of { // evict any entry; an active client sends another request within seconds
			delete(o.of, other)
			break
		}
	}
	o.of[from] = next
}

// replyControl converts a received control message to one that replies from the same address.
func replyControl(control []byte) []byte {
	var four ipv4.ControlMessage
	if four.Parse(control) == nil && four.Dst != nil {
		return (&ipv4.ControlMessage{Src: four.Dst}).Marshal()
	}
	var six ipv6.ControlMessage
	if six.Parse(control) != nil || six.Dst == nil {
		return nil
	}
	if ip := six.Dst.To4(); ip != nil {
		return (&ipv4.ControlMessage{Src: ip}).Marshal()
	}
	return (&ipv6.ControlMessage{Src: six.Dst}).Marshal()
}

// controlFor returns the control message for an outgoing packet, or nil to let the system choose the source.
func (o *origins) controlFor(b []byte, to netip.AddrPort) []byte {
	const answers = 1 // first byte of a STUN response (RFC 8489, 5)
	o.mu.RLock()
	defer o.mu.RUnlock()
	known := o.of[to]
	switch {
	case known == nil:
		return nil
	case len(b) > 0 && b[0] == answers:
		return known.asked
	}
	return known.chosen
}
