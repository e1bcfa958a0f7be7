package bridge

import (
	"cmp"
	"slices"
	"time"
)

// inherit makes a new room what another one was. Its people are expected.
func (r *room) inherit(s State) {
	e := s.Settings
	r.version = s.Version + 1<<20 // newer than anything that the other has told anybody
	r.created, r.joined, r.locked = e.Created, e.Joined, e.Locked
	r.banned, r.sent, r.bans = setOfKeys(e.Banned), setOfKeys(e.Sent), len(e.Banned)
	r.gone, r.reopened = s.Gone, true
	r.loadMutes(e.ForcedMutes)
	r.allowRejoin(e.Rejoining...)
	now := time.Now()
	r.endAt(e.Ends, now)
	r.clock.empty = now.Add(r.spec.EmptyTimeout)
	r.mergeChatAndDocs(s)
	r.expect(s)
	r.sortStreams(s.Publications)
}

// mergeChatAndDocs takes in what another room of the same id kept: messages that this one
// does not have, in the order of their times, and newer documents.
func (r *room) mergeChatAndDocs(s State) {
	known := make(map[MessageID]bool, len(r.chat))
	for _, said := range r.chat {
		known[said.ID] = true
	}
	fresh := slices.DeleteFunc(slices.Clone(s.Chat), func(said Said) bool { return known[said.ID] })
	for _, said := range fresh {
		r.said = max(r.said, said.Number)
		r.keep(said)
		r.tell(said)
	}
	slices.SortStableFunc(r.chat, func(a, b Said) int { return a.At.Compare(b.At) })
	r.catchUp(s.Recent)
	for _, d := range s.Docs {
		old := r.docs[d.Key]
		if d.Version <= old.Version || r.docBytes-old.size()+d.size() > MaxDocs {
			continue
		}
		r.docBytes += d.size() - old.size()
		r.docs[d.Key] = d
		r.tell(DocChanged{Doc: d})
	}
}

// sortStreams puts streams into the order that they had in another room; what was not
// there comes last.
func (r *room) sortStreams(was []Publication) {
	at := make(map[PublicationID]int, len(was))
	for i, p := range was {
		at[p.ID] = i + 1
	}
	slices.SortStableFunc(r.pubOrder, func(a, b *publication) int {
		return cmp.Compare(cmp.Or(at[a.ID], len(was)+1), cmp.Or(at[b.ID], len(was)+1))
	})
}

// claim gives a node's client its seat. It reports false if another node has the
// client now.
func (r *room) claim(c Claim, out *Outbox) (*member, bool) {
	m := r.members[c.Member.Participant.ID]
	switch {
	case m != nil && m.since.After(c.Since):
		return nil, false
	case m != nil && m.expected:
		if r.arrive(m, c, out) {
			return m, true
		}
	case m != nil:
		m.out.End(Errorf(Closed, "you have reconnected on another connection"))
		m.out, m.since = out, c.Since
		r.setAway(m, c.Member.Participant.Away, reseatGrace)
		return m, true
	}
	m = &member{
		Participant: c.Member.Participant, out: out, maxRole: c.Member.Most, extra: c.Member.Extra,
		waiting: c.Member.Waiting, admitted: c.Member.Admitted, of: c.Member.Of, since: c.Since, score: -1,
		silenced: r.takeMutesOf(c.Member.Participant.ID), lastSaid: c.LastSaid,
	}
	m.Talking = false // said again by whoever hears it
	away := m.Away
	m.Away = false
	r.clock.empty, r.emptySince = time.Time{}, time.Time{}
	r.rejoining = slices.DeleteFunc(r.rejoining, func(v Visitor) bool { return v.ID == m.ID })
	r.unsaved = true
	r.members[m.ID] = m
	r.insertByAge(m)
	r.count.participants.Add(1)
	switch {
	case m.waiting:
		r.waiting++
		if !m.admitted {
			r.knocked(m, false)
		}
	case m.counts():
		r.inside++
		r.gone = RemoveDeparted(r.gone, m.ID)
		r.tellOthers(m, Joined{P: m.Participant})
	}
	r.republish(m, c.Publications)
	if away {
		r.setAway(m, true, reseatGrace)
	}
	r.recordAgain(m, c)
	return m, true
}

// recordAgain goes on with a recording, unless who made it has been put into the waiting room.
func (r *room) recordAgain(m *member, c Claim) {
	if c.Recording && m.Can.Has(Managing) && !m.waiting && !r.recording {
		r.record(m, m)
	}
}

// republish gives a member its streams again.
func (r *room) republish(m *member, pubs []Publication) {
	for _, p := range pubs {
		if checkStored(p) == nil && r.pubs[p.ID] == nil && m.pubs < MaxPublications && !m.waiting {
			m.adopt(&p)
			r.publish(m, p)
		}
	}
}

