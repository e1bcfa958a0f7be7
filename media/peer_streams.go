package media

import (
	"cmp"
	"slices"
	"strings"

	"github.com/pion/webrtc/v4"

	"dragoman/bridge"
)

// maxClaims is the maximum number of publications on a peer, in addition to bridge.PeerOptions.MaxTracks.
const maxClaims = 128

// Receive implements bridge.Peer.
func (p *peer) Receive(id bridge.PublicationID, src bridge.Source, mids ...string) error {
	return p.claimIncoming(id, src, roleSource, mids)
}

// claimIncoming creates or changes the receive claim of a publication.
func (p *peer) claimIncoming(id bridge.PublicationID, src bridge.Source, role claimRole, mids []string) error {
	return p.runSerialized(func() error {
		if id.IsZero() {
			return bridge.Errorf(bridge.BadRequest, "cannot receive: the publication ID is empty")
		}
		p.mu.Lock()
		defer p.mu.Unlock()
		if i := slices.IndexFunc(p.receives, func(r *receiveClaim) bool { return r.id == id }); i >= 0 {
			if len(mids) == 0 {
				p.receives[i].setRole(role)
				for _, n := range p.receives[i].needs {
					n.fed = false // reattach, in case another peer has taken over
				}
				p.bindReceives()
				return nil
			}
			p.dropReceive(p.receives[i], p.engine.now())
		}
		if err := p.checkLimit(); err != nil {
			return err
		}
		pub, err := p.engine.pubs.acquire(id, p.cfg.Owner)
		if err != nil {
			return err
		}
		if src == bridge.Camera && !id.Encrypted() { // the silence that replaces a quiet voice would not decrypt
			p.engine.pubs.setMicrophone(pub, p.cfg.Room)
		}
		r := &receiveClaim{id: id, src: src, role: role, pub: pub, needs: lineRequests(mids)}
		pub.tracks[bridge.Video].SetScreen(src == bridge.Screen)
		p.receives = append(p.receives, r)
		p.bindReceives()
		// If the client makes the offers, it decides when to renegotiate.
		if p.agreed && p.weOffered && slices.ContainsFunc(r.needs, unmet) {
			p.events.enqueue(bridge.PeerNegotiate{Peer: p.cfg.ID})
		}
		return nil
	}, p.events.flush)
}

// ChangeRoom implements bridge.Peer.
func (p *peer) ChangeRoom(room bridge.RoomID) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.cfg.Room = room
	p.updateMixer()
	for _, r := range p.receives {
		if r.src == bridge.Camera {
			p.engine.pubs.setMicrophone(r.pub, room)
		}
	}
}

// lineRequests converts the mids passed to Receive.
func lineRequests(mids []string) (all []*lineRequest) {
	if len(mids) == 0 {
		mids = []string{"audio", "video"}
	}
	for _, mid := range mids {
		switch mid {
		case "audio":
			all = append(all, &lineRequest{kind: audio})
		case "video":
			all = append(all, &lineRequest{kind: video})
		default:
			all = append(all, &lineRequest{mid: mid})
		}
	}
	return all
}

func unmet(n *lineRequest) bool { return n.line == nil }

// checkLimit returns TooMany if the peer has no room for another claim. The lock is held.
func (p *peer) checkLimit() error {
	limit := maxClaims + p.cfg.MaxTracks
	if p.cfg.Mix || p.cfg.SwitchVideo {
		limit += maxMixed
	}
	if len(p.receives)+len(p.sends) >= limit {
		return bridge.Errorf(bridge.TooMany, "too many streams on one peer")
	}
	return nil
}

// bindReceives assigns the lines on which the client sends to the receive claims. The lock is held.
func (p *peer) bindReceives() {
	now := p.engine.now()
	for _, r := range p.receives {
		for _, n := range r.needs {
			if n.line == nil {
				n.line = p.unclaimed(n, func(l *line) bool { return l.incoming })
			}
			if n.line != nil && n.line.receive == nil {
				n.line.receive = r
			}
			if n.line != nil && n.line.incoming && !n.fed {
				n.fed = true // attach only once, because another peer may take over
				r.bind(n.line.in, now)
			}
		}
	}
}

