package bridge

import (
	"cmp"
	"slices"
)

// This file recognizes a person who returns to a breakout group. Only the main room compares evidence; the session passes
// its result on as Participant.Voter and Participant.Origin.

func (a *Attendance) origin() ParticipantID { return cmp.Or(a.Origin, a.Visitor.ID) }

// recognizeInGroup gives a group's member the state that its person has in that group.
func (r *room) recognizeInGroup(m *member) {
	if r.spec.Parent == "" || m.Kind.Hidden() {
		return
	}
	a := &m.attendance
	var past []earlier
	r.attendances.each(func(o *Attendance, present *member) {
		switch {
		case o == a:
		case o.origin() == a.origin(), o.Visitor.ID == m.ID: // a participant who comes from the main room has no Origin yet
			past = append(past, earlier{Attendance: o, match: samePerson, absent: present == nil})
		case o.voter() == a.voter():
			past = append(past, earlier{Attendance: o, match: likelyPerson, absent: present == nil})
		}
	})
	r.carryMicrophone(m, past)
	r.carryReady(m, past)
	hasConsented := func(o earlier) bool {
		return o.match == samePerson && o.Consent == ConsentYes && !a.isOtherCall(o.Attendance)
	}
	if isJoining := !r.members.has(m); isJoining && m.Consent == ConsentUnknown && slices.ContainsFunc(past, hasConsented) {
		m.Consent, a.Consent = ConsentYes, ConsentYes
	}
	r.attendances.takeOverAbsent(m, past)
}
