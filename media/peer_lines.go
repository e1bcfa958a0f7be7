package media

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"

	"github.com/pion/webrtc/v4"

	"dragoman/bridge"
	"dragoman/media/internal/codec"
	"dragoman/media/sdp"
)

// plan gives every need a line, sound first, and makes the lines that are
// missing.
func (p *peer) plan() error {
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
	return p.transceivers()
}

func (p *peer) planReceive(r *receive, n *need) {
	l := p.unclaimed(n, func(*line) bool { return true })
	if l == nil {
		l = &line{kind: n.kind}
		p.lines = append(p.lines, l)
	}
	n.line, l.receive = l, r
}

func (p *peer) planSend(s *send, n *need) {
	i := slices.IndexFunc(p.lines, func(l *line) bool {
		return l.kind == n.kind && l.takes(s)
	})
	if i < 0 {
		i = len(p.lines)
		p.lines = append(p.lines, &line{kind: n.kind})
	}
	n.line = p.lines[i]
	p.attach(p.lines[i], s)
}

// transceivers gives lines what they lack of Pion's.
func (p *peer) transceivers() error {
	for i, l := range p.lines {
		if l.send != nil && (l.out == nil || l.out.spent) {
			if err := p.addSender(l); err != nil {
				return err
			}
		}
		if l.tr == nil {
			tr, err := p.pc.AddTransceiverFromKind(l.kind, webrtc.RTPTransceiverInit{Direction: webrtc.RTPTransceiverDirectionRecvonly})
			if err != nil {
				return fmt.Errorf("add a transceiver: %w", err)
			}
			l.tr = tr
		}
		if mark := p.cfg.Mark; mark != "" && l.tr.Mid() == "" {
			if err := l.tr.SetMid(mark + strconv.Itoa(i)); err != nil {
				return fmt.Errorf("name an m-line: %w", err)
			}
		}
	}
	return nil
}

// addSender makes a line ready to send. The lock is held.
func (p *peer) addSender(l *line) (err error) {
	own := l.send.o.Streams[trackOf(l.kind)]
	out := newSender(&p.flow, l.kind, cmp.Or(own, l.send.o.Stream, l.send.id.String()))
	out.named = own != ""
	var sender *webrtc.RTPSender
	if l.tr == nil {
		way := webrtc.RTPTransceiverDirectionSendonly
		if l.receive != nil {
			way = webrtc.RTPTransceiverDirectionSendrecv
		}
		l.tr, err = p.pc.AddTransceiverFromTrack(out, webrtc.RTPTransceiverInit{Direction: way})
		if err != nil {
			return fmt.Errorf("add a transceiver: %w", err)
		}
		sender = l.tr.Sender()
		if l.receive == nil {
			p.restrict(l)
		}
	} else {
		sender, err = p.reuse(l, out)
		if err != nil {
			return fmt.Errorf("add a sender: %w", err)
		}
	}
	encoding := sender.GetParameters().Encodings[0]
	out.begin(uint32(encoding.SSRC), uint32(encoding.RTX.SSRC))
	if l.out != nil {
		l.out.detach()
		out.down.CountFrom(l.out.down.Stats())
	}
	l.out = out
	p.attach(l, l.send)
	return nil
}

// maxReplaced bounds the SRTP state of replaced senders, which stays in case an SSRC is drawn again.
const maxReplaced = 4096

// reuse gives a sender to a line that had none, or whose own is spent: libwebrtc does not play
// a track that comes on the SSRC which its m-line had before it was inactive.
func (p *peer) reuse(l *line, out *sender) (*webrtc.RTPSender, error) {
	if old := l.tr.Sender(); old != nil {
		if p.replaced++; p.replaced > maxReplaced {
			return nil, bridge.Errorf(bridge.TooMany, "m-lines were reused %d times: the client needs a new connection", maxReplaced)
		}
		if err := old.Stop(); err != nil {
			return nil, err
		}
	}
	sender, err := p.api.NewRTPSender(out, p.pc.SCTP().Transport())
	if err != nil {
		return nil, err
	}
	if err := l.tr.SetSender(sender, out); err != nil {
		return nil, err
	}
	return sender, nil
}

