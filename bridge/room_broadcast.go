package bridge

import "slices"

// This file numbers a room's events, and delivers them to its members and its observer.

// broadcast sends an event to all members except waiting ones.
func (r *room) broadcast(e Event) { r.broadcastIf(e, nil) }

// broadcastExcept is like broadcast, but skips one member.
func (r *room) broadcastExcept(not *member, e Event) {
	r.broadcastIf(e, func(m *member) bool { return m != not })
}

// broadcastIf sends an event to the members that match and are not waiting. A nil match selects all of them.
func (r *room) broadcastIf(e Event, match func(*member) bool) {
	r.version++
	r.notifyObserver(e)
	key := e.key()
	// One message per node: if its link breaks, either all of its members get the event or none does.
	remote := map[*NodeQueue][]uint32{}
	for _, m := range r.members.order {
		switch q := m.out.nodeQueue; {
		case m.waiting || match != nil && !match(m):
		case q != nil && !m.out.Over():
			remote[q] = append(remote[q], m.out.slot)
		case !m.out.push(e, key, r.version):
			r.slow = append(r.slow, m)
		}
	}
	for q, slots := range remote {
		q.push(slots, e, key, r.version)
	}
}

// sendTo sends an event to one member, even if it is waiting.
func (r *room) sendTo(m *member, e Event) {
	r.version++
	if m.isEntry() {
		r.passToPlayers(m, e)
	} else if !m.out.push(e, e.key(), r.version) {
		r.slow = append(r.slow, m)
	}
}

// announceChange sends a participant's new state to the members that can see the participant.
func (r *room) announceChange(m *member, what ChangeMask, by ParticipantID) {
	e := Changed{P: m.Participant, Changes: what, By: by}
	r.outages.noteChange(m)
	switch {
	case m.waiting:
		r.sendTo(m, e)
		if m.knocks() {
			r.announceWaiting(m, false)
		}
	case m.Kind.Hidden():
		r.sendTo(m, e)
	case !m.In.IsZero():
		r.notifyObserver(e)
		r.sendTo(m, e)
	default:
		r.broadcast(e)
	}
	r.announceElsewhere(m, what)
	if m.isEntry() {
		r.syncPlayers(m)
	}
}

// announceElsewhere sends the new state of a participant in a breakout group to the other rooms of the meeting.
func (r *room) announceElsewhere(m *member, what ChangeMask) {
	changedInGroup := !m.In.IsZero() && what&ShownElsewhere != 0
	if m.isInside() && changedInGroup {
		r.broadcastIf(ChangedElsewhere{m.Participant}, func(o *member) bool { return o.In != m.In })
	}
}

// announceWaiting notifies the members with Admitting that m has entered or left the waiting room.
func (r *room) announceWaiting(m *member, gone bool) {
	r.broadcastIf(Knocked{P: m.Participant, Gone: gone}, func(o *member) bool { return o.Can.Has(Admitting) })
}

// announceArrival notifies the others of a new visible member.
func (r *room) announceArrival(m *member) {
	if m.In.IsZero() {
		r.broadcastExcept(m, Joined{P: m.Participant})
		return
	}
	r.notifyObserver(Joined{P: m.Participant})
	r.broadcastExcept(m, Elsewhere{P: m.Participant})
}

// announceLeft notifies the others that a visible member has left the meeting.
func (r *room) announceLeft(m *member, e Left) {
	if m.In.IsZero() {
		r.broadcastExcept(m, e)
		return
	}
	r.notifyObserver(e)
	r.broadcastExcept(m, Elsewhere{P: m.Participant, Gone: true, Kicked: e.Reason == ByModerator, Banned: e.Banned})
}

// syncWaitingList sends or withdraws the list of waiting participants when a member gains or loses Admitting. The
// had argument holds the member's previous permissions.
func (r *room) syncWaitingList(m *member, had Permissions) {
	can := m.Can.Has(Admitting)
	if m.waiting || can == had.Has(Admitting) {
		return
	}
	for _, o := range slices.Clone(r.members.order) {
		if o.knocks() {
			r.sendTo(m, Knocked{P: o.Participant, Gone: !can})
		}
	}
}

func (r *room) notifyObserver(e Event) {
	if r.observer == nil {
		return
	}
	switch e.(type) {
	case RoomChanged, Recording, Joined, Changed, Left, Knocked, Published, PublicationChanged, Unpublished, Ended:
		r.observer(e)
	}
}
