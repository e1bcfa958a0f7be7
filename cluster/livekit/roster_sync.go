package livekit

import (
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/livekit/protocol/livekit"

	"dragoman/bridge"
)

// listAsync calls ListParticipants in a goroutine.
func (r *roster) listAsync(own *sync.WaitGroup) {
	r.asking, r.list = true, time.Now().Add(listTime)
	l := listing{before: map[string]string{}}
	if r.conn != nil {
		for _, rp := range r.conn.GetRemoteParticipants() {
			l.before[rp.SID()] = rp.Identity()
		}
	}
	own.Go(func() {
		l.all, l.err = r.server.list(r.ctx, r.remoteRoom)
		select {
		case r.listed <- l:
		case <-r.ctx.Done():
		}
	})
}

// applyListing marks participants as stale that the SDK lists but the API does not. The SDK misses those who left
// while the server was unreachable.
func (r *roster) applyListing(l listing) {
	r.asking = false
	if l.err != nil {
		r.log.Debug("could not list the participants of a LiveKit room", "err", l.err)
		return
	}
	if r.idle && len(l.all) > 0 {
		r.idle, r.next = false, time.Now()
	}
	clear(r.stale)
	for sid, who := range l.before {
		if l.all[who] == nil {
			r.stale[sid] = true
		}
	}
	r.sync(time.Now())
}

// sync updates the local room to match the LiveKit room.
func (r *roster) sync(now time.Time) {
	if r.conn == nil {
		return
	}
	if lost, is := r.feed.lostAt(); is {
		r.markAway(lost)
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
	there := r.importable()
	for who, p := range there {
		m := r.members[who]
		if m == nil {
			m = r.newMember(p)
			r.members[who] = m
		}
		p.keepFirstCamera(m.info)
		m.info = p
		r.syncMember(m, now)
	}
	for who, m := range r.members {
		if _, is := there[who]; is {
			continue
		}
		switch {
		case now.Before(r.grace) && m.session != nil: // it may still be reconnecting
		case !r.grace.IsZero() && m.away:
			r.leave(m, bridge.ByLoss)
			delete(r.members, who)
		default:
			r.leave(m, bridge.ByWish)
			delete(r.members, who)
		}
	}
	r.deliverEarlyChat(now)
	r.syncTalking(now)
}

// importable returns the participants to add to the local room, by identity.
func (r *roster) importable() map[string]participantInfo {
	all := map[string]participantInfo{}
	sids := map[string]bool{}
	for _, rp := range r.conn.GetRemoteParticipants() {
		p := participantInfoOf(rp)
		switch {
		case p.identity == "" || len(p.identity) > maxRemoteName || r.stale[p.sid]:
		case r.server.imports(r.cluster, p):
			all[p.identity] = p
		case p.kind == livekit.ParticipantInfo_EGRESS: // a recorder is not imported, but is no loop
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
func (r *roster) handleChat(c chat) {
	r.keys = append(r.keys, c.from+"/"+c.key)
	if len(r.keys) > maxKeys {
		r.keys = slices.Delete(r.keys, 0, len(r.keys)-maxKeys)
	}
	r.sync(time.Now())
	switch {
	case r.deliver(c) || r.conn == nil || r.conn.GetParticipantByIdentity(c.from) != nil: // delivered, or its author is not imported
	case len(r.early) >= maxEarly:
		r.count.dropped.Add(1)
	default: // the message arrived before its author was announced
		r.early = append(r.early, earlyChat{c, time.Now().Add(earlyTime)})
	}
}

// deliver posts a message as its author. It reports false if the author is not in the local room.
func (r *roster) deliver(c chat) bool {
	m := r.members[c.from]
	if m == nil || m.session == nil {
		return false
	}
	if !m.waiting && r.do(m, bridge.Say{ID: messageID(r.server.Name, c.from, c.key), Text: c.text}) {
		r.count.chats.Add(1)
	}
	return true
}

// earlyChat is a message whose author LiveKit has not announced yet.
type earlyChat struct {
	chat
	due time.Time // when to drop the message
}

// LiveKit announces participants who publish nothing up to three seconds after they join.
const (
	earlyTime = 5 * time.Second
	maxEarly  = 64
)

// deliverEarlyChat delivers the held messages whose authors are now known, and drops the expired ones.
func (r *roster) deliverEarlyChat(now time.Time) {
	r.early = slices.DeleteFunc(r.early, func(e earlyChat) bool {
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
func (r *roster) handleNodeMessage(n receivedMessage) {
	switch n.topic {
	case topicSpeakers:
		r.speaks[n.source] = speakers{who: n.note.Speakers, at: time.Now()}
		r.syncTalking(time.Now())
	case topicWebhook:
		r.list = time.Now()
		signal(r.listNow)
	case topicWhisper:
		m := r.members[n.note.Identity]
		if m == nil || m.session == nil || m.waiting || slices.Contains(r.keys, n.note.Identity+"/"+n.note.Key) {
			return
		}
		if r.do(m, bridge.Say{ID: messageID(r.server.Name, n.note.Identity, n.note.Key), To: n.note.To, Text: n.note.Text}) {
			r.count.chats.Add(1)
		}
	}
}

// syncTalking updates the members' talking state from the speaker reports of all nodes.
func (r *roster) syncTalking(now time.Time) {
	maps.DeleteFunc(r.speaks, func(_ bridge.ParticipantID, s speakers) bool { return now.Sub(s.at) > speakerTime })
	on := map[string]bool{}
	for _, s := range r.speaks {
		for _, who := range s.who {
			on[who] = true
		}
	}
	for who, m := range r.members {
		talks := on[who] && m.audible()
		if m.session != nil && !m.waiting && m.talking != talks && r.do(m, bridge.ReportTalking{On: talks}) {
			m.talking = talks
		}
	}
}
