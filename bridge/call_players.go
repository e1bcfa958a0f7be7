package bridge

import (
	"sync"
	"time"
)

// playerCalls combines the calls of a node's players, so that an entry has one call on each node. That call has the
// measurements of one player at a time, and ends with the last player.
type playerCalls struct {
	mu  sync.Mutex // keeps the reports in order; taken after the mutex of sessionState
	all map[playerCallKey]*playerCall
}

type playerCallKey struct {
	room  RoomID
	entry ParticipantID
}

type playerCall struct {
	id       UUID
	first    ParticipantID // replaces the entry's id, with which the calls of other nodes would count as reconnects
	players  int
	arrived  bool // a report had Arrived
	measured UUID // the Call.ID of the player whose reports are passed on; zero until another one takes over
	until    time.Time
}

// addPlayer counts the call of a player until its last report.
func (p *playerCalls) addPlayer(c Call, player ParticipantID) {
	p.mu.Lock()
	defer p.mu.Unlock()
	key := playerCallKey{c.Room, c.Participant}
	if p.all[key] == nil {
		p.all[key] = &playerCall{id: c.ID, first: player}
	}
	p.all[key].players++
}

// forwardReport passes a player's report on as one of the combined call, or drops it.
func (p *playerCalls) forwardReport(r CallReport, report func(CallReport)) {
	p.mu.Lock()
	defer p.mu.Unlock()
	key := playerCallKey{r.Room, r.Participant}
	c := p.all[key]
	if c.measured.IsZero() && !r.From.Before(c.until) {
		c.measured = r.ID
	}
	isMeasured := c.measured == r.ID
	if r.Ended {
		c.players--
		if isMeasured {
			c.measured = UUID{}
		}
	}
	switch {
	case isMeasured:
	case c.players == 0: // its period overlaps one that was reported
		r = CallReport{Call: r.Call, From: c.until, To: r.To, Reason: r.Reason}
	default:
		return
	}
	r.Arrived, c.arrived = !c.arrived, true
	r.ID, r.Participant, c.until = c.id, c.first, r.To
	if r.Ended = c.players == 0; r.Ended {
		delete(p.all, key)
	}
	report(r)
}