// checkStored is checkPublication for a stream whose tracks may be silenced.
func checkStored(p Publication) error {
	for _, t := range tracks() {
		if p.State(t) == ForceMuted {
			p.set(t, Muted)
		}
	}
	return checkPublication(p)
}

// insertByAge puts a member where it belongs by its age.
func (r *room) insertByAge(m *member) {
	if m.Joined.After(r.youngest) {
		r.youngest = m.Joined
	}
	i := slices.IndexFunc(r.order, func(o *member) bool { return o.Joined.After(m.Joined) })
	if i < 0 {
		i = len(r.order)
	}
	r.order = slices.Insert(r.order, i, m)
}

// rewatch notes again what a client receives, as far as there is such.
func (r *room) rewatch(m *member, watches []Subscription) {
	for _, w := range watches {
		if p := r.pubs[w.ID]; p != nil && m.may(Subscribing) == nil {
			p.watchers[m] = w.Layer
			r.updateWantedLayer(p)
		}
	}
}

// catchUp tells what another half of the room has heard to those who were in this one
// then.
func (r *room) catchUp(lately []Said) {
	known := map[MessageID]bool{}
	for _, all := range [][]Said{r.recent, r.chat} {
		for _, said := range all {
			known[said.ID] = true
		}
	}
	for _, said := range lately {
		if !known[said.ID] {
			r.recent = AppendRecent(r.recent, said)
			r.tellSome(said, func(m *member) bool { return !said.At.Before(m.Joined) })
		}
	}
}

// reseatGrace is how long a seat is kept whose client was away already when its node
// lost the way to the room.
const reseatGrace = 30 * time.Second

// expectGrace is how long a room that was opened anew keeps the places of those whose
// nodes have not brought them yet: as long as an owner keeps those of a node that it
// has lost.
const expectGrace = 5 * time.Second

// expect keeps places for the people of another room of the same id, so that nobody
// is told that they leave and come again while their nodes are on the way. Hidden ones
// are missed by nobody, unless they are seen or heard.
func (r *room) expect(s State) {
	for _, was := range s.Members {
		id := was.Participant.ID
		sends := slices.DeleteFunc(slices.Clone(s.Publications), func(p Publication) bool { return p.Owner != id })
		hidden := was.Participant.Kind.Hidden()
		if hidden && len(sends) == 0 || r.members[id] != nil {
			continue
		}
		m := &member{
			Participant: was.Participant, out: discardOutbox(), maxRole: was.Most, extra: was.Extra,
			waiting: was.Waiting, admitted: was.Admitted, of: was.Of, score: -1, silenced: r.takeMutesOf(id), expected: true,
		}
		m.Talking = false
		r.members[id] = m
		r.insertByAge(m)
		r.count.participants.Add(1)
		switch {
		case hidden:
		case m.waiting:
			r.clock.empty = time.Time{}
			r.waiting++
		default:
			r.clock.empty = time.Time{}
			r.inside++
			r.tellOthers(m, Joined{P: m.Participant})
		}
		r.republish(m, sends)
		r.keepFor(m, expectGrace)
	}
}

// arrive gives somebody who was expected the seat that its node claims, and reports
// false if it has gone in or out meanwhile: then it is as if it came now. The others
// are told what is different.
func (r *room) arrive(m *member, c Claim, out *Outbox) bool {
	if m.waiting != c.Member.Waiting {
		r.remove(m, ByMove, Errorf(Closed, "you have reconnected on another connection"))
		return false
	}
	old := m.Participant
	m.Participant, m.out, m.since, m.expected = c.Member.Participant, out, c.Since, false
	m.Joined, m.Talking = old.Joined, false
	m.maxRole, m.extra, m.admitted, m.lastSaid = c.Member.Most, c.Member.Extra, c.Member.Admitted, c.LastSaid
	delete(r.clock.away, m)
	if m.Away {
		r.keepFor(m, reseatGrace)
	}
	if what := ParticipantChanges(old, m.Participant); what != 0 {
		r.changed(m, what, ParticipantID{})
	}
	for _, p := range slices.Clone(r.pubOrder) {
		if p.owner == m {
			r.renew(p, c.Publications)
		}
	}
	r.republish(m, c.Publications)
	r.recordAgain(m, c)
	return true
}

// renew makes a stream what its member's node says that it sends, and ends it if that is
// nothing.
func (r *room) renew(p *publication, sends []Publication) {
	i := slices.IndexFunc(sends, func(is Publication) bool { return p.ID == is.ID && p.Source == is.Source })
	if i < 0 {
		r.unpublish(p)
		return
	}
	is := sends[i]
	p.owner.adopt(&is)
	if !SamePublication(p.Publication, is) {
		p.Publication = is
		r.tell(PublicationChanged{Pub: is})
		r.updateWantedLayer(p)
	}
}
