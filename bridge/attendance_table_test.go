package bridge

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestChangePerson(t *testing.T) {
	for name, c := range map[string]struct {
		kind    Kind
		grant   GrantKind
		inGroup bool
		want    []byte
	}{
		"main room":      {want: []byte{1, 2, 4}},
		"breakout group": {inGroup: true, want: []byte{1}},
		"observer":       {kind: Service, want: []byte{1}},
		"hidden user":    {kind: Service, grant: GrantToken, want: []byte{1, 2, 4}},
	} {
		m, observer := memberWith(Attendance{Visitor: userAt(1, "ann")}), memberWith(Attendance{Visitor: userAt(5, "ann")})
		m.Kind, m.grant.Kind, observer.Kind = c.kind, c.grant, Service
		absent := []Attendance{{Visitor: userAt(2, "ann")}, {Visitor: userAt(3, "ben")}}
		table := tableOf(absent, m, memberWith(Attendance{Visitor: userAt(4, "ann")}), observer)
		table.inGroup = c.inGroup
		var changed []Attendance
		table.changePerson(m, (*Attendance).isPerson, func(a *Attendance, _ *member) { changed = append(changed, *a) })
		expectSame(t, name, numbersOf(changed), c.want)
		expectSame(t, name+": changes", *table.changes, pendingChanges{unsent: true, unsaved: true})
	}
}

func TestDropPrivilegesSparesOtherConnections(t *testing.T) {
	for role, remains := range map[Role]Role{Listener: Listener, Speaker: Speaker, Moderator: NoRole} {
		a := Attendance{Visitor: userAt(1, "ann"), Base: Speaker, Role: role, Admitted: true, Grant: "link", Added: Kicking, Mutes: 1}
		dropped := Attendance{Visitor: a.Visitor, Base: Speaker, Role: remains, Mutes: 1, BanCheck: banKnocks, Decided: PersonalDecisions{Dropped: 7}}
		m := memberWith(a)
		table := tableOf([]Attendance{a}, m, memberWith(a))
		table.dropPrivileges(m, 7)
		a.Exclusive = true
		expectSame(t, "attendances", table.list(), []Attendance{dropped, dropped, a})
	}
}

func TestAttendanceIsReplicatedAndStored(t *testing.T) {
	for name, c := range map[string]struct {
		attendance                 Attendance
		kind                       Kind
		user                       UserID
		inGroup, now, soon, stored bool
	}{
		"plain":              {soon: true, stored: true},
		"role":               {attendance: Attendance{Role: Listener}, now: true, stored: true},
		"added permission":   {attendance: Attendance{Added: Kicking}, now: true, stored: true},
		"removed permission": {attendance: Attendance{Removed: Chatting}, now: true, stored: true},
		"objection":          {attendance: Attendance{Consent: ConsentNo}, now: true, stored: true},
		"near a ban":         {attendance: Attendance{BanCheck: banSpared}, now: true, stored: true},
		"breakout group":     {inGroup: true, soon: true, stored: true},
		"observer":           {attendance: Attendance{Mutes: 1}, kind: Service},
		"hidden user":        {kind: Service, user: "ann", soon: true},
		"muted hidden user":  {attendance: Attendance{Mutes: 1}, kind: Service, user: "ann", now: true, stored: true},
	} {
		m, table := memberWith(c.attendance), tableOf(nil)
		m.Kind, m.User, m.grant.Kind, table.inGroup = c.kind, c.user, GrantToken, c.inGroup
		table.noteJoin(m)
		expectSame(t, name+": replicated now", table.changes.unsent, c.now)
		expectSame(t, name+": replicated soon", !table.changes.due.IsZero(), c.soon)
		*table.changes = pendingChanges{}
		table.store(m)
		expectSame(t, name+": stored", len(table.absent) == 1 && table.absent[0].hasLeft(), c.stored)
		expectSame(t, name+": departure replicated", !table.changes.due.IsZero(), c.stored)
	}
}

