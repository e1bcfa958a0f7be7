package plain

import (
	"net/netip"
	"time"
)

// rebindAfter is how long the client's address must be silent before its RTP is accepted from another one.
const rebindAfter = time.Second

// stayAfter is how long RTP must continue from the same source, after an SDP with a new address, to show that the
// client has not moved. That happens behind NAT, where the SDP's address is not the source.
const stayAfter = 3 * time.Second

// latch selects the one address with which RTP is exchanged. A client behind NAT does not send from the address in
// its SDP, so the first source is accepted. No other host may then take over the call.
type latch struct {
	declared netip.AddrPort // in the client's SDP
	source   netip.AddrPort // of the client's RTP; invalid until it arrives
	ssrc     uint32
	seen     time.Time
	moving   bool      // the SDP has a new address, so the next new source is accepted
	stayed   time.Time // arrival of the first packet from source while moving; may be zero
}

// declare sets the address from the client's SDP.
func (l *latch) declare(addr netip.AddrPort) {
	if addr != l.declared && !addr.Addr().IsUnspecified() {
		l.declared, l.moving, l.stayed = addr, l.source.IsValid() && l.source != addr, time.Time{}
	}
}

// admit reports whether a valid packet is from the client, and makes its source the destination.
func (l *latch) admit(from netip.AddrPort, ssrc uint32, now time.Time) bool {
	switch {
	case from != l.source:
		rebound := now.Sub(l.seen) > rebindAfter && (from.Addr() == l.source.Addr() || ssrc == l.ssrc)
		if l.source.IsValid() && from != l.declared && !l.moving && !rebound {
			return false
		}
		l.source, l.moving = from, false
	case l.moving && l.stayed.IsZero():
		l.stayed = now
	case l.moving && now.Sub(l.stayed) > stayAfter:
		l.moving = false
	}
	l.ssrc, l.seen = ssrc, now
	return true
}

// isOpen reports whether the source for the address in the current SDP is still unknown.
func (l *latch) isOpen() bool { return !l.source.IsValid() || l.moving }
