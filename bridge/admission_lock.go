package bridge

import (
	"slices"
	"time"
)

// rejoinTime is how long participants whose node was stopped or lost may rejoin a locked room. The room stays
// locked for that time even if it is empty.
const rejoinTime = 10 * time.Minute

// roomLock is the lock of a room. Decisions has the times at which it was set and lifted.
type roomLock struct {
	on         bool
	rejoining  []Visitor // disconnected by the server while the room was locked
	rejoinEnds time.Time // the end of the wait for them
}

// check returns RoomLocked unless a joining member has a moderator's credential or was inside.
func (l *roomLock) check(m *member, a admission, past []earlier, known *attendanceTable, lockedAt Stamp) error {
	exempt := a.moderatorSecret || a.trusted || m.isRelay(a) || m.isDispatched() || m.isEntry() // see addPlayer
	if !l.on || exempt {
		return nil
	}
	old := known.members.byID[m.ID]
	replaces := old != nil && (!old.attendance.hasLeft() || old.attendance.isAdmitted())
	wasInside := func(o earlier) bool { return o.opensLockFor(m, a, lockedAt) }
	if replaces || slices.ContainsFunc(past, wasInside) || len(l.findRejoining(m, known)) > 0 {
		return nil
	}
	return errLocked()
}

func errLocked() error { return Errorf(RoomLocked, "the room is locked").WithReason("refusal.locked") }

// opensLockFor reports whether an earlier attendance lets a joining member pass the lock.
func (o earlier) opensLockFor(m *member, a admission, lockedAt Stamp) bool {
	moderates := a.isVerified() && !o.mayBeBanned()
	admitted := !o.withholds && o.passesLock(lockedAt)
	// Some clients must reconnect to reach the waiting room.
	goesToWait := o.Visitor.ID == m.ID && o.isSentBack() && o.Decided.SentBack.covers(time.Now().Add(-reloadTime))
	return o.passesPrivilegesTo(&m.attendance) && (moderates || admitted || goesToWait)
}

// allowRejoin lets participants who were disconnected by the server pass the lock once.
func (l *roomLock) allowRejoin(now time.Time, visitors ...Visitor) {
	if l.on && len(visitors) > 0 {
		l.rejoining = append(l.rejoining, visitors...)
		l.rejoinEnds = now.Add(rejoinTime)
	}
}

func (l *roomLock) cancelRejoin(ids ...ParticipantID) {
	l.rejoining = slices.DeleteFunc(l.rejoining, func(v Visitor) bool { return slices.Contains(ids, v.ID) })
}

// findRejoining returns the entries of l.rejoining that belong to a joining member. Clients of some dialects send their
// name only after joining, and a stored checkpoint may have no attendances.
func (l *roomLock) findRejoining(m *member, attendances *attendanceTable) (own []ParticipantID) {
	if len(l.rejoining) == 0 {
		return nil
	}
	joiner, identified := visitorOf(m.Participant), map[ParticipantID]bool{}
	attendances.each(func(a *Attendance, _ *member) {
		if same := a.isPerson(&m.attendance); same || !a.identity().isAnonymous() && !a.Shared {
			identified[a.Visitor.ID] = same
		}
	})
	var byName []ParticipantID
	for _, v := range l.rejoining {
		if same, known := identified[v.ID]; same {
			own = append(own, v.ID)
		} else if !known && byName == nil && v.mayReturnAs(joiner) {
			byName = []ParticipantID{v.ID}
		}
	}
	if own == nil {
		return byName
	}
	return own
}

// noteRejoined updates the participants who may pass the lock after a member has joined.
func (r *room) noteRejoined(m *member) {
	r.changes.unsaved = r.changes.unsaved || r.lock.on && m.isInside()
	if own := r.lock.findRejoining(m, &r.attendances); len(own) > 0 && !m.Kind.Hidden() && !m.isEntry() {
		r.lock.cancelRejoin(own...)
		r.changes.mark()
	}
}

// unlockIfEmpty lifts the lock when the last participant is gone, so that the room can be used again.
func (r *room) unlockIfEmpty() {
	if r.lock.on && len(r.lock.rejoining) == 0 && r.members.countIndependent() == 0 {
		r.lock.on = false
		r.changes.mark()
		r.broadcast(RoomChanged{Room: r.info()})
	}
}

// expireRejoining stops waiting for disconnected participants.
func (r *room) expireRejoining() {
	waited := len(r.lock.rejoining) > 0
	r.lock.rejoining, r.lock.rejoinEnds = nil, time.Time{}
	if waited {
		r.changes.mark()
		r.unlockIfEmpty()
	}
}

// pruneRejoining stops waiting for the participants who have lost their admission in another copy of the room.
func (l *roomLock) pruneRejoining(absent []Attendance) {
	for i := range absent {
		if a := &absent[i]; !a.Admitted && a.Decided.Dropped != 0 {
			l.cancelRejoin(a.Visitor.ID)
		}
	}
}