func TestFullTableEvictsFromTheBusiestAddress(t *testing.T) {
	const start, crowd = 100, maxAbsent / 10
	for name, c := range map[string]struct{ fromOneAddress, muted, want int }{
		"oldest":                  {crowd - 1, 0, 0},
		"oldest plain":            {crowd - 1, 3, 3},
		"crowd":                   {crowd, 0, start},
		"oldest plain of a crowd": {crowd, start + 3, start + 3},
		"muted crowd":             {crowd, start + crowd, start},
	} {
		all := make([]Attendance, maxAbsent)
		for i := range all {
			all[i].Visitor = Visitor{ID: NewParticipantID(), From: nthAddress(byte(i % 100))}
			if i >= start && i < start+c.fromOneAddress {
				all[i].Visitor.From = nthAddress(200)
			}
			if i < c.muted {
				all[i].Mutes = 1
			}
		}
		table := tableOf(all)
		table.store(memberWith(Attendance{}))
		expectSame(t, name+": size", len(table.absent), maxAbsent)
		expectSame(t, name, slices.IndexFunc(table.absent, func(a Attendance) bool { return a.Visitor == all[c.want].Visitor }), -1)
	}
}

func TestExpireAdmissions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		until := func(d time.Duration, admitted bool) Attendance {
			return Attendance{Admitted: admitted, Absence: Absence{Since: stampIn(0), Expires: stampIn(d)}}
		}
		table := tableOf([]Attendance{{Admitted: true}, until(0, true), until(1, false), until(2, true), until(3, true)})
		expectSame(t, "admitted at the expiry", table.absent[1].isAdmitted(), false)
		table.nextExpiry = time.Now()
		table.expireAdmissions()
		expectSame(t, "absent", table.absent, []Attendance{until(maxAbsence, true), until(0, false), until(1, false), until(2, true), until(3, true)})
		expectSame(t, "next expiry", time.Until(table.nextExpiry), 2)
		expectSame(t, "replication", time.Until(table.changes.due), arrivalDelay)

		c := Checkpoint{Saved: time.Now().Add(-10), Attendances: []Attendance{{}, until(-10, true), until(-9, true)}}
		expectSame(t, "after a restart", c.resumedAttendances(), []Attendance{{}, until(-10, true), until(1, true)})
	})
}

func TestReattach(t *testing.T) {
	type result struct {
		base, role Role
		proven     bool
		absent     int
	}
	own, later, kicked := userAt(1, "ann"), userAt(2, "ann"), PersonalDecisions{Dropped: 1}
	for name, c := range map[string]struct {
		stored Attendance
		want   result
	}{
		"own":                  {stored: Attendance{Visitor: own, Base: Speaker}, want: result{base: Speaker}},
		"proven":               {stored: Attendance{Visitor: own, Base: Moderator, Proven: true}, want: result{base: Moderator, proven: true}},
		"duplicate kicked":     {stored: Attendance{Visitor: own, Base: Speaker, Decided: kicked}, want: result{base: Speaker, role: Moderator}},
		"kicked, no promotion": {stored: Attendance{Visitor: own, Base: Moderator, Decided: kicked}, want: result{base: Moderator}},
		"kicked and demoted":   {stored: Attendance{Visitor: own, Base: Speaker, Role: Listener, Decided: kicked}, want: result{base: Speaker, role: Listener}},
		"taken over":           {stored: Attendance{Visitor: later, Base: Speaker, Role: Moderator}, want: result{Speaker, Moderator, false, 1}},
		"taken over, no role":  {stored: Attendance{Visitor: later, Base: Speaker}, want: result{Moderator, NoRole, false, 1}},
		"another person":       {stored: Attendance{Visitor: userAt(2, "ben"), Base: Speaker, Role: Moderator}, want: result{Moderator, NoRole, false, 1}},
	} {
		m, table := memberWith(Attendance{Visitor: own, Base: Moderator}), tableOf([]Attendance{c.stored})
		table.reattach(m, Member{Participant: m.Participant, Key: "own"}, PersonalDecisions{}, 0)
		a := m.attendance
		expectSame(t, name, result{a.Base, a.Role, m.Proven, len(table.absent)}, c.want)
		expectSame(t, name+": key", a.Key, "own")
		expectSame(t, name+": admitted", a.Admitted, true)
	}
}

func TestClaimedConsentYieldsToALaterDecision(t *testing.T) {
	for applied, want := range map[Stamp]Consent{1: ConsentNo, 2: ConsentYes} {
		m := memberWith(Attendance{Visitor: userAt(1, "ann")})
		m.Consent = ConsentYes
		table := tableOf([]Attendance{{Visitor: userAt(2, "ann"), Consent: ConsentNo, Decided: PersonalDecisions{Consent: 2}}})
		table.update(m, Member{}, PersonalDecisions{Consent: applied}, 2)
		expectSame(t, "consent", [2]Consent{m.Consent, m.attendance.Consent}, [2]Consent{want, want})
	}
}
