package bridge

import (
	"net/netip"
	"slices"
)

// This file applies a person's attendance to a member that joins (DECISIONS.md 5).

// restorePrivileges gives a joining member the admission and the role that its person had under the same grant, and
// reports whether there is such a person. It does not change the room, because the join can still fail.
func (r *room) restorePrivileges(m *member) (returns bool) {
	a := &m.attendance
	var was *Attendance
	r.eachAttendance(func(o *Attendance, _ *member) {
		if o.sharesPrivileges(a) {
			was = o
		}
	})
	if was == nil {
		return false
	}
	a.Admitted, a.Decided = was.Admitted, was.Decided
	if was.Base == a.Base && m.attends() { // otherwise the new credential decides
		a.Role, a.Added, a.Removed = was.Role, was.Added, was.Removed
		a.Proven = a.Proven || was.Proven && was.Role == Moderator
		m.Role, m.Can = m.attendedRole()
		m.Proven = a.Proven && m.Role == Moderator
	}
	return true
}

// attendedRole returns the role and the permissions that result from a member's grant and attendance.
func (m *member) attendedRole() (Role, Permissions) {
	a, role, most := &m.attendance, m.Role, m.roleLimit()
	if a.Role != NoRole {
		role = min(a.Role, most)
	}
	return role, (role.Permissions()|m.extra)&^m.grant.Without&^a.Removed | a.Added&(most.Permissions()|m.extra)
}

// roleLimit returns the highest role that a member can be given.
func (m *member) roleLimit() Role {
	switch {
	case m.maxRole != NoRole:
		return m.maxRole
	case m.Kind == Phone: // a calling number can be forged
		return max(Speaker, m.attendance.Base)
	}
	return Moderator
}

// inherit adds the restrictions and the consent of the attendances that resemble a to it, and returns the breakout group
// of the latest one. A verified moderator inherits a demotion only from its own person, and not from a namesake.
func (r *room) inherit(a *Attendance, verified bool) (group GroupID) {
	certain := false
	r.eachAttendance(func(o *Attendance, m *member) {
		if m == nil && o.Consent == ConsentNo && o.Visitor.sameNamelessGuest(a.Visitor) {
			a.Consent = ConsentNo
		}
		if o == a || !o.resembles(a) {
			return
		}
		same := o.isPerson(a)
		if same || !certain {
			group, certain = r.breakouts.GroupOf(o.Visitor.ID), same
		}
		a.addRestrictions(o, verified && !same)
		if same && a.Consent == ConsentUnknown {
			a.Consent = o.Consent
			a.Decided.Consent.advance(o.Decided.Consent)
		}
	})
	return group
}

func (a *Attendance) addRestrictions(o *Attendance, verified bool) {
	a.Mutes |= o.Mutes
	a.Decided.advanceMutes(&o.Decided)
	if o.Consent == ConsentNo {
		a.Decided.Consent.advance(o.Decided.Consent)
		a.Consent = ConsentNo
	}
	if verified || a.Base > o.Base {
		return
	}
	a.Removed |= o.Removed &^ a.Added
	if a.Role == NoRole && o.Role != NoRole && o.Role < min(a.Base, o.Base) {
		a.Role = o.Role
	}
}

// restoreRestrictions applies the rest of a person's attendance to a member that has passed all checks. The member
// takes over from the person's absent attendances.
func (r *room) restoreRestrictions(m *member, p admission, returns bool) (group GroupID) {
	a := &m.attendance
	if !m.attends() || r.spec.Parent != "" {
		if old := r.members[m.ID]; old != nil {
			a.Mutes, a.Consent, m.Consent = old.attendance.Mutes, old.Consent, old.Consent
		}
		return GroupID{}
	}
	group = r.inherit(a, p.isVerified())
	if a.Role != NoRole && a.Role < m.Role {
		m.Role, m.Can = m.attendedRole()
	}
	m.Can, m.Consent, m.Proven = m.Can&^a.Removed, a.Consent, a.Proven && m.Role == Moderator
	if m.Kind.Hidden() {
		return group
	}
	if a.Mutes == 0 && !returns && !p.isVerified() {
		a.Mutes = r.takeMutesByAddress(a.Visitor)
	}
	a.Admitted = !m.waiting
	return group
}

// takeOverAbsent deletes the absent attendances that a member continues. One that merely resembles the member stays for
// a client that can prove it, but no longer matches by address.
func (r *room) takeOverAbsent(m *member) {
	if m.Kind.Hidden() {
		return
	}
	r.absent = slices.DeleteFunc(r.absent, func(o Attendance) bool { return o.sharesPrivileges(&m.attendance) || o.Visitor.ID == m.ID })
	for i := range r.absent {
		if o := &r.absent[i]; o.resembles(&m.attendance) {
			o.Visitor.From = netip.Prefix{}
		}
	}
}

// recognizeByName applies a guest's attendance when the guest first gives a name. Clients of some dialects do that only
// after joining.
func (r *room) recognizeByName(m *member) {
	a := &m.attendance
	named := a.Visitor.Name != ""
	a.Visitor.Name = m.Name
	r.markDirtySoon()
	if named || m.User != "" || !m.attends() {
		return
	}
	group := r.inherit(a, m.Proven)
	r.takeOverAbsent(m)
	r.applyMutes(m, ParticipantID{})
	r.setConsent(m, a.Consent, ParticipantID{})
	role, can := m.attendedRole()
	if a.Role != NoRole || a.Removed != 0 {
		r.setPermissions(m, min(role, m.Role), can&m.Can, ParticipantID{})
	}
	if r.breakouts.GroupOf(m.ID).IsZero() && m.checkMovable() == nil && !m.choosesGroup() {
		r.assign(m.ID, group, ParticipantID{})
	}
}
