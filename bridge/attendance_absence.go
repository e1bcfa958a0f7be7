package bridge

import (
	"slices"
	"time"
)

// This file ends the admission of persons who have left (DECISIONS.md 7).

const (
	// maxAbsence is how long a disconnected person stays admitted while the room runs.
	maxAbsence = 2 * time.Minute
	// reloadTime is how long a disconnected person counts as inside when the room is locked.
	reloadTime = 20 * time.Second
)

// EndAdmission reports that the sender's user has chosen to leave, so that the waiting room and the lock apply to the
// next join. The person's other open connections stay admitted. It requires no permission.
type EndAdmission struct {
	// MayReload is for clients that leave in the same way when they reload. The admission then ends after 20 s, or when
	// the room is locked.
	MayReload bool
	// InAssignedRoom reports that a client with ShowsBreakouts has no move to make; see findMoveDelay.
	InAssignedRoom bool
}

func (c EndAdmission) apply(r *room, m *member) error {
	now := time.Now()
	left := Absence{Since: stampOf(now.Add(-reloadTime)), Expires: stampOf(now)}
	if c.MayReload {
		left.Expires = stampOf(now.Add(reloadTime))
	}
	mayChangeRooms := r.breakouts != nil && m.Shows.Has(ShowsBreakouts)
	if c.MayReload && mayChangeRooms {
		left.Expires += Stamp(c.findMoveDelay(r))
	}
	r.attendances.each(func(a *Attendance, o *member) {
		disconnected := o == nil || o.Away
		isOwnLostConnection := disconnected && m.attends() && m.attendance.isPerson(a)
		if o == m || isOwnLostConnection {
			a.Absence = left
			r.lock.cancelRejoin(a.Visitor.ID)
		}
	})
	r.attendances.expireAdmissions()
	if r.lock.on || r.needsAdmission(m) {
		r.stampDeparture(m)
		r.changes.mark()
	}
	return nil
}

// findMoveDelay returns how much longer the admission of a client lasts that reconnects to change breakout rooms. One that has
// reached its room may choose another, and is then delayed only by the clients that have yet to reach their rooms.
func (c EndAdmission) findMoveDelay(r *room) time.Duration {
	if !c.InAssignedRoom {
		return CrowdDelay(len(r.members.order))
	}
	moving := 0
	for _, o := range r.members.order {
		if o.In != r.breakouts.GroupOf(o.ID) {
			moving++
		}
	}
	return CrowdDelay(moving)
}

// Absence limits the admission of a person who has left. It is zero for one who is present. The JSON form is the stored form.
type Absence struct {
	Since   Stamp `json:"since"` // EndAdmission backdates it, so that any later lock applies
	Expires Stamp `json:"expires"`
}

func (a *Attendance) hasLeft() bool { return a.Absence != Absence{} }

// isAdmitted reports whether the person passes the waiting room.
func (a *Attendance) isAdmitted() bool {
	return a.Admitted && (!a.hasLeft() || stampOf(time.Now()) < a.Absence.Expires)
}

// passesLock reports whether the person passes a lock that was set at the given time.
func (a *Attendance) passesLock(at Stamp) bool {
	return a.isAdmitted() && (!a.hasLeft() || at < a.Absence.Since+Stamp(reloadTime))
}

// expireAdmissions starts the absences that have no time yet, ends the admissions that have expired, and schedules the
// next expiry. A restart relies on the stored result.
func (t *attendanceTable) expireAdmissions() {
	now := time.Now()
	t.nextExpiry = time.Time{}
	for i := range t.absent {
		a := &t.absent[i]
		if !a.hasLeft() {
			a.Absence = Absence{Since: stampOf(now), Expires: stampOf(now.Add(maxAbsence))}
		}
		switch expires := time.Unix(0, int64(a.Absence.Expires)); {
		case !a.Admitted:
		case !now.Before(expires):
			a.Admitted = false
			t.changes.markSoon()
		case t.nextExpiry.IsZero() || expires.Before(t.nextExpiry):
			t.nextExpiry = expires
		}
	}
}

// resumedAttendances returns the attendances with admissions that are extended by the time since the checkpoint was stored.
func (c Checkpoint) resumedAttendances() []Attendance {
	all := slices.Clone(c.Attendances)
	for i := range all {
		if a := &all[i]; a.Absence.Expires > stampOf(c.Saved) && a.hasLeft() {
			a.Absence.Expires += Stamp(time.Since(c.Saved))
		}
	}
	return all
}

// mergeAbsences ends the admission of disconnected persons who have left another copy of the room, and returns them.
func (t *attendanceTable) mergeAbsences(others []Attendance) (ids []ParticipantID) {
	ended := map[ParticipantID]Absence{}
	for _, o := range others {
		if o.hasLeft() && !o.isAdmitted() {
			ended[o.Visitor.ID] = o.Absence
		}
	}
	t.each(func(a *Attendance, m *member) {
		left, ok := ended[a.Visitor.ID]
		if ok && m.isDisconnected() && a.isAdmitted() {
			a.Absence = left
			ids = append(ids, a.Visitor.ID)
		}
	})
	return append(ids, t.applyDepartures(others)...)
}
