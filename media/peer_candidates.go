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
		return bridge.Errorf(bridge.BadRequest, "the candidate cannot be used")
	}
	return p.do(func() error {
		k := &p.candidates
		switch {
		case text == "" || p.e.cfg.ICELite:
			return nil
		case len(k.taken) >= maxCandidates || len(k.early) >= maxEarly:
			return bridge.Errorf(bridge.TooMany, "too many candidates")
		case p.session.ufrag == "":
			k.early = append(k.early, text)
			return nil
		}
		if err := p.addCandidate(text); err != nil {
			return &bridge.Error{Code: bridge.BadRequest, Msg: "the candidate cannot be used", Err: err}
		}
		return nil
	})
}

// addCandidates adds the candidates of a description, and those that came before it. Bad ones are
// left out: nobody waits for an answer. The turn is held.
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

// addCandidate gives ICE a candidate, once: each description repeats them. The turn is held.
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

// restartICE has ICE begin anew, without any candidate. The turn is held.
func (p *peer) restartICE() error {
	p.candidates.taken = nil
	return p.transport.Restart()
}
