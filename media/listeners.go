package media

import (
	"sync"
	"sync/atomic"

	"dragoman/bridge"
)

// listeners counts the audio subscriptions of each participant, over all its peer connections. The zero value is
// ready to use.
type listeners struct {
	mu  sync.Mutex
	all map[bridge.ParticipantID]*atomic.Int64
}

// add changes a participant's count and returns its counter, which is current until it reaches zero.
func (ls *listeners) add(id bridge.ParticipantID, delta int) *atomic.Int64 {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	if ls.all == nil {
		ls.all = map[bridge.ParticipantID]*atomic.Int64{}
	}
	n := ls.all[id]
	if n == nil {
		n = new(atomic.Int64)
		ls.all[id] = n
	}
	if n.Add(int64(delta)) == 0 {
		delete(ls.all, id)
	}
	return n
}

// listening is a peer's part in listeners.
type listening struct {
	own   int           // the peer's audio subscriptions
	total *atomic.Int64 // the participant's; valid while own is not 0
}

// countAudio updates the count of audio subscriptions after the send claims have changed. The participant's other
// peers apply the count at their next allocation. The lock is held.
func (p *peer) countAudio() {
	n := 0
	for _, s := range p.sends {
		if s.pub != nil && !s.o.NoAudio && !s.wish.Silent {
			n++
		}
	}
	if n == p.listening.own {
		return
	}
	p.listening = listening{own: n, total: p.engine.listeners.add(p.cfg.Owner, n-p.listening.own)}
	p.flow.viewer.markChanged()
	for _, l := range p.lines {
		if l.out != nil {
			p.updateSelective(l.out, p.engine.now())
		}
	}
}

// updateSelective exempts an audio sender from the selection of the loudest voices while the participant has at most
// MaxSpeakers audio subscriptions. Tracks that a client does not receive would otherwise silence those that it does.
// The lock is held.
func (p *peer) updateSelective(snd *sender, now int64) {
	exempt := p.listening.own > 0 && p.listening.total.Load() <= int64(p.engine.cfg.MaxSpeakers)
	if snd.kind != audio || snd.exempt == exempt {
		return
	}
	snd.exempt = exempt
	snd.down.SetSelective(!exempt)
	if snd.track != nil {
		snd.track.Update(now)
		snd.flow.demand.signal()
	}
}
