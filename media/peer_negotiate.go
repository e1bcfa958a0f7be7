package media

import (
	"cmp"
	"context"
	"fmt"

	"dragoman/bridge"
	"dragoman/media/sdp"
)

// Offer implements bridge.Peer. Like Answer it waits for nothing but the engine's own sockets.
func (p *peer) Offer(context.Context) (bridge.SDP, error) { return p.propose(false) }

// Restart implements bridge.Restarter. What comes until the answer is there still
// takes the old way.
func (p *peer) Restart(context.Context) (bridge.SDP, error) { return p.propose(true) }

func errOffering() error { return bridge.Errorf(bridge.BadRequest, "an offer waits for its answer") }

func (p *peer) propose(restart bool) (out bridge.SDP, err error) {
	err = p.do(func() error {
		if p.session.offer != nil {
			return errOffering()
		}
		if err := p.plan(); err != nil {
			return err
		}
		if restart {
			if err := p.restartICE(); err != nil {
				return fmt.Errorf("restart ICE: %w", err)
			}
		}
		lines := p.offerLines()
		text, err := p.describe(lines, "actpass")
		if err != nil {
			return err
		}
		p.session.offer, out = &offer{text, lines}, bridge.SDP(text)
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

// Answer implements bridge.Peer.
func (p *peer) Answer(_ context.Context, offer bridge.SDP) (out bridge.SDP, err error) {
	err = p.do(func() error {
		if p.session.offer != nil {
			return errOffering()
		}
		lifted, err := sdp.Normalize(string(offer))
		if err != nil {
			return err
		}
		theirs := lifted.Summary
		if len(theirs.Bundle) == 0 && p.session.ufrag == "" {
			return bridge.Errorf(bridge.BadRequest, "the session description has no media that can be used")
		}
		if err := p.matchOffer(theirs); err != nil {
			return err
		}
		if err := p.take(lifted, true); err != nil {
			return err
		}
		// The DTLS server chooses the SRTP profile, and browsers would choose the dear one.
		setup := "passive"
		if p.session.dtlsClient {
			setup = "active"
		}
		lines := p.answerLines(theirs)
		text, err := p.describe(lines, setup)
		if err != nil {
			return err
		}
		p.agree(lines, theirs, true)
		out = bridge.SDP(lifted.ToClientForm(text))
		return nil
	}, p.events.flush)
	return out, wrap("answer", err)
}

// Accept implements bridge.Peer.
func (p *peer) Accept(_ context.Context, answer bridge.SDP) error {
	err := p.do(func() error {
		ours := p.session.offer
		if ours == nil {
			return bridge.Errorf(bridge.BadRequest, "there is no offer to be answered")
		}
		lifted, err := sdp.NormalizeAnswer(string(answer), ours.text)
		if err != nil {
			return err
		}
		if err := p.take(lifted, false); err != nil {
			return err
		}
		p.session.offer = nil
		p.matchAnswer(ours.lines, lifted.Summary)
		p.agree(ours.lines, lifted.Summary, false)
		return nil
	}, p.events.flush)
	return wrap("accept", err)
}

// take takes the numbers and the transport of a description of the client's.
func (p *peer) take(d sdp.Normalized, offer bool) error {
	for _, what := range d.Dropped {
		p.log.Debug("left out of a description", "what", what)
	}
	for _, m := range d.Summary.Media {
		p.codecs.Learn(m)
	}
	if len(d.Summary.Bundle) == 0 {
		return nil
	}
	return p.connect(d.Summary, offer)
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
func (p *peer) agree(mine, theirs sdp.Summary, weAnswer bool) {
	p.openChannels(mine, theirs)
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
	p.weOffered, p.mixed = !weAnswer, theirs.Mixed
	p.mu.Unlock()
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
