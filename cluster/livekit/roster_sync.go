package livekit

import (
	"maps"
	"slices"
	"sync"
	"time"

	"dragoman/bridge"
)

// listAsync calls ListParticipants in a goroutine.
func (r *roster) inquire(own *sync.WaitGroup) {
	r.asking, r.list = true, time.Now().Add(listTime)
	l := listing{before: map[string]string{}}
	if r.conn != nil {
		for _, rp := range r.conn.GetRemoteParticipants() {
			l.before[rp.SID()] = rp.Identity()
		}
	}
	own.Go(func() {
		l.all, l.err = r.server.list(r.ctx, r.theirs)
		select {
		case r.listed <- l:
		case <-r.ctx.Done():
		}
	})
}

// applyListing marks participants as stale that the SDK lists but the API does not. The SDK misses those who left
// while the server was unreachable.
func (r *roster) compare(l listing) {
	r.asking = false
	if l.err != nil {
		r.log.Debug("could not list the participants of a LiveKit room", "err", l.err)
		return
	}
	if r.idle && len(l.all) > 0 {
		r.idle, r.next = false, time.Now()
	}
	clear(r.ghosts)
	for sid, who := range l.before {
		if l.all[who] == nil {
			r.ghosts[sid] = true
		}
	}
	r.look(time.Now())
}

// sync updates the local room to match the LiveKit room.
func (r *roster) look(now time.Time) {
	if r.conn == nil {
		return
	}
	if lost, is := r.feed.lostAt(); is {
		r.away(lost)
		if now.Sub(lost) > keepTime {
			r.leaveAll(bridge.ByLoss)
		}
		r.status.set(Connecting, nil)
		return
	}
	r.status.set(Up, nil)
	if r.feed.back.CompareAndSwap(true, false) {
		if sid := r.conn.LocalParticipant.SID(); sid == r.sid {
			r.grace = time.Time{} // the session was resumed without loss
		} else {
			r.sid = sid
		}
		r.list = now
	}
	there := r.there()
	for who, p := range there {
		s := r.seats[who]
		if s == nil {
			s = r.newSeat(p)
			r.seats[who] = s
		}
		p.follows(s.person)
		s.person = p
		r.show(s, now)
	}
	for who, s := range r.seats {
		if _, is := there[who]; is {
			continue
		}
		switch {
		case now.Before(r.grace) && s.session != nil: // it may still be reconnecting
		case !r.grace.IsZero() && s.away:
			r.leave(s, bridge.ByLoss)
			delete(r.seats, who)
		default:
			r.leave(s, bridge.ByWish)
			delete(r.seats, who)
		}
	}
	r.catchUp(now)
	r.talk(now)
}

// importable returns the participants to add to the local room, by identity.
func (r *roster) there() map[string]person {
	all := map[string]person{}
	sids := map[string]bool{}
	for _, rp := range r.conn.GetRemoteParticipants() {
		p := personOf(rp)
		switch {
		case p.identity == "" || len(p.identity) > maxTheirs || r.ghosts[p.sid]:
		case r.server.imports(r.cluster, p):
			all[p.identity] = p
		default:
			sids[p.sid] = true
			if !r.looped[p.sid] {
				r.count.looped.Add(1)
			}
		}
	}
	r.looped = sids
	return all
}

// handleChat forwards a public message from LiveKit to the local room.
func (r *roster) said(c chat) {
	r.keys = append(r.keys, c.from+"/"+c.key)
	if len(r.keys) > maxKeys {
		r.keys = slices.Delete(r.keys, 0, len(r.keys)-maxKeys)
	}
	r.look(time.Now())
	switch {
	case r.deliver(c) || r.conn == nil || r.conn.GetParticipantByIdentity(c.from) != nil: // delivered, or its author is not imported
	case len(r.early) >= maxEarly:
		r.count.dropped.Add(1)
	default: // the message arrived before its author was announced
		r.early = append(r.early, early{c, time.Now().Add(earlyTime)})
	}
}

// deliver posts a message as its author. It reports false if the author is not in the local room.
func (r *roster) deliver(c chat) bool {
	s := r.seats[c.from]
	if s == nil || s.session == nil {
		return false
	}
	if !s.waiting && r.do(s, bridge.Say{ID: messageID(r.server.Name, c.from, c.key), Text: c.text}) {
		r.count.chats.Add(1)
	}
	return true
}

// earlyChat is a message whose author LiveKit has not announced yet.
type early struct {
	chat
	due time.Time // when to drop the message
}

// LiveKit announces participants who publish nothing up to three seconds after they join.
const (
	earlyTime = 5 * time.Second
	maxEarly  = 64
)

// deliverEarlyChat delivers the held messages whose authors are now known, and drops the expired ones.
func (r *roster) catchUp(now time.Time) {
	r.early = slices.DeleteFunc(r.early, func(e early) bool {
		if r.deliver(e.chat) {
			return true
		}
		over := now.After(e.due)
		if over {
			r.count.dropped.Add(1)
		}
		return over
	})
}

// handleNodeMessage handles a message from a room actor on any node.
func (r *roster) noted(n heardNote) {
	switch n.topic {
	case topicSpeakers:
		r.speaks[n.source] = speakers{who: n.note.Speakers, at: time.Now()}
		r.talk(time.Now())
	case topicWebhook:
		r.list = time.Now()
		nudge(r.ask)
	case topicWhisper:
		s := r.seats[n.note.Identity]
		if s == nil || s.session == nil || s.waiting || slices.Contains(r.keys, n.note.Identity+"/"+n.note.Key) {
			return
		}
		if r.do(s, bridge.Say{ID: messageID(r.server.Name, n.note.Identity, n.note.Key), To: n.note.To, Text: n.note.Text}) {
			r.count.chats.Add(1)
		}
	}
}

// syncTalking updates the members' talking state from the speaker reports of all nodes.
func (r *roster) talk(now time.Time) {
	maps.DeleteFunc(r.speaks, func(_ bridge.ParticipantID, s speakers) bool { return now.Sub(s.at) > speakerTime })
	on := map[string]bool{}
	for _, s := range r.speaks {
		for _, who := range s.who {
			on[who] = true
		}
	}
	for who, s := range r.seats {
		talks := on[who] && s.audible()
		if s.session != nil && !s.waiting && s.talking != talks && r.do(s, bridge.ReportTalking{On: talks}) {
			s.talking = talks
		}
	}
}
