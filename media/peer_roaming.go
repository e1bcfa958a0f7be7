package media

import (
	"time"

	"github.com/pion/ice/v4"
	"github.com/pion/stun/v4"

	"dragoman/media/internal/secure"
)

// movedAfter is how long the old path must be silent before a request from a new address
// replaces it. Clients check consent every 2 to 3 s, and arrival times are exact to a
// second.
const movedAfter = 3500 * time.Millisecond

// nominatedAfter is the same where only the port is new, as after a restart of a router, and the
// client says that it uses that path.
const nominatedAfter = 1100 * time.Millisecond

// chose takes what ICE has chosen.
func (m *roaming) chose(local, remote ice.Candidate, now int64) {
	if at, ok := secure.AddrOf(remote); ok && local.NetworkType().IsUDP() {
		m.chosen.Store(&udpPath{at, now})
		return
	}
	m.chosen.Store(nil)
}

// described takes the ICE name of a description of ours, and reports whether it is new. After a
// restart it is ICE that chooses: a path that is taken without a nomination leaves the client
// checking until it gives up.
func (m *roaming) described(ufrag string) bool {
	if ufrag == m.ufrag {
		return false
	}
	m.ufrag = ufrag
	m.chosen.Store(nil)
	return true
}

// moved reports whether ICE is to go over to the path that an authentic request has come by.
func (p *peer) moved(request *stun.Message, _, remote ice.Candidate, _ *ice.CandidatePair) bool {
	m, was := &p.roaming, p.roaming.chosen.Load()
	at, ok := secure.AddrOf(remote)
	if was == nil || !ok || !remote.NetworkType().IsUDP() {
		return false
	}
	if at == was.at {
		m.remote = remote
		return false
	}
	after := movedAfter
	if request.Contains(stun.AttrUseCandidate) && at.Addr() == was.at.Addr() {
		after = nominatedAfter
	}
	if p.silence(*was) < after {
		return false
	}
	p.log.Info("the client has moved", "from", was.at.String())
	m.remote = remote
	m.chosen.Store(&udpPath{at, p.e.now()}) // Pion says so later, and the next request may be here before
	return true
}

// silence returns for how long nothing has come from where the client was.
func (p *peer) silence(was udpPath) time.Duration {
	var last time.Duration
	switch m := &p.roaming; {
	case p.e.port != nil:
		last = time.Duration(p.e.port.Heard(p.flow.link, was.at))
	case m.remote != nil:
		last = m.remote.LastReceived().Sub(p.e.begin)
	default:
		return 0
	}
	return time.Duration(p.e.now()) - max(last, time.Duration(was.since))
}
