package bridge

import "cmp"

// merge applies the later decisions about persons, and adds the attendances that this copy lacks. It returns the
// previous decisions, which the members still reflect.
func (t *attendanceTable) merge(others []Attendance) map[ParticipantID]PersonalDecisions {
	known := map[ParticipantID]PersonalDecisions{}
	t.each(func(a *Attendance, _ *member) { known[a.Visitor.ID] = a.Decided })
	for _, other := range others {
		decided, ok := known[other.Visitor.ID]
		if other.hasDecisions() && other.Decided != decided {
			t.each(func(a *Attendance, m *member) { t.adoptDecisions(a, &other, m == nil) })
		}
		if ok || len(t.absent) >= maxAbsent+DefaultMax {
			continue
		}
		superseded := false
		t.each(func(a *Attendance, _ *member) {
			superseded = superseded || a.isPerson(&other) && (a.Grant == other.Grant || a.Decided.Dropped != 0)
		})
		if !superseded {
			t.adoptAllDecisions(&other, true)
			t.absent = append(t.absent, other)
		}
	}
	return known
}

// adoptAllDecisions updates an attendance from another copy with the later decisions of this one.
func (t *attendanceTable) adoptAllDecisions(a *Attendance, absent bool) {
	t.each(func(o *Attendance, _ *member) {
		if o != a && o.hasDecisions() {
			t.adoptDecisions(a, o, absent)
		}
	})
}

// adoptDecisions copies the later decisions of o that would have reached a if both had been in one copy of the room.
func (t *attendanceTable) adoptDecisions(a, o *Attendance, absent bool) {
	if !o.sharesRestrictions(a) || t.inGroup && o.Visitor.ID != a.Visitor.ID {
		return
	}
	later, same := a.Decided.advanceMutes(&o.Decided), o.isPerson(a)
	a.Mutes = a.Mutes&^later | o.Mutes&later
	if (o.sharesConsent(a) || o.Consent == ConsentNo) && a.Decided.Consent.advance(o.Decided.Consent) {
		a.Consent, a.AgreedStream = o.Consent, o.AgreedStream // see mergeRecording
	}
	if !same {
		return
	}
	a.adoptPrivileges(o)
	if a.Decided.Name.advance(o.Decided.Name) {
		a.Name = o.Name
	}
	if absent && o.Decided.Dropped > max(a.Decided.Dropped, a.Decided.Admitted, a.Decided.Role) {
		a.dropPrivileges(o.Decided.Dropped)
	}
}

// adoptPrivileges is the part of adoptDecisions for the role and the admission of one person.
func (a *Attendance) adoptPrivileges(o *Attendance) {
	d, from := &a.Decided, o.Decided
	if d.SentBack.advance(from.SentBack) && d.SentBack > d.Admitted {
		a.Admitted = false
	}
	if a.Grant != o.Grant {
		return
	}
	dropped := max(d.Dropped, from.Dropped)
	if from.Admitted > max(dropped, d.SentBack, d.Left, from.Left) && d.Admitted.advance(from.Admitted) {
		a.Admitted, a.Chat = true, o.Chat
		if a.hasLeft() && d.Left != 0 { // the person has returned to the other copy
			a.Absence = o.Absence
		}
	}
	if from.Role > dropped && d.Role.advance(from.Role) {
		a.Role, a.Added, a.Removed, a.Proven = o.Role, o.Added, o.Removed, o.Proven
		if a.Visitor.ID == o.Visitor.ID {
			a.Base = o.Base
		}
	}
}

// applyDecisions updates a member to the decisions in its attendance that are later than those in applied.
func (r *room) applyDecisions(m *member, applied PersonalDecisions) {
	a, d := &m.attendance, m.attendance.Decided
	if d == applied {
		return
	}
	r.setConsent(m, a.Consent, ParticipantID{})
	r.applyMutes(m, ParticipantID{})
	if d.Name > applied.Name {
		r.applyGivenName(m)
	}
	if d.Role > applied.Role {
		most, can := m.roleLimit(), m.granted()
		role := min(cmp.Or(a.Role, a.Base), most)
		if role != m.Role {
			can = (role.Permissions() | m.extra) &^ m.grant.Without
		}
		r.setPermissions(m, role, can&^a.Removed|a.Added&(most.Permissions()|m.extra), ParticipantID{})
	}
	switch {
	case d.SentBack > max(applied.SentBack, d.Admitted) && !m.Kind.Hidden():
		a.Admitted = false
		r.sendToWaiting(m)
	case d.Admitted > max(applied.Admitted, d.SentBack, d.Dropped, d.Left):
		a.Admitted = true
		r.allowEnter(m)
	}
}
