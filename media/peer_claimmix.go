package media

import (
	"cmp"
	"slices"

	"dragoman/bridge"
)

// claimMix is the mix that replaces the audio of one send claim. The peer's lock guards it.
type claimMix struct {
	pub      *publication // not in the registry
	listener *mixListener
}

// updateClaimMix applies bridge.LayerWish.Mix. The lock is held.
func (p *peer) updateClaimMix(s *sendClaim) (err error) {
	if wanted := len(s.wish.Mix) > 0 && !s.wish.Silent; wanted != (s.mix != nil) {
		s.stopMix()
		if wanted {
			s.mix = p.newClaimMix(s.o.AllAudio.Of)
		}
		if l := s.audioLine(); l != nil && l.out != nil {
			l.out.detach()
			p.attach(l, s)
		}
	}
	if s.mix == nil {
		return nil
	}
	for id := range s.mix.listener.heard {
		err = cmp.Or(err, s.mix.listener.setHeard(id, slices.Contains(s.wish.Mix, id)))
	}
	for _, id := range s.wish.Mix {
		err = cmp.Or(err, s.mix.listener.setHeard(id, true))
	}
	p.updateListener(s.mix.listener, s.audioLine())
	return err
}

func (p *peer) newClaimMix(of bridge.ParticipantID) *claimMix {
	pub := newPublication(bridge.NewPublicationID())
	listener := newMixListener(&p.engine.mixers, nil, newMixSource(&p.engine.timebase, pub.tracks[bridge.Audio]).write)
	listener.of = of
	return &claimMix{pub, listener}
}

func (s *sendClaim) stopMix() {
	if s.mix != nil {
		s.mix.listener.stop()
		s.mix = nil
	}
}

// audioLine returns the m-line of the claim's audio, or nil.
func (s *sendClaim) audioLine() *line {
	for _, n := range s.needs {
		if n.kind == audio {
			return n.line
		}
	}
	return nil
}
