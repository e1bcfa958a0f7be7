package bridge

import (
	"slices"
	"time"
)

// needsAdmission reports whether the waiting room applies to a member.
func (r *room) needsAdmission(m *member) bool {
	if m.isDispatched() {
		return false
	}
	return r.spec.WaitingRoom || r.spec.Invited && m.grant.Waits && !r.isAddressOpen()
}

// knocks reports whether a member is on the moderators' list of waiting participants.
func (m *member) knocks() bool { return m.waiting && !m.admitted && !m.isPlayer() }

// isSentBack reports whether a moderator has sent the person to the waiting room, and has not admitted it since.
func (a *Attendance) isSentBack() bool { return a.Decided.SentBack > a.Decided.Admitted }

// findSentBack returns when the person of these attendances was sent to the waiting room. It returns zero if the person
// was admitted afterwards, or the waiting room was switched.
func (r *room) findSentBack(past []earlier) (at Stamp) {
	released := r.decided.Settings[keyWaitingRoom]
	for _, o := range past {
		at.advance(o.Decided.SentBack)
		released.advance(o.Decided.Admitted)
	}
	if at <= released {
		return 0
	}
	return at
}

// admitWaiting allows a waiting member, and the other connections of its person, to Enter.
func (r *room) admitWaiting(m *member) {
	at, limit := r.stamp(), r.nextChatLimit(m)
	r.attendances.changePerson(m, (*Attendance).sharesPrivileges, func(a *Attendance, o *member) {
		a.Admitted, a.Decided.Admitted, a.Chat = true, at, limit
		a.Exclusive = false
		if o != nil {
			r.allowEnter(o)
		}
	})
}

func (r *room) allowEnter(m *member) {
	if m.waiting && !m.admitted {
		m.admitted = true
		r.sendTo(m, Admitted{})
		r.announceWaiting(m, true)
	}
}

func (c Enter) apply(r *room, m *member) error {
	switch {
	case !m.waiting:
		return nil // already entered
	case !m.admitted:
		return Errorf(Forbidden, "you have not been admitted from the waiting room yet").WithReason("refusal.waiting")
	case r.members.fullFor(m, r.spec.Max):
		return r.spec.errFull()
	}
	m.Joined = r.members.uniqueJoinTime(time.Now(), r.decided.joinFloor())
	r.noteJoin(m)
	m.waiting, m.admitted, m.NearBan = false, false, false
	r.applyChatLimit(m)
	r.noteArrival(m)
	r.members.waiting--
	r.members.inside++
	r.changes.unsaved = r.changes.unsaved || r.lock.on
	r.gone = RemoveDeparted(r.gone, m.ID)
	// Keep r.members.order sorted by the time of entering.
	r.members.order = append(slices.DeleteFunc(r.members.order, func(o *member) bool { return o == m }), m)
	r.dropSuperseded(m)
	r.broadcastExcept(m, Joined{P: m.Participant})
	r.startReading(m)
	r.sendTo(m, Entered{At: r.snapshotForEntry(m)})
	return nil
}

func (c Admit) apply(r *room, m *member) error {
	if err := m.checkPermission(Admitting); err != nil {
		return err
	}
	t := r.members.byID[c.Target]
	switch {
	case t == nil && c.OK && r.admitUnclaimed(c.Target):
	case t == nil:
		return Errorf(NotFound, "there is no such participant").WithReason("refusal.noParticipant")
	case !t.waiting || t.admitted && c.OK:
		return nil // already admitted
	case c.OK:
		r.admitWaiting(t)
	default:
		r.attendances.dropPrivileges(t, r.stamp())
		r.decided.addRemovals(Removal{ID: t.ID, At: r.stamp(), Local: m.actsOnlyLocally(t)})
		r.sendTo(t, Kicked{By: m.actorIDFor(t), Local: m.actsOnlyLocally(t)})
		r.remove(t, Refused, Errorf(Closed, "you were not admitted to the room"))
	}
	return nil
}

func (c SendToWaiting) apply(r *room, m *member) error {
	if err := m.checkPermission(Admitting); err != nil {
		return err
	}
	t := r.members.byID[c.Target]
	switch {
	case t == nil:
		return Errorf(NotFound, "there is no such participant").WithReason("refusal.noParticipant")
	case t.Kind.Hidden():
		return Errorf(NotSupported, "this participant cannot be moved to the waiting room").WithReason("refusal.cannotWait")
	case r.protectsOwner(m, t):
		return errOwner("moved to the waiting room")
	}
	var all []*member
	at := r.stamp()
	r.attendances.changePerson(t, (*Attendance).isPerson, func(a *Attendance, o *member) {
		a.Admitted, a.Decided.SentBack = false, at
		isOtherConnection := o != nil && o != m && !o.Kind.Hidden()
		if o == t || isOtherConnection {
			all = append(all, o)
		}
	})
	for _, o := range all {
		r.sendToWaiting(o)
	}
	return nil
}

func (r *room) sendToWaiting(t *member) {
	r.changes.mark()
	switch {
	case t.waiting && !t.admitted:
		return
	case t.waiting:
		t.admitted = false
		r.sendTo(t, Knocked{P: t.Participant})
		r.announceWaiting(t, false)
		return
	}
	r.endReading(t)
	t.Talking, t.Hand = false, time.Time{}
	t.dropStreamNotice()
	away, lost := r.deadlines.away[t]
	r.endCompanions(t, Kicked{})
	r.releaseMember(t)
	if lost {
		r.deadlines.away[t] = away
	}
	t.waiting = true
	t.returned = true
	r.members.waiting++
	r.announceDeparture(t, false, ByModerator)
	t.Participant = withoutGroup(t.Participant)
	t.endStay()
	r.sendTo(t, Knocked{P: t.Participant})
	r.announceWaiting(t, false)
}

func (c SetWaitingRoom) apply(r *room, m *member) error {
	if err := m.checkPermission(Managing); err != nil {
		return err
	}
	if c.Defines {
		d := r.defined
		d.WaitingRoom = c.On
		r.setDefined(d)
	}
	if r.spec.WaitingRoom == c.On {
		r.confirmRestriction(&r.current.WaitingRoomIn, m)
		return nil
	}
	r.spec.WaitingRoom = c.On
	r.changes.mark()
	r.broadcast(RoomChanged{Room: r.info(), By: m.actorID()})
	r.applyWaitingRoom()
	return nil
}

// applyWaitingRoom runs after the waiting room was switched on or off, or the address was opened.
func (r *room) applyWaitingRoom() {
	for _, o := range slices.Clone(r.members.order) {
		if o.knocks() && !r.needsAdmission(o) && !o.attendance.mayBeBanned() {
			r.admitWaiting(o)
		}
	}
}
