package bridge

import "time"

// endWarnings returns how long before its end a room sends Ending, longest first.
func endWarnings() [2]time.Duration { return [...]time.Duration{5 * time.Minute, time.Minute} }

// next returns the earliest of these and the other deadlines. Without one, it returns a time up to an hour away.
func (d *deadlines) next(others ...time.Time) time.Time {
	next := time.Time{}
	sooner := func(t time.Time) {
		if !t.IsZero() && (next.IsZero() || t.Before(next)) {
			next = t
		}
	}
	l := &d.lapses
	for _, t := range [...]time.Time{d.warn, d.empty, d.absent, d.recorders, l.lock, l.microphones, l.waitingRoom, l.chat, l.screens} {
		sooner(t)
	}
	for _, t := range others {
		sooner(t)
	}
	for _, t := range l.bans {
		sooner(t)
	}
	for _, t := range d.away {
		sooner(t)
	}
	if next.IsZero() && d.armed.After(time.Now()) {
		return d.armed
	}
	if next.IsZero() {
		return time.Now().Add(time.Hour)
	}
	return next
}

// noteJoin cancels the empty-room timeout and records the first join, from which the time limit counts. The first
// participant is not a member yet and gets the end time from its snapshot.
func (r *room) noteJoin(m *member) {
	r.noteArrival(m)
	r.noteMeetingStart(m)
	if m.Dependent || !r.firstJoin.IsZero() {
		return
	}
	now := m.Joined
	r.firstJoin = now
	r.changes.mark()
	if r.spec.Limit <= 0 {
		return
	}
	if end := now.Add(r.spec.Limit); r.ends.IsZero() || end.Before(r.ends) {
		r.setEnd(end, now)
		r.broadcast(Ending{At: end})
	}
}

// setEnd sets the room's end time; zero means none.
func (r *room) setEnd(t, now time.Time) {
	r.ends = t
	r.changes.mark()
	r.deadlines.scheduleWarning(r.ends, now)
}

func (d *deadlines) scheduleWarning(ends, now time.Time) {
	d.warn = time.Time{}
	if ends.IsZero() {
		return
	}
	for _, before := range endWarnings() {
		if t := ends.Add(-before); t.After(now) {
			d.warn = t
			return
		}
	}
}

// checkEmpty runs after a member has left the room or, if waited is set, the waiting room. If no participant is inside,
// it unlocks the room, because none could unlock it later, and starts the timeout of the meeting. If no participant is
// waiting either, it starts that of the room. A room with Spec.Keep has the latter only while dependents are left in it.
func (r *room) checkEmpty(left *member, waited bool, why Reason, now time.Time) {
	if !left.Kind.Hidden() {
		r.unlockIfEmpty()
	}
	if left.occupies() {
		r.noteVacancy(left, waited, why)
	}
	if r.members.holdsMeeting() {
		return
	}
	forRoom, forMeeting := left.returnTimes(why, r.spec.EmptyTimeout)
	if left.occupies() {
		r.heldOpen = waited && !r.deadlines.absent.IsZero()
		if !r.heldOpen {
			r.awaitReturn(forMeeting)
		}
	}
	switch {
	case r.members.isOccupied():
	case r.spec.Keep && !r.members.hasDependents():
		r.deadlines.empty = time.Time{}
	case !left.Dependent:
		r.deadlines.empty = now.Add(forRoom)
	}
}

// returnTimes returns how long an empty room and its meeting wait for a member that has left.
func (m *member) returnTimes(why Reason, usual time.Duration) (forRoom, forMeeting time.Duration) {
	extended := max(usual, reclaimGrace) // some rooms would end before the client has reconnected
	switch {
	case m.isDisplaced(why):
		return extended, rejoinTime
	case m.Consent == ConsentNo:
		return extended, extended
	}
	return usual, usual
}

func (c Touch) apply(r *room, m *member) error {
	if err := m.checkPermission(0); err != nil {
		return err
	}
	if r.deadlines.empty.IsZero() {
		return nil
	}
	r.deadlines.empty = time.Now().Add(r.emptyGrace())
	r.changes.markSoon() // for Vacancy.RoomEnds
	return nil
}

// emptyGrace returns how long the room may stay empty.
func (r *room) emptyGrace() time.Duration {
	if r.firstJoin.IsZero() && len(r.gone) == 0 {
		return r.spec.NeverJoined
	}
	return r.spec.EmptyTimeout
}

// startGrace keeps a disconnected member in the room for the grace period.
func (d *deadlines) startGrace(m *member, grace time.Duration) {
	if d.away == nil {
		d.away = map[*member]time.Time{}
	}
	d.away[m] = time.Now().Add(grace)
}
