package bridge

import (
	"cmp"
	"crypto/sha256"
	"encoding/base64"
	"net/netip"
	"slices"
	"time"
)

const (
	// maxAbsent is the number of attendances that a room stores for participants who have left.
	maxAbsent = 2000
	// freeAnswers is how often a member can change its consent before further changes wait for arrivalDelay too.
	freeAnswers = 8
	// arrivalDelay is how long arrivals are collected before the attendances are replicated and stored, so that a burst
	// of joins does not send the whole list once for each.
	arrivalDelay = time.Second
)

// An Attendance is a person's state for a whole meeting. It outlasts the person's connections, a failover and a restart.
//
// A room holds one for each member and for each participant who has left. A joining member inherits from those of the
// same person, and a change applies to all of them. The person's breakout group is that of Visitor.ID in
// Breakouts.Assigned. The JSON form is the stored form.
type Attendance struct {
	Visitor Visitor `json:"visitor"`
	Key     string  `json:"key,omitempty"`    // the hash of JoinRequest.Key
	Shared  bool    `json:"shared,omitempty"` // different persons have the same Visitor.User, or address and name
	Grant   GrantID `json:"grant,omitempty"`  // under which the person has the privileges; empty for a name or password

	Admitted bool        `json:"admitted,omitempty"` // see isAdmitted
	Base     Role        `json:"base,omitempty"`     // the role that the credential gave
	Role     Role        `json:"role,omitempty"`     // the role that a moderator has assigned; NoRole: none
	Proven   bool        `json:"proven,omitempty"`   // see Participant.Proven; applies while the person is a moderator
	Added    Permissions `json:"added,omitempty"`    // by a moderator
	Removed  Permissions `json:"removed,omitempty"`  // by a moderator
	Mutes    uint8       `json:"mutes,omitempty"`    // the force-muted tracks, as in Participant.ForcedMutes
	_        bool        // reserves a field number that older nodes use
	Consent  Consent     `json:"consent,omitempty"`

	Decided PersonalDecisions `json:"decided,omitzero"`

	Invitee      UserID   `json:"invitee,omitempty"`       // see Grant.Invitee
	TemporaryKey bool     `json:"temporary_key,omitempty"` // see JoinRequest.TemporaryKey
	BanCheck     BanCheck `json:"ban_check,omitempty"`
	Absence      Absence  `json:"absence,omitzero"`
}

func hashKey(room RoomID, key Secret) string {
	if key == "" {
		return ""
	}
	sum := sha256.Sum256([]byte(string(room) + "\x00" + string(key)))
	return base64.RawStdEncoding.EncodeToString(sum[:16])
}

// isPlain reports whether the attendance holds no decision of a moderator, other than admission, and no objection.
func (a *Attendance) isPlain() bool {
	return a.Role == NoRole && a.Added|a.Removed == 0 && a.Mutes == 0 && a.Consent != ConsentNo
}

// dropPrivileges makes a member's person a newcomer at its next join, apart from its restrictions. Its other
// connections keep their privileges, because a moderator may only be removing a duplicate.
func (r *room) dropPrivileges(m *member) {
	at := r.stamp()
	r.changePerson(m, (*Attendance).isPerson, func(a *Attendance, o *member) {
		if o == nil || o == m {
			a.dropPrivileges(at)
		}
	})
}

func (a *Attendance) dropPrivileges(at Stamp) {
	a.Admitted, a.Grant, a.Added, a.BanCheck = false, "", 0, banKnocks
	if a.Decided.Dropped.advance(at); a.Role > a.Base {
		a.Role = NoRole
	}
}

// attends reports whether a member is a person's connection, and not a service or an observer.
func (m *member) attends() bool {
	return !m.Kind.Hidden() || m.grant.ReplacesPassword() && m.User != ""
}

// eachAttendance calls f for the attendances of absent participants and then for those of members, each oldest first. The
// member is nil for an absent participant.
func (r *room) eachAttendance(f func(*Attendance, *member)) {
	for i := range r.absent {
		f(&r.absent[i], nil)
	}
	for _, m := range r.order {
		if m.attends() {
			f(&m.attendance, m)
		}
	}
}

// changePerson calls change for the attendance of m and for those that match it; see eachAttendance. The main room
// alone connects a person's attendances.
func (r *room) changePerson(m *member, match func(a, b *Attendance) bool, change func(*Attendance, *member)) {
	was := m.attendance
	change(&m.attendance, m)
	r.markDirty()
	if !m.attends() || r.spec.Parent != "" {
		return
	}
	r.eachAttendance(func(a *Attendance, o *member) {
		if o != m && match(&was, a) {
			change(a, o)
		}
	})
}

// noteAttendance schedules the replication of a new member's attendance.
func (r *room) noteAttendance(m *member) {
	switch {
	case !m.attends() || r.spec.Parent != "":
	case !m.attendance.isPlain() || m.attendance.BanCheck != 0:
		r.markDirty()
	default:
		r.markDirtySoon()
	}
}

