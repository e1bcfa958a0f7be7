package livekit

import (
	"maps"
	"strings"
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
	r.listing = l.all
	r.deliverSignedNotices(time.Now())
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
	r.view = *r.nextView.Load()
	r.checkOutage(now)
	if r.isConnected() {
		r.syncConnected(now)
	} else {
		r.syncDisconnected(now)
	}
	r.deliverEarlyChat(now)
	r.syncTalking(now)
	r.syncNotices(now)
	r.reportAccess(now)
}

// syncDisconnected still withholds media from new local participants, because the views may be connected.
func (r *roster) syncDisconnected(now time.Time) {
	if lost, is := r.feed.lostAt(); is {
		r.markAway(lost)
		if now.Sub(lost) > keepTime {
			r.leaveAll(bridge.ByLoss)
		}
		r.status.set(Connecting, nil)
	} else if r.conn != nil {
		r.silent = true
		r.markAway(now.Add(iceFailTime))
		r.status.set(Connecting, errSilent)
	}
	if r.conn != nil || r.outage.needsNotice(now) {
		r.discardRejections()
	}
	r.syncLocals(nil, now)
	for _, m := range r.members {
		if m.isInside() {
			r.syncPublications(m, now)
		}
	}
}

func (r *roster) syncConnected(now time.Time) {
	r.status.set(Up, nil)
	if r.feed.back.CompareAndSwap(true, false) {
		if sid := r.conn.LocalParticipant.SID(); sid == r.sid {
			r.grace = time.Time{} // the session was resumed without loss
		} else {
			r.sid, r.gap = sid, true
		}
		r.list = now
	}
	there, puppets := r.importable()
	r.syncLocals(puppets, now)
	for who, p := range there {
		m := r.members[who]
		if m == nil {
			m = r.newMember(p)
			r.members[who] = m
		}
		if p.sid != m.info.sid { // a new session gets the notices again
			m.noticed, m.retry = noticeState{}, time.Time{}
		}
		p.deferReplacements(m.info, now)
		p.placeTracks(r.server.Name, r.room, m.info.places)
		m.info = p
		r.applyPendingMutes(m, now)
		r.syncMember(m, now)
	}
	r.removeMissing(there, now)
	if r.gap && !r.isOutside() {
		r.gap = false
		r.reportGap()
	}
}

// removeMissing removes the members that LiveKit no longer lists.
func (r *roster) removeMissing(there map[string]participantInfo, now time.Time) {
	for who, m := range r.members {
		if _, is := there[who]; is {
			continue
		}
		switch {
		case now.Before(r.grace) && m.session != nil && !m.info.hasSuccessor(there): // it may still be reconnecting
		case !r.grace.IsZero() && m.away:
			r.leave(m, bridge.ByLoss)
			delete(r.members, who)
		default:
			r.leave(m, bridge.ByWish)
			delete(r.members, who)
		}
	}
}

// hasSuccessor reports whether a missing participant has returned under another identity, as the clients of a Dragoman's
// other dialects do after a crash. Its frozen video would otherwise stay beside the new one.
func (p participantInfo) hasSuccessor(there map[string]participantInfo) bool {
	for _, other := range there {
		if other.name == p.name && strings.HasPrefix(p.identity, "~") && strings.HasPrefix(other.identity, "~") {
			return true
		}
	}
	return false
}

// importable returns the participants to add to the local room by identity, and for each of this installation's
// puppets whether it may subscribe.
func (r *roster) importable() (all map[string]participantInfo, puppets map[bridge.ParticipantID]bool) {
	all, puppets = map[string]participantInfo{}, map[bridge.ParticipantID]bool{}
	looped := map[string]bool{}
	for _, rp := range r.conn.GetRemoteParticipants() {
		p := participantInfoOf(rp)
		switch own := p.cameThrough(r.cluster, r.site); {
		case p.identity == "" || len(p.identity) > maxRemoteName || r.stale[p.sid]:
		case p.kind == livekit.ParticipantInfo_EGRESS: // it is announced as a recording
		case own || p.isPuppet() && r.view.links[p.attrs[attrLink]]:
			if id, ok := puppetOf(r.cluster, p.identity); ok && own {
				puppets[id] = p.subscribes
			}
			if looped[p.identity] = true; !r.looped[p.identity] {
				r.count.looped.Add(1)
			}
		default:
			all[p.identity] = p
		}
	}
	r.looped = looped
	return all, puppets
}

// handleNodeMessage handles a message from a room actor on any node.
func (r *roster) handleNodeMessage(n receivedMessage) {
	switch n.topic {
	case topicSpeakers:
		r.speaks[n.source] = speakers{who: n.note.Speakers, at: time.Now()}
		r.syncTalking(time.Now())
	case topicPacket:
		r.sendCaption(n.caption)
	case topicWebhook:
		r.list = time.Now()
		signal(r.listNow)
	case topicAdmission:
		r.handleAdmission(n.note, time.Now())
	case topicNotice:
		r.handleNotice(n.note, time.Now())
	case topicWhisper:
		r.handleChat(chat{key: n.note.Key, from: n.note.Identity, text: n.note.Text, guarded: n.note.Guarded}, n.note.To)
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
		inside := m.session != nil && !m.waiting
		if inside && m.talking != talks && r.do(m, bridge.ReportTalking{On: talks}) {
			m.talking = talks
		}
	}
}
