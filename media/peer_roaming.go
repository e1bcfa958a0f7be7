package media

import (
	"net/netip"
	"time"

	"github.com/pion/ice/v4"
	"github.com/pion/stun/v4"
	"github.com/pion/webrtc/v4"
)

// movedAfter is how long the old path must be silent before a request from a new address
// replaces it. Clients check consent every 2 to 3 s, and arrival times are exact to a
// second.
const movedAfter = 3500 * time.Millisecond

// nominatedAfter is the same where only the port is new, as after a restart of a router, and the
// client says that it uses that path.
const nominatedAfter = 1100 * time.Millisecond

// chose takes what ICE has chosen.
func (m *roaming) chose(pair *webrtc.ICECandidatePair) {
	if ip, err := netip.ParseAddr(pair.Remote.Address); err == nil && pair.Local.Protocol == webrtc.ICEProtocolUDP {
		at := netip.AddrPortFrom(ip.Unmap(), pair.Remote.Port)
		m.chosen.Store(&at)
		return
	}
	m.chosen.Store(nil)
}

// moved reports whether ICE is to go over to the path that an authentic request has come by.
func (p *peer) moved(request *stun.Message, _, remote ice.Candidate, _ *ice.CandidatePair) bool {
	m, was := &p.roaming, p.roaming.chosen.Load()
	ip, err := netip.ParseAddr(remote.Address())
	if was == nil || err != nil || !remote.NetworkType().IsUDP() {
		return false
	}
	if at := netip.AddrPortFrom(ip.Unmap(), uint16(remote.Port())); at == *was { //nolint:gosec // a port
		m.remote = remote
		return false
	}
	after := movedAfter
	if request.Contains(stun.AttrUseCandidate) && ip.Unmap() == was.Addr() {
		after = nominatedAfter
	}
	if p.silence(*was) < after {
		return false
	}
	p.log.Info("the client has moved", "from", was.String())
	return true
}

// silence returns for how long nothing has come from where the client was.
func (p *peer) silence(at netip.AddrPort) time.Duration {
	var last time.Duration
	switch m := &p.roaming; {
	case p.flow.link != nil:
		last = time.Duration(p.e.port.Heard(p.flow.link, at))
	case m.remote != nil:
		last = m.remote.LastReceived().Sub(p.e.begin)
	default:
		return 0
	}
	return time.Duration(p.e.now()) - last
}
