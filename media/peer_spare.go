package media

import "dragoman/bridge"

// claimRole is the use of the tracks of a receive claim.
type claimRole uint8

const (
	roleSource  claimRole = iota // they feed the publication
	roleStandby                  // the video is the publication's spare source
	roleReserve                  // they are discarded
)

// ReceiveSpare implements bridge.Peer.
func (p *peer) ReceiveSpare(id bridge.PublicationID, standby bool) error {
	if standby {
		return p.claimIncoming(id, bridge.Camera, roleStandby, nil)
	}
	return p.claimIncoming(id, bridge.Camera, roleReserve, nil)
}

// setRole changes the claim's role. The gate does not reach a reserve, whose cached key frame may thus be from a mute.
func (r *receiveClaim) setRole(role claimRole) {
	for _, n := range r.needs {
		if r.role == roleReserve && n.fed {
			n.line.in.source.Forget()
		}
	}
	r.role = role
}

// bind connects a receiver to the claim's publication. A source that becomes a spare emits no PeerTrack, because the
// track continues on another peer.
func (r *receiveClaim) bind(in *receiver, now int64) {
	defer in.flow.requestReport()
	if r.role == roleSource {
		in.attach(r.pub, now)
		return
	}
	in.stopMeter()
	in.announced.Store(false)
	track := r.pub.tracks[trackOf(in.kind)]
	track.RemoveSource(in.source, now)
	if r.role == roleStandby && in.kind == video {
		in.spareBitrate.Store(min(minStandbyBitrate, in.flow.maxBitrate.Load()) + audioBitrate)
		track.SetSpare(in.source)
	}
}

// declineUnclaimed applies bridge.PeerOptions.ClaimedOnly to the lines of a remote offer. The lock is held.
func (p *peer) declineUnclaimed() {
	if !p.cfg.ClaimedOnly || len(p.receives) > 0 {
		return
	}
	for _, l := range p.lines {
		l.clientSends = false
	}
}
