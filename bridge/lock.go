package bridge

import (
	"slices"
	"time"
)

// rejoinTime is how long participants whose node was stopped or lost may rejoin a locked room. The room stays
// locked for that time even if it is empty.
const rejoinTime = 10 * time.Minute

// checkLock returns RoomLocked unless a joining member has a moderator's credential or was inside.
func (r *room) checkLock(m *member, a admission, past []earlier) error {
	exempt := a.moderatorSecret || a.trusted || m.isRelay(a)
	if !r.locked || exempt {
		return nil
	}
	old := r.members[m.ID]
	replaces := old != nil && (!old.attendance.hasLeft() || old.attendance.isAdmitted())
	wasInside := func(o earlier) bool {
		moderates := a.isVerified() && !o.mayBeBanned()
		return o.passesPrivilegesTo(&m.attendance) && (moderates || o.passesLock(r.decided.Locked))
	}
	if replaces || slices.ContainsFunc(past, wasInside) || len(r.findRejoining(m)) > 0 {
		return nil
	}
	return Errorf(RoomLocked, "the room is locked")
}

// allowRejoin lets participants who were disconnected by the server pass the lock once.
func (r *room) allowRejoin(visitors ...Visitor) {
	if !r.locked || len(visitors) == 0 {
		return
	}
	r.rejoining = append(r.rejoining, visitors...)
	r.deadlines.rejoin = time.Now().Add(rejoinTime)
	r.markDirty()
}

// findRejoining returns the entries of r.rejoining that belong to a joining member. Clients of some dialects send their
// name only after joining, and checkpoints of older versions have no attendances.
func (r *room) findRejoining(m *member) (own []ParticipantID) {
	if len(r.rejoining) == 0 {
		return nil
	}
	joiner, identified := visitorOf(m.Participant), map[ParticipantID]bool{}
	r.eachAttendance(func(a *Attendance, _ *member) {
		if same := a.isPerson(&m.attendance); same || !a.identity().isAnonymous() && !a.Shared {
			identified[a.Visitor.ID] = same
		}
	})
	var byName []ParticipantID
	for _, v := range r.rejoining {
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
	r.unsaved = r.unsaved || r.locked && m.isInside()
	if own := r.findRejoining(m); len(own) > 0 && !m.Kind.Hidden() {
		r.rejoining = slices.DeleteFunc(r.rejoining, func(v Visitor) bool { return slices.Contains(own, v.ID) })
		r.markDirty()
	}
}

// unlockIfEmpty lifts the lock when the last participant is gone, so that the room can be used again.
func (r *room) unlockIfEmpty() {
	if r.locked && len(r.rejoining) == 0 && r.countIndependent() == 0 {
		r.locked = false
		r.markDirty()
		r.broadcast(RoomChanged{Room: r.info()})
	}
}

// expireRejoining stops waiting for disconnected participants.
func (r *room) expireRejoining() {
	waited := len(r.rejoining) > 0
	r.rejoining, r.deadlines.rejoin = nil, time.Time{}
	if waited {
		r.markDirty()
		r.unlockIfEmpty()
	}
}

// pruneRejoining stops waiting for the participants who have lost their admission in another copy of the room.
func (r *room) pruneRejoining() {
	for i := range r.absent {
		if a := &r.absent[i]; !a.Admitted && a.Decided.Dropped != 0 {
			r.rejoining = slices.DeleteFunc(r.rejoining, func(v Visitor) bool { return v.ID == a.Visitor.ID })
		}
	}
}
