package media

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"

	"github.com/pion/webrtc/v4"

	"dragoman/bridge"
	"dragoman/media/internal/codec"
	"dragoman/media/sdp"
)

// assignLines assigns an m-line to every lineRequest, audio first, and creates missing lines.
func (p *peer) assignLines() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, kind := range []webrtc.RTPCodecType{audio, video} {
		for _, r := range p.receives {
			for _, n := range r.needs {
				if n.line == nil && n.mid == "" && n.kind == kind {
					p.planReceive(r, n)
				}
			}
		}
		for _, s := range p.sends {
			for _, n := range s.needs {
				if n.line == nil && n.kind == kind {
					p.planSend(s, n)
				}
			}
		}
	}
	if err := p.addSenders(); err != nil {
		return err
	}
	p.addSlots()
	return nil
}

func (p *peer) planReceive(r *receiveClaim, n *lineRequest) {
	l := p.unclaimed(n, func(*line) bool { return true })
	if l == nil {
		l = &line{kind: n.kind}
		p.lines = append(p.lines, l)
	}
	n.line, l.receive = l, r
}

func (p *peer) planSend(s *sendClaim, n *lineRequest) {
	i := slices.IndexFunc(p.lines, func(l *line) bool {
		return l.kind == n.kind && l.canTake(s)
	})
	if i < 0 {
		i = len(p.lines)
		p.lines = append(p.lines, &line{kind: n.kind})
	}
	l := p.lines[i]
	if l.out != nil && l.receive == nil && len(s.codecNames(trackOf(l.kind))) == 0 {
		l.formats = 0 // the line may be restricted to the codec of its previous track
	}
	n.line = l
	p.attach(l, s)
}

// addSlots appends a slot for each line that is in use and has none. The lock is held.
func (p *peer) addSlots() {
	for i, l := range p.lines {
		if l.send == nil && l.receive == nil || slices.ContainsFunc(p.slots, func(s slot) bool { return s.line == l }) {
			continue
		}
		if l.mid == "" {
			l.mid = p.freeMid(p.cfg.Mark, i)
			if !p.sharesLine(trackOf(l.kind)) {
				l.restrict(p.codecs.Preferred())
			}
			l.allowBackup()
		}
		p.slots = append(p.slots, slot{mid: l.mid, line: l})
	}
	if len(p.cfg.Channels)+len(p.cfg.Lossy) > 0 && !slices.ContainsFunc(p.slots, func(s slot) bool { return s.line == nil }) {
		p.slots = append(p.slots, slot{mid: p.freeMid("", len(p.slots)), data: true})
	}
}

// freeMid returns an unused mid, consisting of mark and a number of at least n. The lock is held.
func (p *peer) freeMid(mark string, n int) string {
	for ; ; n++ {
		mid := mark + strconv.Itoa(n)
		if !slices.ContainsFunc(p.slots, func(s slot) bool { return s.mid == mid }) && p.lineOf(mid) == nil {
			return mid
		}
	}
}

// lineOf returns the line with a mid, or nil. The lock is held.
func (p *peer) lineOf(mid string) *line {
	if i := slices.IndexFunc(p.lines, func(l *line) bool { return l.mid == mid }); i >= 0 {
		return p.lines[i]
	}
	return nil
}

// maxReplaced bounds the SRTP state of replaced senders, which stays in case an SSRC is drawn again.
const maxReplaced = 4096

// addSenders gives a sender to each line that is to send and has none, or whose own is spent:
// libwebrtc does not play a track that comes on the SSRC which its m-line had before it was
// inactive. The lock is held.
func (p *peer) addSenders() error {
	for _, l := range p.lines {
		if l.send == nil || l.out != nil && !l.out.spent {
			continue
		}
		own := l.send.o.Streams[trackOf(l.kind)]
		out := newSender(&p.flow, l.kind, cmp.Or(own, l.send.o.Stream, l.send.id.String()))
		if p.sharesLine(trackOf(l.kind)) {
			out.stream = p.sharing.stream
		}
		if out.named = own != ""; out.named {
			out.trackID = l.send.o.TrackIDs[trackOf(l.kind)]
		}
		out.initStream(max(rand.Uint32(), 1), max(rand.Uint32(), 1))
		if l.out != nil {
			if p.replaced++; p.replaced > maxReplaced {
				return bridge.Errorf(bridge.TooMany, "m-lines were reused %d times: the client needs a new connection", maxReplaced)
			}
			l.out.detach()
			out.down.CountFrom(l.out.down.Stats())
		}
		l.out = out
		p.attach(l, l.send)
	}
	return nil
}

// restrict limits a new send-only line to the codec of its publication, if that is known. The preferred formats
// stay, because the publisher may switch to them.
func (l *line) restrict(preferred codec.Set) {
	if l.receive != nil || l.send.pub == nil {
		return
	}
	if names := l.send.codecNames(trackOf(l.kind)); len(names) > 0 {
		l.formats |= codec.Named(names) | preferred
	}
}

// maxLines is how many m-lines a client may have named in all its offers together.
const maxLines = 4096

