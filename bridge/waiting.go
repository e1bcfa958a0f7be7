package bridge

import (
	"slices"
	"time"
)

// syncWaitingList sends or withdraws the list of waiting participants when a member gains or loses Admitting. The
// had argument holds the member's previous permissions.
func (r *room) syncWaitingList(m *member, had Permissions) {
	can := m.Can.Has(Admitting)
	if m.waiting || can == had.Has(Admitting) {
		return
	}
	for _, o := range slices.Clone(r.order) {
		if o.waiting && !o.admitted {
			r.sendTo(m, Knocked{P: o.Participant, Gone: !can})
		}
	}
}

// needsAdmission reports whether the waiting room applies to a member.
func (r *room) needsAdmission(m *member) bool {
	return r.spec.WaitingRoom || r.spec.Invited && m.grant.Waits
}

// mustWait reports whether a participant was moved to the waiting room and has not been admitted since. Leaving
// and rejoining does not bypass that.
func (r *room) mustWait(m *member) bool {
	scope, _ := r.sentToWaiting.find(m.attendance.identity())
	return scope != notBanned
}

// setMustWait records whether a person must wait again when it rejoins.
func (r *room) setMustWait(a *Attendance, on bool) {
	r.markDirty()
	who := a.identity()
	if who.account != "" || on && !who.isAnonymous() {
		who.address = banKey{}
	}
	if on {
		r.sentToWaiting.add(who, a.Decided.SentBack)
		return
	}
	for _, key := range who.keys() {
		delete(r.sentToWaiting, key)
	}
}

// admitWaiting allows a waiting member, and the other connections of its person, to Enter.
func (r *room) admitWaiting(m *member) {
	r.setMustWait(&m.attendance, false)
	at := r.stamp()
	r.changePerson(m, (*Attendance).sharesPrivileges, func(a *Attendance, o *member) {
		if a.Admitted, a.Decided.Admitted = true, at; o != nil {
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
		return Errorf(Forbidden, "you have not been admitted from the waiting room yet")
	case r.fullFor(m):
		return r.errFull()
	}
	m.Joined = r.uniqueJoinTime(time.Now())
	r.noteJoin(m)
	m.waiting, m.admitted, m.NearBan = false, false, false
	r.waiting--
	r.inside++
	r.unsaved = r.unsaved || r.locked
	r.gone = RemoveDeparted(r.gone, m.ID)
	// Keep r.order sorted by the time of entering.
	r.order = append(slices.DeleteFunc(r.order, func(o *member) bool { return o == m }), m)
	r.broadcastExcept(m, Joined{P: m.Participant})
	r.sendTo(m, Entered{At: r.snapshot(m)})
	return nil
}

func (c Admit) apply(r *room, m *member) error {
	if err := m.checkPermission(Admitting); err != nil {
		return err
	}
	t := r.members[c.Target]
	switch {
	case t == nil:
		return Errorf(NotFound, "there is no such participant")
	case !t.waiting || t.admitted && c.OK:
		return nil // already admitted
	case c.OK:
		r.admitWaiting(t)
	default:
		r.dropPrivileges(t)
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
	t := r.members[c.Target]
	switch {
	case t == nil:
		return Errorf(NotFound, "there is no such participant")
	case t.Kind.Hidden():
		return Errorf(NotSupported, "this participant cannot be moved to the waiting room")
	}
	var all []*member
	at := r.stamp()
	r.changePerson(t, (*Attendance).isPerson, func(a *Attendance, o *member) {
		if a.Admitted, a.Decided.SentBack = false, at; o == t || o != nil && o != m && !o.Kind.Hidden() {
			all = append(all, o)
		}
	})
	for _, o := range all {
		r.sendToWaiting(o)
	}
	return nil
}

func (r *room) sendToWaiting(t *member) {
	switch {
	case t.waiting && !t.admitted:
		return
	case t.waiting:
		t.admitted = false
		r.setMustWait(&t.attendance, true)
		r.sendTo(t, Knocked{P: t.Participant})
		r.announceWaiting(t, false)
		return
	}
	t.Talking, t.Hand = false, time.Time{}
	away, lost := r.deadlines.away[t]
	r.releaseMember(t)
	if lost {
		r.deadlines.away[t] = away
	}
	t.waiting = true
	r.unsaved = r.unsaved || r.locked
	r.waiting++
	r.setMustWait(&t.attendance, true)
	r.removeHidden(func(o *member) bool { return o.parent == t.ID })
	r.announceDeparture(t, false, ByModerator)
	t.Participant = withoutGroup(t.Participant)
	r.sendTo(t, Knocked{P: t.Participant})
	r.announceWaiting(t, false)
}

func (c SetWaitingRoom) apply(r *room, m *member) error {
	if err := m.checkPermission(Managing); err != nil {
		return err
	}
	if r.spec.WaitingRoom == c.On {
		return nil
	}
	r.spec.WaitingRoom = c.On
	r.markDirty()
	r.broadcast(RoomChanged{Room: r.info(), By: m.actorID()})
	r.applyWaitingRoom()
	return nil
}

// applyWaitingRoom runs after the waiting room was switched on or off.
func (r *room) applyWaitingRoom() {
	clear(r.sentToWaiting)
	for _, o := range slices.Clone(r.order) {
		knocks := o.waiting && !o.admitted
		if knocks && !r.needsAdmission(o) && !o.attendance.mayBeBanned() {
			r.admitWaiting(o)
		}
	}
}