// storeAttendance stores the attendance of a leaving member.
func (r *room) storeAttendance(m *member) {
	if !m.attends() || r.spec.Parent != "" || m.Kind.Hidden() && m.attendance.isPlain() {
		return
	}
	if len(r.absent) >= maxAbsent {
		r.evictAttendance()
	}
	r.absent = append(r.absent, m.attendance)
	r.expireAdmissions()
	r.markDirtySoon()
}

// evictAttendance deletes an absent attendance of the address that has the most, so that one client cannot displace the
// others. It prefers the oldest plain one.
func (r *room) evictAttendance() {
	counts, most := map[netip.Prefix]int{}, r.absent[0].Visitor.From
	for i := range r.absent {
		from := r.absent[i].Visitor.From
		if counts[from]++; counts[from] > counts[most] {
			most = from
		}
	}
	crowds := func(a Attendance) bool { return a.Visitor.From == most || counts[most] < maxAbsent/10 }
	i := slices.IndexFunc(r.absent, func(a Attendance) bool { return crowds(a) && a.isPlain() })
	if i < 0 {
		i = slices.IndexFunc(r.absent, crowds)
	}
	r.absent = slices.Delete(r.absent, i, i+1)
}

// markDirtySoon calls markDirty within arrivalDelay.
func (r *room) markDirtySoon() {
	if r.deadlines.arrivals.IsZero() {
		r.deadlines.arrivals = time.Now().Add(arrivalDelay)
	}
}

// endAttendances deletes the state of a meeting whose participants have not returned.
func (r *room) endAttendances() {
	r.absent, r.deadlines.absent = nil, time.Time{}
	r.closeBreakouts(false)
	r.markDirty()
}

// listAttendances returns the attendances of members and of absent participants.
func (r *room) listAttendances() (all []Attendance) {
	r.eachAttendance(func(a *Attendance, _ *member) { all = append(all, *a) })
	return all
}

// loadAttendances is the reverse of listAttendances and listMutes, for a room without members. Older versions provide only
// the forced mutes.
func (r *room) loadAttendances(all []Attendance, mutes []ForcedMute) {
	if r.absent = slices.Clone(all); len(all) == 0 {
		r.loadMutes(mutes)
	}
	r.expireAdmissions()
	r.awaitReturn(rejoinTime)
}

// awaitReturn keeps the attendances of an empty room for at least the given time and the room's EmptyTimeout.
func (r *room) awaitReturn(d time.Duration) {
	r.deadlines.absent = time.Now().Add(max(d, r.spec.EmptyTimeout))
}

// reattach gives a member from another instance of the room its stored attendance, or else a new one.
func (r *room) reattach(m *member, was Member, applied PersonalDecisions) {
	m.attendance = Attendance{}
	if i := slices.IndexFunc(r.absent, func(a Attendance) bool { return a.Visitor.ID == m.ID }); i >= 0 {
		m.attendance = r.absent[i]
		r.absent = slices.Delete(r.absent, i, i+1)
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
		r.eachAttendance(func(o *Attendance, _ *member) { // a later connection may have taken the attendance over
			if o.Role != NoRole && o.sharesPrivileges(&claimed.attendance) {
				a.Base, a.Role = o.Base, m.Role
			}
		})
		if r.spec.Realm == "" { // the room comes from a node of an older version; see Session.Proven
			a.Proven = m.Role == Moderator && !r.spec.Public()
		}
	}
	r.updateAttendance(m, was, applied)
}

// updateAttendance completes a member's attendance with the state that its node reports. That state reflects the
// decisions in applied.
func (r *room) updateAttendance(m *member, was Member, applied PersonalDecisions) {
	a := &m.attendance
	if was.Key != "" {
		a.Key = was.Key
	}
	if was.Grant != (Grant{}) {
		m.setGrant(was.Grant)
	}
	if m.attends() && r.decided.Latest != 0 {
		r.adoptAllDecisions(a, false)
	}
	if a.Decided.Consent > applied.Consent {
		m.Consent = a.Consent
	}
	a.Admitted, a.Absence, a.Consent = m.isInside() || m.admitted, Absence{}, m.Consent
	a.Proven = a.Proven || m.Proven
	m.Proven = a.Proven && m.Role == Moderator // a node of an older version drops the field
	r.noteAttendance(m)
}

func (m *member) setGrant(g Grant) {
	m.grant = g
	m.attendance.Invitee = cmp.Or(g.Invitee, m.attendance.Invitee) // a node of an older version drops the field
	m.attendance.Shared = m.Kind == Phone && m.User == "" || g.Kind == GrantStreamKey && g.Role == Listener
	if g.Kind != GrantPassword {
		m.attendance.Grant = g.ID
	}
}
