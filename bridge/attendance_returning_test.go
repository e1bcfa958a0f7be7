package bridge

import "testing"

func TestInheritedRoleIsOnlyADemotion(t *testing.T) {
	type a = Attendance
	for name, c := range map[string]struct {
		joins, earlier Attendance
		verified       bool
		want           Role
	}{
		"demotion":                  {a{Base: Speaker}, a{Base: Speaker, Role: Listener}, false, Listener},
		"demotion below both":       {a{Base: Speaker}, a{Base: Moderator, Role: Listener}, false, Listener},
		"promotion":                 {a{Base: Speaker}, a{Base: Speaker, Role: Moderator}, false, NoRole},
		"demotion to a higher role": {a{Base: Listener}, a{Base: Moderator, Role: Speaker}, false, NoRole},
		"demotion to the same role": {a{Base: Speaker}, a{Base: Moderator, Role: Speaker}, false, NoRole},
		"better credential":         {a{Base: Moderator}, a{Base: Speaker, Role: Listener}, false, NoRole},
		"verified moderator":        {a{Base: Moderator}, a{Base: Moderator, Role: Listener}, true, NoRole},
		"own role":                  {a{Base: Speaker, Role: Moderator}, a{Base: Speaker, Role: Listener}, false, Moderator},
	} {
		c.joins.addRestrictions(&c.earlier, c.verified)
		expectSame(t, name, c.joins.Role, c.want)
	}
}

func TestInherit(t *testing.T) {
	type a = Attendance
	stamps := PersonalDecisions{Consent: 2}
	yes, no := a{Consent: ConsentYes, Decided: stamps}, a{Consent: ConsentNo, Decided: stamps}
	muted := PersonalDecisions{Camera: 3}
	for name, c := range map[string]struct {
		joins, earlier Attendance
		match          match
		verified       bool
		want           Attendance
	}{
		"own consent":             {a{}, yes, samePerson, false, yes},
		"consent of a namesake":   {a{}, yes, likelyPerson, false, a{}},
		"consent after objecting": {no, yes, samePerson, false, no},
		"objection of a namesake": {a{}, no, likelyPerson, true, no},
		"mutes":                   {a{Mutes: 1}, a{Mutes: 2, Decided: muted}, likelyPerson, true, a{Mutes: 3, Decided: muted}},
		"permissions":             {a{Added: Kicking}, a{Removed: Kicking | Chatting}, likelyPerson, false, a{Added: Kicking, Removed: Chatting}},
		"verified namesake":       {a{}, a{Removed: Chatting}, likelyPerson, true, a{}},
		"verified person":         {a{}, a{Removed: Chatting}, samePerson, true, a{Removed: Chatting}},
	} {
		c.joins.inherit([]earlier{{Attendance: &c.earlier, match: c.match}}, nil, c.verified)
		expectSame(t, name, c.joins, c.want)
	}
}

func TestInheritedGroupIsThatOfTheLatestBestMatch(t *testing.T) {
	groups := &Breakouts{Assigned: map[ParticipantID]GroupID{nthID(1): NewGroupID(), nthID(2): NewGroupID()}}
	for matches, want := range map[[2]match]byte{
		{samePerson, samePerson}: 2, {samePerson, likelyPerson}: 1, {likelyPerson, samePerson}: 2, {likelyPerson, likelyPerson}: 2,
	} {
		past := []earlier{{&Attendance{Visitor: guestAt(1, "")}, matches[0], true, false}, {&Attendance{Visitor: guestAt(2, "")}, matches[1], true, false}}
		expectSame(t, "group", new(Attendance).inherit(past, groups, false), groups.GroupOf(nthID(want)))
	}
}

func TestRestorePrivileges(t *testing.T) {
	type result struct {
		returns, admitted, proven bool
		role                      Role
	}
	for name, c := range map[string]struct {
		change func(*member, *earlier)
		want   result
	}{
		"same person":      {func(*member, *earlier) {}, result{true, true, true, Moderator}},
		"namesake":         {func(_ *member, o *earlier) { o.match = likelyPerson }, result{role: Speaker}},
		"another grant":    {func(_ *member, o *earlier) { o.Grant = "link" }, result{role: Speaker}},
		"another password": {func(_ *member, o *earlier) { o.Base = Listener }, result{true, true, false, Speaker}},
		"unproven":         {func(_ *member, o *earlier) { o.Proven = false }, result{true, true, false, Moderator}},
		"absent too long":  {func(_ *member, o *earlier) { o.Absence.Expires = 1 }, result{true, false, true, Moderator}},
		"role limit":       {func(m *member, _ *earlier) { m.maxRole = Speaker }, result{true, true, false, Speaker}},
		"telephone":        {func(m *member, _ *earlier) { m.Kind = Phone }, result{true, true, false, Speaker}},
		"observer":         {func(m *member, _ *earlier) { m.Kind = Service }, result{true, true, false, Speaker}},
	} {
		m := memberWith(Attendance{Base: Speaker})
		o := earlier{Attendance: &Attendance{Base: Speaker, Role: Moderator, Added: Kicking, Proven: true, Admitted: true}, match: samePerson}
		c.change(m, &o)
		returns := m.restorePrivileges([]earlier{o})
		expectSame(t, name, result{returns, m.attendance.Admitted, m.Proven, m.Role}, c.want)
		expectSame(t, name+": permissions", m.Can, c.want.role.Permissions())
	}
}

func TestFindEarlierAndTakeOver(t *testing.T) {
	namesake := Attendance{Visitor: guestAt(1, "Ann"), Key: "other"}
	own := Attendance{Visitor: guestAt(2, "Ann"), Key: "own"}
	away := memberWith(namesake)
	away.Away = true
	for name, c := range map[string]struct {
		table          *attendanceTable
		kind           Kind
		found, remains []byte
	}{
		"key before name":       {tableOf([]Attendance{namesake, own}), Guest, []byte{2}, []byte{1}},
		"absent namesake":       {tableOf([]Attendance{namesake}), Guest, []byte{1}, []byte{1}},
		"disconnected namesake": {tableOf(nil, away), Guest, []byte{1}, nil},
		"connected namesake":    {tableOf(nil, memberWith(namesake)), Guest, nil, nil},
		"second tab":            {tableOf(nil, memberWith(own)), Guest, []byte{2}, nil},
		"observer":              {tableOf([]Attendance{own}), Service, []byte{2}, []byte{2}},
	} {
		m := memberWith(Attendance{Visitor: guestAt(3, "Ann"), Key: "own", TemporaryKey: true})
		m.Kind = c.kind
		c.table.members.insertByAge(m)
		past := c.table.findEarlier(&m.attendance)
		var found []Attendance
		for _, o := range past {
			found = append(found, *o.Attendance)
		}
		expectSame(t, name, numbersOf(found), c.found)
		c.table.takeOverAbsent(m, past)
		expectSame(t, name+": absent", numbersOf(c.table.absent), c.remains)
		expectSame(t, name+": address", c.table.list()[0].Visitor.From.IsValid(), name != "absent namesake")
	}
}
