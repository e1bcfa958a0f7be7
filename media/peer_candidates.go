package media

import (
	"context"
	"hash/maphash"
	"slices"
	"strings"

	"dragoman/bridge"
	"dragoman/media/sdp"
)

const (
	maxEarly      = 32
	maxCandidates = 128
)

// AddCandidate implements bridge.Peer.
func (p *peer) AddCandidate(_ context.Context, c bridge.Candidate) error {
	text, ok := sdp.Candidate(c.Text)
	if !ok {
		return bridge.Errorf(bridge.BadRequest, "invalid or unsupported ICE candidate")
	}
	return p.runSerialized(func() error {
		k := &p.candidates
		switch {
		case text == "" || p.engine.cfg.ICELite:
			return nil
		case len(k.taken) >= maxCandidates || len(k.early) >= maxEarly:
			return bridge.Errorf(bridge.TooMany, "too many candidates")
		case p.session.ufrag == "":
			k.early = append(k.early, text)
			return nil
		}
		if err := p.addCandidate(text); err != nil {
			return &bridge.Error{Code: bridge.BadRequest, Msg: "invalid or unsupported ICE candidate", Err: err}
		}
		return nil
	})
}

// addCandidates adds the candidates of an SDP and those received before it. Invalid ones are skipped silently.
// negotiationMu is held.
func (p *peer) addCandidates(described []string) {
	k := &p.candidates
	for _, text := range slices.Concat(described, k.early) {
		if len(k.taken) < maxCandidates {
			_ = p.addCandidate(strings.Clone(text))
		}
	}
	k.early = nil
}

var candidateSeed = maphash.MakeSeed()

// addCandidate passes a candidate to ICE unless it is a duplicate; every SDP repeats them. negotiationMu is held.
func (p *peer) addCandidate(text string) error {
	k, sum := &p.candidates, maphash.String(candidateSeed, text)
	if slices.Contains(k.taken, sum) {
		return nil
	}
	err := p.transport.AddCandidate(text, p.session.ufrag)
	if err == nil {
		k.taken = append(k.taken, sum)
	}
	return err
}

// restartICE restarts ICE and discards all remote candidates. negotiationMu is held.
func (p *peer) restartICE() error {
	p.candidates.taken = nil
	p.reconnecting.Store(p.flow.link.Active())
	p.paths.restarting.Store(true)
	defer p.paths.selector.Restart()
	return p.transport.Restart()
}
