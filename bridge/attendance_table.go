package bridge

import (
	"cmp"
	"net/netip"
	"slices"
	"time"
)

// attendanceTable connects the attendances of a meeting's members and of the participants who have left it. It sends no
// events.
type attendanceTable struct {
	members    *memberTable
	changes    *pendingChanges
	inGroup    bool         // the room is a breakout group; only the main room connects a person's attendances
	absent     []Attendance // oldest first
	nextExpiry time.Time    // when the next admission of an absent person ends
	peak       peakSize

	unclaimed map[ParticipantID]bool // see noteUnclaimed

	successions []succession    // at most maxGone, oldest first
	missed      []missedAction  // of the last missedActionTime
	unmutable   []ParticipantID // the latest leavers whose clients have no Stay.TurnedOff
}

// each calls f for the attendances of absent participants and then for those of members, each oldest first. The
// member is nil for an absent participant.
func (t *attendanceTable) each(f func(*Attendance, *member)) {
	for i := range t.absent {
		f(&t.absent[i], nil)
	}
	for _, m := range t.members.order {
		if m.attends() {
			f(&m.attendance, m)
		}
	}
}

// changePerson calls change for the attendance of m and for those that match it; see each.
func (t *attendanceTable) changePerson(m *member, match func(a, b *Attendance) bool, change func(*Attendance, *member)) {
	was := m.attendance
	change(&m.attendance, m)
	t.changes.mark()
	if !m.attends() || t.inGroup {
		return
	}
	t.each(func(a *Attendance, o *member) {
		if o != m && match(&was, a) {
			change(a, o)
		}
	})
}

// dropPrivileges makes a member's person a newcomer at its next join, apart from its restrictions. Its other
// connections keep their privileges, because a moderator may only be removing a duplicate.
func (t *attendanceTable) dropPrivileges(m *member, at Stamp) {
	t.changePerson(m, (*Attendance).isPerson, func(a *Attendance, o *member) {
		if o == nil || o == m {
			a.dropPrivileges(at)
		} else {
			a.Exclusive = true
		}
	})
}

// noteJoin schedules the replication of a new member's attendance.
func (t *attendanceTable) noteJoin(m *member) {
	switch {
	case !m.attends():
	case !m.attendance.isPlain() || m.attendance.BanCheck != 0:
		t.changes.mark()
	default:
		t.changes.markSoon()
	}
}

// store stores the attendance of a leaving member.
func (t *attendanceTable) store(m *member) {
	isPlainObserver := m.Kind.Hidden() && m.attendance.isPlain()
	if !m.attends() || isPlainObserver {
		return
	}
	if len(t.absent) >= maxAbsent {
		t.evict()
	}
	t.absent = append(t.absent, m.attendance)
	t.noteUnmutable(m)
	t.peak.record(len(t.members.order))
	t.expireAdmissions()
	t.changes.markSoon()
}

// recall returns a stand-in for a participant who has left, with the evidence for a ban. It returns nil if there is no
// evidence, or if a later connection has taken it over.
func (t *attendanceTable) recall(id ParticipantID) *member {
	for _, a := range slices.Backward(t.absent) {
		if v := a.Visitor; v.ID == id && !a.Kind.Hidden() && len(a.identity().keys()) > 0 {
			return &member{Participant: Participant{ID: id, User: v.user(), Name: cmp.Or(a.Name, v.Name), Kind: a.Kind}, attendance: a}
		}
	}
	return nil
}

// evict deletes an absent attendance of the address that has the most, so that one client cannot displace the
// others. It prefers the oldest plain one.
func (t *attendanceTable) evict() {
	counts, most := map[netip.Prefix]int{}, t.absent[0].Visitor.From
	for i := range t.absent {
		from := t.absent[i].Visitor.From
		counts[from]++
		if counts[from] > counts[most] {
			most = from
		}
	}
	crowds := func(a Attendance) bool { return a.Visitor.From == most || counts[most] < maxAbsent/10 }
	i := slices.IndexFunc(t.absent, func(a Attendance) bool { return crowds(a) && a.isPlain() })
	if i < 0 {
		i = slices.IndexFunc(t.absent, crowds)
	}
	t.absent = slices.Delete(t.absent, i, i+1)
}

// list returns the attendances of members and of absent participants.
func (t *attendanceTable) list() (all []Attendance) {
	t.each(func(a *Attendance, _ *member) { all = append(all, *a) })
	return all
}

// load is the reverse of list, for a room without members.
func (t *attendanceTable) load(all []Attendance) {
	t.absent = slices.Clone(all)
	t.interruptStays()
	t.peak.record(min(len(all), maxGone)) // the previous instance does not pass its peak on
	t.expireAdmissions()
}

// reattach gives a member from another instance of the room its stored attendance, or else a new one.
func (t *attendanceTable) reattach(m *member, was Member, applied PersonalDecisions, latest Stamp) {
	m.attendance = Attendance{}
	delete(t.unclaimed, m.ID)
	if i := slices.IndexFunc(t.absent, func(a Attendance) bool { return a.Visitor.ID == m.ID }); i >= 0 {
		m.attendance = t.absent[i]
		t.absent = slices.Delete(t.absent, i, i+1)
	}
	a := &m.attendance
	// takeOverAbsent may have cleared the address.
	a.Visitor.From = cmp.Or(a.Visitor.From, visitorOf(m.Participant).From)
	if a.Decided.Dropped != 0 && a.Role == NoRole && m.Role > a.Base { // the kick of another connection has taken this one for absent
		a.Role = m.Role
	}
	if a.Base == NoRole {
		a.Visitor, a.Base, a.Proven = visitorOf(m.Participant), m.Role, m.Proven
		claimed := Claim{Member: was}.preview()
		t.each(func(o *Attendance, _ *member) { // a later connection may have taken the attendance over
			if o.Role != NoRole && o.sharesPrivileges(&claimed.attendance) {
				a.Base, a.Role = o.Base, m.Role
			}
		})
	}
	t.update(m, was, applied, latest)
}

// update completes a member's attendance with the state that its node reports. That state reflects the
// decisions in applied; latest is the room's Decisions.Latest.
func (t *attendanceTable) update(m *member, was Member, applied PersonalDecisions, latest Stamp) {
	a := &m.attendance
	if was.Key != "" {
		a.Key = was.Key
	}
	if was.Grant != (Grant{}) {
		m.setGrant(was.Grant)
	}
	if m.attends() && latest != 0 {
		t.adoptAllDecisions(a, false)
	}
	if a.Decided.Consent > applied.Consent {
		m.Consent, m.Stream.Agreed = a.Consent, a.AgreedStream
	}
	a.AgreedStream = m.Stream.Agreed
	m.setPersonID(cmp.Or(m.PersonID, a.PersonID))
	a.Admitted, a.Absence, a.Consent = m.isInside() || m.admitted, Absence{}, m.Consent
	a.Proven = a.Proven || m.Proven
	m.Proven = a.Proven && m.Role == Moderator
	t.noteJoin(m)
}
