package bridge

import (
	"slices"
	"time"
)

// This file keeps an outdated copy of a room from admitting a person who has chosen to leave. The stored checkpoint is
// such a copy while writes time out. It may know the person under an earlier participant ID.

// stampDeparture records that the admission of a member's person has ended, unless another connection keeps it.
func (r *room) stampDeparture(m *member) {
	ended := m.attends() && r.decided.Latest != 0 // a room without decisions has admitted no guest
	var own []*Attendance
	r.attendances.each(func(a *Attendance, o *member) {
		if o == m || ended && m.attendance.sharesPrivileges(a) {
			own, ended = append(own, a), ended && !a.isAdmitted()
		}
	})
	if !ended {
		return
	}
	at := r.stamp()
	for _, a := range own {
		a.Decided.Left = at
	}
}

// hasRecentDeparture reports whether a copy that has missed Decided.Left could still admit the person.
func (a *Attendance) hasRecentDeparture() bool {
	return a.Decided.Left != 0 && a.Decided.Left > stampOf(time.Now().Add(-maxAbsence))
}

// isDisconnected reports whether no node holds the connection of a member, which is nil for an absent participant.
func (m *member) isDisconnected() bool { return m == nil || m.expected || m.nodeLost() }

// applyDepartures ends the admissions that precede a departure in this copy or in the other one, and returns their
// participants. A connected member stays admitted, because it may be the person's other device.
func (t *attendanceTable) applyDepartures(others []Attendance) (ids []ParticipantID) {
	departed := slices.DeleteFunc(append(t.list(), others...), func(a Attendance) bool { return !a.hasRecentDeparture() })
	t.each(func(a *Attendance, m *member) {
		if a.Admitted && !m.isDisconnected() {
			return
		}
		at, readmitted := a.findMissedDeparture(departed)
		if a.Decided.Left.advance(at) && !readmitted && a.isAdmitted() {
			a.Absence = Absence{Since: at - Stamp(reloadTime), Expires: min(at, stampOf(time.Now()))}
			ids = append(ids, a.Visitor.ID)
		}
	})
	t.expireAdmissions()
	return ids
}

// findMissedDeparture returns the person's latest departure that a does not reflect, or zero, and whether the person has
// been admitted since.
func (a *Attendance) findMissedDeparture(departed []Attendance) (at Stamp, readmitted bool) {
	known := max(a.Decided.Left, a.Decided.Admitted)
	for i := range departed {
		if o := &departed[i]; o.Decided.Left > known && o.Decided.Left >= at && o.sharesPrivileges(a) {
			readmitted = readmitted && o.Decided.Left == at || o.isAdmitted()
			at = o.Decided.Left
		}
	}
	return at, readmitted
}

// keepDeparture keeps a reserved member's departure, because only a claim shows that its client is still connected. known
// is its attendance before the reservation, or nil.
func (m *member) keepDeparture(known *Attendance) {
	if known != nil && known.Decided.Left > known.Decided.Admitted && !known.isAdmitted() && m.attendance.Admitted {
		m.attendance.Admitted, m.attendance.Absence = known.Admitted, known.Absence
	}
}