// unclaimed returns a free line that satisfies n, or nil. The lock is held.
func (p *peer) unclaimed(n *lineRequest, fits func(*line) bool) *line {
	for _, l := range p.lines {
		if n.accepts(l) && l.receive == nil && fits(l) {
			return l
		}
	}
	return nil
}

// accepts reports whether a line has the requested mid or kind. Legacy SDP uses "audio" and "video" as mids; such a
// line is also the first of its kind.
func (n *lineRequest) accepts(l *line) bool {
	return n.mid != "" && l.mid == n.mid || n.mid == "" && l.kind == n.kind
}

// Send implements bridge.Peer.
func (p *peer) Send(id bridge.PublicationID, o bridge.SendOptions) error {
	for _, id := range []string{o.Stream, o.Streams[bridge.Audio], o.Streams[bridge.Video], o.TrackIDs[bridge.Audio], o.TrackIDs[bridge.Video]} {
		if !validStreamID(id) {
			return bridge.Errorf(bridge.BadRequest, "invalid stream ID %q", id)
		}
	}
	return p.runSerialized(func() error {
		p.mu.Lock()
		defer p.mu.Unlock()
		if i := slices.IndexFunc(p.sends, func(s *sendClaim) bool { return s.id == id }); i >= 0 {
			return p.setSendOptions(p.sends[i], o)
		}
		if err := p.checkLimit(); err != nil {
			return err
		}
		s := &sendClaim{id: id}
		if !id.IsZero() {
			pub, err := p.engine.pubs.acquire(id, bridge.ParticipantID{})
			if err != nil {
				return err
			}
			s.pub = pub
		}
		p.sends = append(p.sends, s)
		return p.setSendOptions(s, o)
	}, p.events.flush)
}

// setSendOptions adds or removes a publication's outgoing tracks to match o. The lock is held.
func (p *peer) setSendOptions(s *sendClaim, o bridge.SendOptions) error {
	backups := s.o.Backups
	s.o = o
	for _, t := range []struct {
		kind webrtc.RTPCodecType
		no   bool
	}{{audio, o.NoAudio}, {video, o.NoVideo}} {
		i := slices.IndexFunc(s.needs, func(n *lineRequest) bool { return n.kind == t.kind })
		switch {
		case p.sharesLine(trackOf(t.kind)):
			s.o.Streams[trackOf(t.kind)] = ""
		case i < 0 && !t.no:
			s.needs = append(s.needs, &lineRequest{kind: t.kind})
		case i >= 0 && t.no:
			s.free(s.needs[i])
			s.needs = slices.Delete(s.needs, i, i+1)
		}
		if track := trackOf(t.kind); t.no || backups[track] != o.Backups[track] {
			p.resetBackup(s, track)
		}
	}
	p.countAudio()
	p.findLines(s)
	return p.updateSharedLines(s, false)
}

// findLines puts a publication's unassigned tracks on idle lines, or requests a negotiation. The lock is held.
func (p *peer) findLines(s *sendClaim) {
	if !p.agreed || !slices.ContainsFunc(s.needs, unmet) {
		return
	}
	p.reuseIdleLines(s)
	if slices.ContainsFunc(s.needs, p.needsLine) {
		p.events.enqueue(bridge.PeerNegotiate{Peer: p.cfg.ID})
	}
}

// validStreamID reports whether a text is a MediaStream id (RFC 8830, 2).
func validStreamID(s string) bool {
	const most = 64
	return len(s) <= most && !strings.ContainsFunc(s, func(r rune) bool {
		return r <= ' ' || r > '~' || r == '%' || strings.ContainsRune(`"(),/:;<=>?@[\]`, r)
	})
}

// reuseIdleLines puts a publication on negotiated lines that are idle. The lock is held.
func (p *peer) reuseIdleLines(s *sendClaim) {
	for _, n := range s.needs {
		for _, l := range p.lines {
			if n.line == nil && l.kind == n.kind && l.outgoing && l.out != nil && l.canTake(s) {
				n.line = l
				p.attach(l, s)
				break
			}
		}
	}
}

