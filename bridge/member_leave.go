package bridge

import (
	"slices"
	"time"
)

// remove removes a member, ends its session with err and notifies the others.
func (r *room) remove(m *member, why Reason, err error) {
	if r.lock.on && m.keepsPlace() && m.isDisplaced(why) {
		r.lock.allowRejoin(time.Now(), visitorOf(m.Participant))
		r.changes.mark()
	}
	if why == ByModerator && m.isEntry() { // its players must not return in place of disconnected ones
		r.lock.rejoining = slices.DeleteFunc(r.lock.rejoining, m.sharesEntry)
	}
	if why == ByLoss && m.nodeLost() && !m.Kind.Hidden() {
		r.noteSplit()
	}
	r.endReading(m)
	r.leaveStay(m, why)
	r.dropGroupObjection(m, why)
	r.expediteDecisions(m)
	r.attendances.store(m)
	r.changes.unsaved = r.changes.unsaved || r.lock.on // the checkpoint lists the participants inside
	m.out.End(err)
	m.Talking = false // Left carries this state too
	r.awaitSuccessor(m, why)
	if why == ByModerator {
		r.endCompanions(m, Kicked{})
	} else if why == ByLoss && m.isDisplaced(why) { // its node may claim it again
		r.members.lastNodeLoss = time.Now()
		r.endCompanions(m, Ended{Reason: ByShutdown})
	}
	r.releaseMember(m)
	delete(r.members.byID, m.ID)
	r.members.order = slices.DeleteFunc(r.members.order, func(o *member) bool { return o == m })
	r.addToGauge(m, -1)
	r.announceDeparture(m, m.waiting, why)
	r.removeWithEntry(m, why, err)
}

// isDisplaced reports whether a member leaves because its node has stopped or is lost.
func (m *member) isDisplaced(why Reason) bool {
	return why == ByShutdown || why == ByLoss && (m.expected || m.nodeLost())
}

// removeHidden removes the matching hidden members that belong to clients. Internal services stay.
func (r *room) removeHidden(match func(*member) bool) {
	var gone []*member
	for _, o := range r.members.order {
		belongsToClient := o.maxRole == NoRole
		if o.isUnseen() && belongsToClient && match(o) {
			gone = append(gone, o)
		}
	}
	for _, o := range gone {
		r.remove(o, ByModerator, Errorf(Closed, "you are not in the room any more"))
	}
}

// releaseMember ends a member's companions, publications, subscriptions, grace period and recording.
func (r *room) releaseMember(m *member) {
	r.endCompanions(m, Ended{Reason: ByMove})
	r.unpublishAll(m)
	for _, p := range r.pubOrder {
		r.removeSubscriber(p, m)
	}
	delete(r.deadlines.away, m)
	r.removeRecorder(m)
}

// announceDeparture updates the counts and notifies the others after a member has left the room or the waiting
// room. The member is already removed from r.members, or is now waiting.
func (r *room) announceDeparture(m *member, waited bool, why Reason) {
	switch {
	case m.isHiddenOccupant():
	case m.Kind.Hidden():
		return
	case waited:
		r.members.waiting--
		if !m.admitted {
			r.announceWaiting(m, true)
		}
	default:
		r.members.inside--
		if r.speaker == m.ID {
			r.speaker = ParticipantID{}
		}
		r.gone = AddDeparted(r.gone, m.Participant, time.Now())
		r.announceLeft(m, Left{P: m.Participant, Reason: why, By: m.kick.By, Text: m.kick.Reason, Banned: m.kick.Banned})
	}
	r.checkEmpty(m, waited, why, time.Now())
}

// setAway records that a member's connection is lost or restored.
func (r *room) setAway(m *member, away bool, grace time.Duration) {
	delete(r.deadlines.away, m)
	if away {
		r.deadlines.startGrace(m, grace)
	} else {
		m.attendance.Absence = Absence{}
	}
	if m.Away != away {
		m.Away, m.MissedRecording = away, away && m.MissedRecording
		if away && m.Stream.Notified != m.Stream.Cleared { // the notice may have been lost with the connection
			m.dropStreamNotice()
		}
		r.announceChange(m, PresenceChanged, ParticipantID{})
	}
}

// nodeLost reports whether a member's events have no reader, because its node is lost or has not claimed the
// member yet.
func (m *member) nodeLost() bool {
	q := m.out.nodeQueue
	if q == nil {
		return false
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.lost != nil
}

// reconnects reports whether m is a new connection of o's client.
func (m *member) reconnects(o *member) bool {
	sameClient := m.Dialect == o.Dialect && m.User == o.User && (m.User != "" || m.Name == o.Name)
	return sameClient && o.attendance.compare(&m.attendance, true) != otherPerson
}

// dropStaleMember removes the membership that a new member had on a lost node. A client can rejoin before that
// membership expires, and would then be in the room twice.
func (r *room) dropStaleMember(m *member) {
	if m.Kind.Hidden() || m.isEntry() {
		return
	}
	i := slices.IndexFunc(r.members.order, func(o *member) bool { return o != m && m.reconnects(o) && o.nodeLost() })
	if i >= 0 {
		r.remove(r.members.order[i], ByLoss, Errorf(Closed, "you have reconnected on another connection"))
	}
}
