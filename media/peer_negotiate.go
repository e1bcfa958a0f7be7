package media

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/pion/webrtc/v4"

	"dragoman/bridge"
	"dragoman/media/sdp"
)

// Offer implements bridge.Peer.
func (p *peer) Offer(ctx context.Context) (bridge.SDP, error) { return p.propose(ctx, nil) }

// Restart implements bridge.Restarter. What comes until the answer is there still
// takes the old way.
func (p *peer) Restart(ctx context.Context) (bridge.SDP, error) {
	return p.propose(ctx, &webrtc.OfferOptions{ICERestart: true})
}

func (p *peer) propose(ctx context.Context, o *webrtc.OfferOptions) (out bridge.SDP, err error) {
	err = p.do(func() error {
		if p.isOffering() {
			return bridge.Errorf(bridge.BadRequest, "an offer waits for its answer")
		}
		if err := p.plan(); err != nil {
			return err
		}
		d, err := p.pc.CreateOffer(o)
		if err != nil {
			return fmt.Errorf("create an offer: %w", err)
		}
		text, err := p.describe(ctx, d)
		if err != nil {
			return err
		}
		p.mu.Lock()
		p.offer, p.offering = text, true
		p.mu.Unlock()
		out = bridge.SDP(text)
		return nil
	}, p.events.flush)
	return out, wrap("offer", err)
}

func wrap(what string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%s: %w", what, err)
}

func (p *peer) isOffering() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.offering
}

// Answer implements bridge.Peer.
func (p *peer) Answer(ctx context.Context, offer bridge.SDP) (out bridge.SDP, err error) {
	err = p.do(func() error {
		if p.isOffering() {
			return bridge.Errorf(bridge.BadRequest, "an offer waits for its answer")
		}
		lifted, err := sdp.Lift(string(offer))
		if err != nil {
			return err
		}
		theirs, err := sdp.Describe(lifted.Text)
		if err != nil {
			return err
		}
		if err := p.setRemote(webrtc.SDPTypeOffer, lifted, theirs); err != nil {
			return err
		}
		if err := p.matchOffer(theirs); err != nil {
			return err
		}
		d, err := p.pc.CreateAnswer(nil)
		if err != nil {
			return fmt.Errorf("create an answer: %w", err)
		}
		text, err := p.describe(ctx, d)
		if err != nil {
			return err
		}
		if err := p.agree(text, theirs, true); err != nil {
			return err
		}
		out = bridge.SDP(lifted.Lower(text))
		return nil
	}, p.events.flush)
	return out, wrap("answer", err)
}

// setRemote gives Pion a description of the client's.
func (p *peer) setRemote(kind webrtc.SDPType, lifted sdp.Lifted, theirs sdp.Summary) error {
	if first := p.pc.CurrentRemoteDescription() == nil; first {
		p.dtlsClient = slices.ContainsFunc(theirs.Media, func(m sdp.Media) bool { return m.Setup == "passive" })
	}
	for _, what := range lifted.Dropped {
		p.log.Debug("left out of a description", "what", what)
	}
	text := p.editRemoteSDP(lifted.Text, theirs)
	if err := p.pc.SetRemoteDescription(webrtc.SessionDescription{Type: kind, SDP: text}); err != nil {
		if kind == webrtc.SDPTypeOffer {
			// Pion reports the rest of the description as missing, but goes back.
			_ = p.pc.SetRemoteDescription(webrtc.SessionDescription{Type: webrtc.SDPTypeRollback})
		}
		return &bridge.Error{Code: bridge.BadRequest, Msg: "the session description cannot be used", Err: err}
	}
	return p.candidates.described(p.pc)
}

// Accept implements bridge.Peer.
func (p *peer) Accept(_ context.Context, answer bridge.SDP) error {
	err := p.do(func() error {
		p.mu.Lock()
		offer, offering := p.offer, p.offering
		p.mu.Unlock()
		if !offering {
			return bridge.Errorf(bridge.BadRequest, "there is no offer to be answered")
		}
		lifted, err := sdp.LiftAnswer(string(answer), offer)
		if err != nil {
			return err
		}
		theirs, err := sdp.Describe(lifted.Text)
		if err != nil {
			return err
		}
		if len(theirs.Bundle) > 0 {
			if err := p.setRemote(webrtc.SDPTypeAnswer, lifted, theirs); err != nil {
				return err
			}
		}
		p.mu.Lock()
		p.offering = false
		p.mu.Unlock()
		return p.agree(offer, theirs, false)
	}, p.events.flush)
	return wrap("accept", err)
}

