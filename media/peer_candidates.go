package media

import (
	"context"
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
		case k.taken >= maxCandidates || len(k.early) >= maxEarly:
			return bridge.Errorf(bridge.TooMany, "too many candidates")
		case p.session.ufrag == "":
			k.early = append(k.early, text)
			return nil
		}
		k.taken++
		if err := p.transport.AddCandidate(text, p.session.ufrag); err != nil {
			return &bridge.Error{Code: bridge.BadRequest, Msg: "the candidate cannot be used", Err: err}
		}
		return nil
	})
}

// addCandidates adds the candidates of a description, and those that came before it. Bad ones are
// left out: nobody waits for an answer. The turn is held.
func (p *peer) addCandidates(described []string) {
	k := &p.candidates
	k.taken += len(k.early)
	for _, text := range slices.Concat(described[:min(len(described), maxCandidates)], k.early) {
		_ = p.transport.AddCandidate(strings.Clone(text), p.session.ufrag)
	}
	k.early = nil
}
