package media

import (
	"cmp"
	"context"
	"fmt"
	"maps"

	"dragoman/bridge"
	"dragoman/media/sdp"
)

// Offer implements bridge.Peer. Like Answer, it waits only for local candidates to be gathered.
func (p *peer) Offer(context.Context) (bridge.SDP, error) { return p.createOffer(false) }

// Restart implements bridge.Peer. Until the answer arrives, media keeps using the old candidate pair.
func (p *peer) Restart(context.Context) (bridge.SDP, error) { return p.createOffer(true) }

func errOffering() error {
	return bridge.Errorf(bridge.BadRequest, "the previous offer has not been answered yet")
}

func (p *peer) createOffer(restart bool) (out bridge.SDP, err error) {
	err = p.runSerialized(func() error {
		if p.session.offer != nil {
			return errOffering()
		}
		if err := p.assignLines(); err != nil {
			return err
		}
		if restart {
			if err := p.restartICE(); err != nil {
				return fmt.Errorf("restart ICE: %w", err)
			}
		}
		lines := p.offerLines()
		text, err := p.writeSDP(lines, "actpass")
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
	err = p.runSerialized(func() error {
		if p.session.offer != nil {
			return errOffering()
		}
		lifted, err := sdp.LimitsFor(p.cfg.MaxTracks).Normalize(string(offer))
		if err != nil {
			return err
		}
		theirs := lifted.Summary
		if len(theirs.Bundle) == 0 && p.session.ufrag == "" {
			return bridge.Errorf(bridge.BadRequest, "the session description has no usable media")
		}
		if err := p.matchOffer(theirs); err != nil {
			return err
		}
		if err := p.applyRemoteSDP(lifted, true); err != nil {
			return err
		}
		// The DTLS server chooses the SRTP profile, and browsers would choose the more expensive one.
		setup := "passive"
		if p.session.dtlsClient {
			setup = "active"
		}
		lines := p.answerLines(theirs)
		text, err := p.writeSDP(lines, setup)
		if err != nil {
			return err
		}
		p.completeNegotiation(lines, theirs, true)
		out = bridge.SDP(lifted.ToClientForm(text))
		return nil
	}, p.events.flush)
	return out, wrap("answer", err)
}

// Accept implements bridge.Peer.
func (p *peer) Accept(_ context.Context, answer bridge.SDP) error {
	err := p.runSerialized(func() error {
		ours := p.session.offer
		if ours == nil {
			return bridge.Errorf(bridge.BadRequest, "unexpected answer: no offer is pending")
		}
		lifted, err := sdp.LimitsFor(p.cfg.MaxTracks).NormalizeAnswer(string(answer), ours.text)
		if err != nil {
			return err
		}
		if err := p.applyRemoteSDP(lifted, false); err != nil {
			return err
		}
		p.session.offer = nil
		p.matchAnswer(ours.lines, lifted.Summary)
		p.completeNegotiation(ours.lines, lifted.Summary, false)
		return nil
	}, p.events.flush)
	return wrap("accept", err)
}

// applyRemoteSDP applies the payload types, extension IDs and transport parameters of the client's SDP.
func (p *peer) applyRemoteSDP(d sdp.Normalized, offer bool) error {
	for _, what := range d.Dropped {
		p.log.Debug("ignored an unsupported part of the remote SDP", "what", what)
	}
	if d.NotBundled > 0 {
		p.log.Info("m-lines rejected: the client does not use BUNDLE; set its bundle policy to max-bundle", "rejected", d.NotBundled)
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
	p.flow.maxBitrate.Store(int64(cmp.Or(max(0, bps), p.engine.cfg.MaxBitrate)))
}

// Limit implements bridge.Peer.
func (p *peer) Limit(bps int) error {
	return p.runSerialized(func() error {
		p.setMaxBitrate(bps)
		p.flow.requestReport()
		return nil
	})
}

// TuneAudio implements bridge.Peer.
func (p *peer) TuneAudio(byMid map[string]bridge.AudioOptions) error {
	return p.runSerialized(func() error {
		p.audio = maps.Clone(byMid)
		return nil
	})
}

// completeNegotiation applies a completed offer/answer exchange.
func (p *peer) completeNegotiation(mine, theirs sdp.Summary, weAnswer bool) {
	p.openChannels(mine, theirs)
	p.mu.Lock()
	now := p.engine.now()
	if !p.agreed {
		p.agreed, p.begun, p.deadline = true, now, now+int64(p.timeout())
	}
	up := p.flow.connected.Load()
	var all []negotiatedLine
	for _, l := range p.lines {
		all = append(all, l.negotiate(&p.flow, mine, theirs, weAnswer))
	}
	r := makeRoutes(all, p.cfg.Simulcast)
	p.flow.routes.Store(r)
	p.flow.setTracks(tracksOf(p.lines))
	for i, l := range p.lines {
		l.apply(all[i], r, up, now)
		if l.out != nil {
			p.reportRejected(l)
		}
	}
	p.bindReceives()
	if !weAnswer {
		for _, s := range p.sends {
			p.findLines(s) // for a Send between the offer and its answer
		}
	}
	p.updateMixer()
	p.weOffered, p.mixed = !weAnswer, theirs.Mixed
	p.mu.Unlock()
}

// apply starts and stops a line's receiver and sender as negotiated. The lock is held.
func (l *line) apply(a negotiatedLine, r *routes, up bool, now int64) {
	if l.in != nil {
		l.in.route.Store(r.mids[l.mid])
		if !l.incoming && l.receive != nil {
			l.receive.markDetached(l)
			l.in.detach(l.receive.pub, now)
		}
	}
	if l.out != nil {
		l.out.setNegotiated(a, now)
		l.out.setLive(up && l.outgoing, now)
	}
}