// canTake reports whether a line can be assigned to a publication. A publication with per-track stream IDs must
// wait until a negotiation has ended the line's previous track.
func (l *line) canTake(s *sendClaim) bool {
	switch {
	case l.send != nil:
		return false
	case l.out == nil:
		return true
	}
	return l.out.canCarry(s.pub) && l.hasCodecOf(s) && (!l.outgoing || s.o.Streams[trackOf(l.kind)] == "")
}

// attach makes a line carry a publication, as soon as it can send. The lock is held.
func (p *peer) attach(l *line, s *sendClaim) {
	l.send = s
	if l.out == nil {
		return
	}
	if own := s.o.Streams[trackOf(l.kind)]; own != "" && own != l.out.stream {
		l.out.spent = true // the next negotiation creates a sender with the new stream ID
		return
	}
	if s.source(trackOf(l.kind)) != nil {
		// Apply the layer preference now: it may predate the line, and a pause cannot wait for the next
		// allocation.
		if l.out.encrypted = s.id.Encrypted(); l.out.encrypted {
			l.out.down.AllowRedundancy(false, p.engine.now())
		}
		p.updateSelective(l.out, p.engine.now())
		l.out.down.SetTarget(s.wish.RID, l.out.pausedBy(s.wish))
		l.out.attach(s.source(trackOf(l.kind)).tracks[trackOf(l.kind)], p.engine.now())
	}
}

// Drop implements bridge.Peer.
func (p *peer) Drop(id bridge.PublicationID) error {
	return p.runSerialized(func() error {
		p.mu.Lock()
		defer p.mu.Unlock()
		now := p.engine.now()
		found := false
		for _, r := range slices.Clone(p.receives) {
			if r.id == id {
				p.dropReceive(r, now)
				found = true
			}
		}
		for _, s := range slices.Clone(p.sends) {
			if s.id == id {
				p.dropSend(s, now)
				found = true
			}
		}
		p.countAudio()
		if !found {
			return bridge.Errorf(bridge.NotFound, "the stream is not on this peer")
		}
		return nil
	}, p.events.flush)
}

// markDetached records that the client no longer sends on l.
func (r *receiveClaim) markDetached(l *line) {
	for _, n := range r.needs {
		if n.line == l {
			n.fed = false
		}
	}
}

// dropReceive ends a claim. The lock is held.
func (p *peer) dropReceive(r *receiveClaim, now int64) {
	p.receives = slices.DeleteFunc(p.receives, func(o *receiveClaim) bool { return o == r })
	for _, n := range r.needs {
		if l := n.line; l != nil && l.receive == r {
			l.receive, l.clientSends = nil, false
			if l.in != nil {
				l.in.detach(r.pub, now)
			}
		}
	}
	p.engine.pubs.release(r.pub)
}

// dropSend frees the lines of a publication. The lock is held.
func (p *peer) dropSend(s *sendClaim, _ int64) {
	_ = p.updateSharedLines(s, true) // only adding to a mix can fail
	s.stopMix()
	p.sends = slices.DeleteFunc(p.sends, func(o *sendClaim) bool { return o == s })
	for _, n := range s.needs {
		s.free(n)
	}
	if s.pub != nil && !s.internal {
		p.engine.pubs.release(s.pub)
	}
	if s.backup.pub != nil {
		p.engine.pubs.release(s.backup.pub)
	}
}

// free frees the line of a track.
func (s *sendClaim) free(n *lineRequest) {
	if l := n.line; l != nil && l.send == s {
		l.send = nil
		if l.out != nil {
			l.out.detach()
			l.out.spent = l.out.named
		}
	}
}

// Prefer implements bridge.Peer.
func (p *peer) Prefer(id bridge.PublicationID, w bridge.LayerWish) error {
	return p.runSerialized(func() error {
		p.mu.Lock()
		defer p.mu.Unlock()
		i := slices.IndexFunc(p.sends, func(s *sendClaim) bool { return s.id == id })
		if i < 0 {
			return bridge.Errorf(bridge.NotFound, "the stream is not sent on this peer")
		}
		p.sends[i].wish = w
		err := p.updateClaimMix(p.sends[i])
		p.countAudio()
		return cmp.Or(err, p.updateSharedLines(p.sends[i], false))
	}, p.allocate)
}
