package bridge

import (
	"slices"
	"time"
)

// remove takes a member's seat. Its session ends with err; the others are told.
func (r *room) remove(m *member, why Reason, err error) {
	if m.counts() && (why == ByShutdown || why == ByLoss && (m.expected || m.cutOff())) {
		r.allowRejoin(visitorOf(m.Participant))
	}
	r.rememberMutes(m)
	r.unsaved = r.unsaved || r.locked // the checkpoint lists who is inside
	m.out.End(err)
	m.Talking = false // Left says so, too
	r.forget(m)
	delete(r.members, m.ID)
	r.order = slices.DeleteFunc(r.order, func(o *member) bool { return o == m })
	r.count.participants.Add(-1)
	r.tellGone(m, m.waiting, why)
	r.removeHidden(func(o *member) bool { return o.of == m.ID })
}

// removeHidden takes the seats of hidden ones that are clients' and match.
func (r *room) removeHidden(match func(*member) bool) {
	var gone []*member
	for _, o := range r.order {
		if o.Kind.Hidden() && (o.maxRole == NoRole || !o.of.IsZero()) && match(o) {
			gone = append(gone, o)
		}
	}
	for _, o := range gone {
		r.remove(o, ByModerator, Errorf(Closed, "you are not in the room any more"))
	}
}

// forget ends what a member does in the room.
func (r *room) forget(m *member) {
	r.unpublishAll(m)
	for _, p := range r.pubOrder {
		r.unwatch(p, m)
	}
	delete(r.clock.away, m)
	if r.recorder == m {
		r.record(nil, m)
	}
}

// tellGone tells that a member, who is out of members or waits by now, is not
// inside any more, or that one who waited is gone.
func (r *room) tellGone(m *member, waited bool, why Reason) {
	switch {
	case m.Kind.Hidden():
		return
	case waited:
		r.waiting--
		if !m.admitted {
			r.knocked(m, true)
		}
	default:
		r.inside--
		if r.speaker == m.ID {
			r.speaker = ParticipantID{}
		}
		r.gone = AddDeparted(r.gone, m.Participant, time.Now())
		r.tellOthers(m, Left{P: m.Participant, Reason: why, By: m.kick.By, Text: m.kick.Reason})
	}
	r.emptied(time.Now())
}

// setAway notes that a member's connection is lost or back.
func (r *room) setAway(m *member, away bool, grace time.Duration) {
	delete(r.clock.away, m)
	if away {
		r.keepFor(m, grace)
	}
	if m.Away != away {
		m.Away = away
		r.changed(m, PresenceChanged, ParticipantID{})
	}
}

// cutOff reports whether nobody reads what a member is told: its node is lost, or is still
// to say that it has it.
func (m *member) cutOff() bool {
	t := m.out.trunk
	if t == nil {
		return false
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.lost != nil
}

// samePerson reports whether two members are one person: the same user, or a guest of the same
// name from the same address.
func (m *member) samePerson(o *member) bool {
	return m.Dialect == o.Dialect && m.User == o.User && (m.User != "" || m.Name == o.Name && m.Remote == o.Remote && m.Remote.IsValid())
}

// dropStaleSeat removes the seat that a new member had on a lost node. A client can rejoin
// before that seat expires, and would then be in the room twice.
func (r *room) dropStaleSeat(m *member) {
	if m.Kind.Hidden() {
		return
	}
	i := slices.IndexFunc(r.order, func(o *member) bool { return o != m && m.samePerson(o) && o.cutOff() })
	if i >= 0 {
		r.remove(r.order[i], ByLoss, Errorf(Closed, "you have reconnected on another connection"))
	}
}
