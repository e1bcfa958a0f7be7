package socket

import (
	"encoding/binary"
	"net"
	"net/netip"
	"sync"

	"golang.org/x/net/ipv4"
	"golang.org/x/net/ipv6"
)

// origins says from which address of this machine the portable engine's packets leave, where
// its socket listens on all: from the one that the client has asked, because it takes nothing
// else (RFC 8445, 7.2.5.2.1).
type origins struct {
	mu sync.RWMutex
	of map[netip.AddrPort]*origin
}

// origin is what a client has asked, as control messages that say to send from there.
type origin struct {
	asked  []byte // last; answers leave from there
	chosen []byte // first, or when it chose a path; everything else does
}

// maxOrigins is how many clients are remembered: more than a node has.
const maxOrigins = 1 << 15

// enablePacketInfo makes a socket say to which address a packet came; false: the system cannot.
func enablePacketInfo(conn *net.UDPConn) bool {
	v6 := ipv6.NewPacketConn(conn).SetControlMessage(ipv6.FlagDst, true)
	v4 := ipv4.NewPacketConn(conn).SetControlMessage(ipv4.FlagDst, true)
	return v4 == nil || v6 == nil
}

// originSize is room for what a socket says, in bytes.
const originSize = 128

// record notes where a request has come in. Control is what the socket has said of it.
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
		for other := range o.of { // any: who is still there asks again in seconds
			delete(o.of, other)
			break
		}
	}
	o.of[from] = next
}

// replyControl makes of what a socket says of a packet what it is told of the answer.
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

// controlFor returns what a socket is told of a packet; nil: the system chooses the address.
func (o *origins) controlFor(b []byte, to netip.AddrPort) []byte {
	const answers = 1 // of STUN (RFC 8489, 5), in the first byte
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