// restrict limits a line that only sends to the codec of what it sends, if that
// is known.
func (p *peer) restrict(l *line) {
	var known []int
	if l.send.pub != nil {
		known = l.send.pub.tracks[trackOf(l.kind)].Formats()
	}
	var all []webrtc.RTPCodecParameters
	for i := range codec.Formats {
		f := &codec.Formats[i]
		same := slices.ContainsFunc(known, func(n int) bool { return codec.Formats[n].Name == f.Name })
		if f.Kind == l.kind && f.Allowed(p.cfg.Codecs) && (len(known) == 0 || same) {
			all = append(all, f.Parameters()...)
		}
	}
	if len(all) > 0 {
		_ = l.tr.SetCodecPreferences(all) // they are Pion's own
	}
}

// matchOffer finds the lines of an offer, and gives needs those that suit.
func (p *peer) matchOffer(theirs sdp.Summary) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	var lines []*line
	for _, m := range theirs.Media {
		if m.Kind != "audio" && m.Kind != "video" {
			continue
		}
		l, err := p.lineFor(m)
		if err != nil {
			return err
		}
		l.theirs = m.Direction.Sends() && !m.Rejected
		lines = append(lines, l)
		if !m.Direction.Receives() || m.Rejected || l.send != nil || !l.usable() {
			continue
		}
		if s := p.waiting(l); s != nil {
			p.attach(l, s)
		}
	}
	for _, l := range p.lines {
		if !slices.Contains(lines, l) {
			lines = append(lines, l)
		}
	}
	p.lines = lines
	return p.transceivers()
}

// usable reports whether the client and we have a codec for a line. Where we have none, Pion
// rejects the line, but fails if something is to be sent there.
func (l *line) usable() bool {
	r := l.tr.Receiver()
	return r == nil || len(r.GetParameters().Codecs) > 0
}

// lineFor returns the line of an offered m-line. The lock is held.
func (p *peer) lineFor(m sdp.Media) (*line, error) {
	if i := slices.IndexFunc(p.lines, func(l *line) bool { return l.mid == m.MID }); i >= 0 {
		return p.lines[i], nil
	}
	all := p.pc.GetTransceivers()
	i := slices.IndexFunc(all, func(t *webrtc.RTPTransceiver) bool { return t.Mid() == m.MID })
	if i < 0 {
		return nil, bridge.Errorf(bridge.BadRequest, "m-line %q cannot be used", m.MID)
	}
	return &line{kind: all[i].Kind(), mid: m.MID, tr: all[i]}, nil
}

// waiting returns a publication that is to be sent and could be on a line; its
// need has the line from then on. The lock is held.
func (p *peer) waiting(l *line) *send {
	for _, s := range p.sends {
		for _, n := range s.needs {
			if n.line == nil && n.kind == l.kind && l.takes(s) {
				n.line = l
				return s
			}
		}
	}
	return nil
}

// sdpLines says how the lines are described: an offer has what is claimed, an
// answer all that the client has offered to send.
func (p *peer) sdpLines(offer bool) (all []sdpLine) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, l := range p.lines {
		l.mid = l.tr.Mid()
		w := sdpLine{mid: l.mid, recv: l.theirs, send: l.send != nil}
		if offer {
			// Clients on Pion never take a line again that was inactive in two offers.
			free := l.send == nil && l.out != nil && l.out.named
			w.recv = l.receive != nil || l.theirs || free
			if p.cfg.Simulcast && w.recv && l.kind == video {
				w.rids = simulcastRIDs
			}
		}
		if l.out != nil {
			w.ssrc, w.repair = l.out.down.SSRC(), l.out.repair
		}
		all = append(all, w)
	}
	return all
}

// agree finds out what is to flow on a line.
func (l *line) agree(f *flow, mine, theirs sdp.Summary, weAnswer bool) negotiatedLine {
	a := negotiatedLine{mid: l.mid}
	a.ours, _ = mine.ByMID(l.mid)
	a.theirs, _ = theirs.ByMID(l.mid)
	a.answer = a.theirs
	if weAnswer {
		a.answer = a.ours
	}
	both := a.ours.MID != "" && a.theirs.MID != "" && !a.ours.Rejected && !a.theirs.Rejected
	l.incoming = both && a.ours.Direction.Receives() && a.theirs.Direction.Sends()
	l.outgoing = both && a.ours.Direction.Sends() && a.theirs.Direction.Receives()
	if l.incoming && l.in == nil {
		l.in = newReceiver(f, l.kind)
	}
	if l.incoming {
		a.in = l.in
	}
	return a
}

// tracksOf returns what comes in and goes out on lines.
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