// matchOffer updates the peer's list of m-lines from a remote offer, and assigns a suitable m-line to each pending
// request.
func (p *peer) matchOffer(theirs sdp.Summary) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if err := p.checkOffer(theirs); err != nil {
		return err
	}
	p.freeStoppedLines(theirs)
	var lines []*line
	p.slots = nil
	data := false
	for _, m := range theirs.Media {
		at := slot{mid: strings.Clone(m.MID)} // a substring would retain the whole SDP
		if kind := webrtc.NewRTPCodecType(m.Kind); m.Kind == kind.String() && kind != 0 {
			if at.line = p.lineOf(at.mid); at.line == nil {
				at.line = &line{kind: kind, mid: at.mid}
			}
			p.matchLine(at.line, m)
			lines = append(lines, at.line)
		} else if !m.Rejected && !data {
			at.data, data = true, true
		}
		p.slots = append(p.slots, at)
	}
	for _, l := range p.lines {
		if !slices.Contains(lines, l) {
			lines = append(lines, l)
		}
	}
	p.lines = lines
	p.declineUnclaimed()
	return p.addSenders()
}

// freeStoppedLines detaches publications from lines that an offer rejects or omits, so that they can use other
// lines. The lock is held.
func (p *peer) freeStoppedLines(theirs sdp.Summary) {
	for _, l := range p.lines {
		if m, there := theirs.ByMID(l.mid); there && !m.Rejected {
			continue
		}
		if l.layers = nil; l.send == nil {
			continue
		}
		s := l.send
		for _, n := range s.needs {
			if n.line == l {
				s.free(n)
				n.line = nil
			}
		}
	}
}

// checkOffer validates an offer before any state is changed. The lock is held.
func (p *peer) checkOffer(theirs sdp.Summary) error {
	n := len(p.lines)
	for _, m := range theirs.Media {
		switch l := p.lineOf(m.MID); {
		case l == nil:
			n++
		case l.kind.String() != m.Kind:
			return bridge.Errorf(bridge.BadRequest, "m-line %.20q was %s and cannot become %.20s", m.MID, l.kind, m.Kind)
		}
	}
	if n > maxLines {
		return bridge.Errorf(bridge.TooMany, "offers have named more than %d m-lines: the client needs a new connection", maxLines)
	}
	return nil
}

// matchLine applies one m-line of a remote offer. The lock is held.
func (p *peer) matchLine(l *line, m sdp.Media) {
	ours, _ := p.codecs.Answer(m, false)
	l.formats, l.rejected = codec.SetOf(ours), m.Rejected || len(ours) == 0
	l.clientSends, l.layers = m.Direction.Sends() && !m.Rejected, nil
	if p.cfg.Simulcast {
		l.layers = layersOf(m)
	}
	if m.Direction.Receives() && !l.rejected && l.send == nil {
		if s := p.assignPendingSend(l); s != nil {
			p.attach(l, s)
		}
	}
}

// matchAnswer records which m-lines and codecs the client accepted, for the next offer.
func (p *peer) matchAnswer(ours, theirs sdp.Summary) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for i, offered := range ours.Media {
		l := p.slots[i].line
		m, answered := theirs.ByMID(offered.MID)
		m.Rejected = m.Rejected || !answered
		if l == nil {
			p.slots[i].data = p.slots[i].data && !m.Rejected
			continue
		}
		if l.rejected = m.Rejected; !l.rejected {
			l.formats = codec.SetOf(m.Codecs)
		}
		if offered.Direction.Sends() && m.Direction.Receives() {
			p.codecs.Declined(offered, m)
		}
	}
}

// assignPendingSend assigns l to a publication that is waiting for a line and returns its claim, or nil. The lock
// is held.
func (p *peer) assignPendingSend(l *line) *sendClaim {
	for _, s := range p.sends {
		for _, n := range s.needs {
			if n.line == nil && n.kind == l.kind && l.canTake(s) {
				n.line = l
				return s
			}
		}
	}
	return nil
}

// negotiate determines the directions in which media flows on a line.
func (l *line) negotiate(f *flow, mine, theirs sdp.Summary, weAnswer bool) negotiatedLine {
	a := negotiatedLine{mid: l.mid}
	a.local, _ = mine.ByMID(l.mid)
	a.remote, _ = theirs.ByMID(l.mid)
	a.answer = a.remote
	if weAnswer {
		a.answer = a.local
	}
	both := a.local.MID != "" && a.remote.MID != "" && !a.local.Rejected && !a.remote.Rejected
	l.incoming = both && a.local.Direction.Receives() && a.remote.Direction.Sends()
	l.outgoing = both && a.local.Direction.Sends() && a.remote.Direction.Receives()
	if l.incoming && l.in == nil {
		l.in = newReceiver(f, l.kind)
	}
	if l.incoming {
		a.in = l.in
	}
	return a
}

// tracksOf returns the receivers and senders of lines.
func tracksOf(lines []*line) (ins []*receiver, outs []*sender) {
	for _, l := range lines {
		if l.in != nil {
			ins = append(ins, l.in)
		}
		if l.out != nil {
			outs = append(outs, l.out)
		}
	}
	return ins, outs
}
