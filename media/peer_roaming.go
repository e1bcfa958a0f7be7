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

// nominatedAfter replaces movedAfter if only the port has changed, as after a router restart, and the client
// nominates the new pair.
const nominatedAfter = 1100 * time.Millisecond

// setSelectedPair records the candidate pair that ICE has selected.
func (r *roaming) setSelectedPair(local, remote ice.Candidate, now int64) {
	if at, ok := secure.AddrOf(remote); ok && local.NetworkType().IsUDP() {
		from, _ := secure.AddrOf(local)
		r.chosen.Store(&udpPath{at: at, local: from.Addr(), since: now})
		return
	}
	r.chosen.Store(nil)
}

// setLocalUfrag records the ufrag of a local SDP and reports whether it changed. After a restart, roaming waits
// for ICE to select a pair: switching without a nomination would leave the client checking until it gives up.
func (r *roaming) setLocalUfrag(ufrag string) bool {
	if ufrag == r.ufrag {
		return false
	}
	r.ufrag = ufrag
	r.chosen.Store(nil)
	return true
}

// shouldSwitchPair reports whether ICE should switch to the pair on which an authenticated request arrived.
func (p *peer) shouldSwitchPair(request *stun.Message, _, remote ice.Candidate, _ *ice.CandidatePair) bool {
	r, was := &p.roaming, p.roaming.chosen.Load()
	at, ok := secure.AddrOf(remote)
	if was == nil || !ok || at == was.at || !remote.NetworkType().IsUDP() {
		return false
	}
	after := movedAfter
	if request.Contains(stun.AttrUseCandidate) && at.Addr() == was.at.Addr() {
		after = nominatedAfter
	}
	if p.silence(*was) < after {
		return false
	}
	p.log.Info("client address changed", "from", was.at.String())
	r.chosen.Store(&udpPath{at: at, since: p.engine.now()}) // Pion reports the change later, possibly after the next request
	return true
}

// silence returns the time since the last packet from the client's previous address.
func (p *peer) silence(was udpPath) time.Duration {
	return time.Duration(p.engine.now() - max(p.engine.port.Heard(p.flow.link, was.at), was.since))
}

// releaseCandidates frees the resources of unused candidates a second after UDP was selected. Only the ticker calls it.
func (p *peer) releaseCandidates(now int64) {
	r := &p.roaming
	path := r.chosen.Load()
	if path == nil || path == r.released || now-path.since <= int64(time.Second) {
		return
	}
	r.released = path
	p.engine.port.StopSpareReaders(p.flow.link, path.local, path.at)
	if !p.engine.cfg.ICELite { // a full agent does not leave UDP for TCP without a restart
		p.flow.link.CloseUnusedTCP(path.since)
	}
}