// describe sets a description of Pion's and returns what goes on the wire.
func (p *peer) describe(ctx context.Context, d webrtc.SessionDescription) (string, error) {
	ufrag, pwd := sdp.Credentials(d.SDP)
	p.roaming.described(ufrag)
	if p.flow.link != nil {
		p.flow.link.SetCredentials(ufrag, pwd)
	}
	if err := p.pc.SetLocalDescription(d); err != nil {
		return "", fmt.Errorf("set own description: %w", err)
	}
	text := d.SDP
	if !p.cfg.Trickle {
		if err := p.awaitCandidates(ctx); err != nil {
			return "", err
		}
		text = p.pc.LocalDescription().SDP
	}
	text, err := p.editLocalSDP(text, p.sdpLines(d.Type == webrtc.SDPTypeOffer))
	if err != nil {
		return "", err
	}
	return sdp.Bitrate(text, int(p.flow.maxBitrate.Load())), nil
}

// awaitCandidates waits until ours are gathered. The state decides, not Pion's promise: that can
// miss the end of a gathering that has already begun, as it has after an ICE restart. And a
// description that is ready goes out even if a busy machine has used up the time of ctx.
func (p *peer) awaitCandidates(ctx context.Context) error {
	changed := make(chan struct{}, 1)
	p.pc.OnICEGatheringStateChange(func(webrtc.ICEGatheringState) {
		select {
		case changed <- struct{}{}:
		default:
		}
	})
	for p.pc.ICEGatheringState() != webrtc.ICEGatheringStateComplete {
		select {
		case <-changed:
		case <-ctx.Done():
			return ctx.Err()
		case <-p.quit:
			return errClosed()
		}
	}
	return nil
}

// setMaxBitrate limits each video of the client, in bit/s; 0: the engine's limit.
func (p *peer) setMaxBitrate(bps int) {
	p.flow.maxBitrate.Store(int64(cmp.Or(max(0, bps), p.e.cfg.MaxBitrate)))
}

// Limit implements bridge.Peer.
func (p *peer) Limit(bps int) error {
	return p.do(func() error {
		p.setMaxBitrate(bps)
		p.flow.reportSoon.Store(true)
		p.flow.due.Mark()
		return nil
	})
}

// agree takes what both sides have said.
func (p *peer) agree(ours string, theirs sdp.Summary, weAnswer bool) error {
	mine, err := sdp.Describe(ours)
	if err != nil {
		return fmt.Errorf("read own description: %w", err)
	}
	p.mu.Lock()
	now := p.e.now()
	if !p.agreed {
		p.agreed, p.begun, p.deadline = true, now, now+int64(p.timeout())
	}
	up := p.flow.connected.Load()
	var all []negotiatedLine
	for _, l := range p.lines {
		all = append(all, l.agree(&p.flow, mine, theirs, weAnswer))
	}
	r := makeRoutes(all, p.cfg.Simulcast)
	p.flow.routes.Store(r)
	p.flow.setTracks(tracksOf(p.lines))
	for i, l := range p.lines {
		l.apply(all[i], r, up, now)
	}
	p.claim()
	p.weOffered = !weAnswer
	p.mu.Unlock()
	p.onStateChange()
	return nil
}

// apply starts and stops what was agreed on for a line. The lock is held.
func (l *line) apply(a negotiatedLine, r *routes, up bool, now int64) {
	if l.in != nil {
		l.in.route.Store(r.mids[l.mid])
		if !l.incoming && l.receive != nil {
			l.receive.lost(l)
			l.in.detach(l.receive.pub, now)
		}
	}
	if l.out != nil {
		l.out.setNegotiated(a, now)
		l.out.setLive(up && l.outgoing, now)
	}
}

// editRemoteSDP makes a lifted description fit for Pion: what the peer does not
// want is left out, and what Pion would guess at is said.
func (p *peer) editRemoteSDP(text string, d sdp.Summary) string {
	var b strings.Builder
	for line := range strings.Lines(text) {
		layered := strings.HasPrefix(line, "a=rid:") || strings.HasPrefix(line, "a=simulcast:")
		if !layered || p.cfg.Simulcast {
			b.WriteString(line)
		}
	}
	// With one m-line and no SSRC in it, Pion adds a transceiver for each SSRC that
	// comes; with a line that it cannot read, it leaves that alone. Packets are told
	// apart by us.
	if len(d.Media) == 1 && len(d.Media[0].SSRCs) == 0 {
		b.WriteString("a=ssrc:none\r\n")
	}
	return b.String()
}
