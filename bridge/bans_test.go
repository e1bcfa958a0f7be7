package bridge

import (
	"testing"
	"time"
)

// sampleBans has one entry for each kind of evidence.
func sampleBans() banList {
	return banList{}.with(Ban{User: "eve", At: 11}, Ban{User: "guest:link", At: 12}, Ban{User: "secret:key", At: 13}, Ban{From: nthAddress(1), At: 14})
}

func TestBanListFind(t *testing.T) {
	home := banKey{from: nthAddress(1)}
	for _, c := range []struct {
		who   identity
		scope banScope
		at    Stamp
	}{
		{identity{}, notBanned, 0},
		{identity{account: "eve", invitee: "guest:link"}, bannedPerson, 11},
		{identity{account: "ann", invitee: "guest:link"}, bannedPlace, 12},
		{identity{account: "ann", invitee: "guest:link", secret: "key"}, bannedPerson, 12},
		{identity{account: "ann", secret: "key", address: home}, notBanned, 0},
		{identity{account: "ann"}, notBanned, 0},
		{identity{invitee: "guest:link"}, bannedPerson, 12},
		{identity{invitee: "guest:link", secret: "key"}, bannedPerson, 12},
		{identity{invitee: "guest:link", secret: "other"}, bannedLink, 12},
		{identity{invitee: "guest:other", secret: "key"}, bannedPlace, 13},
		{identity{invitee: "guest:other", address: home}, notBanned, 0},
		{identity{secret: "key", address: home}, bannedPerson, 13},
		{identity{secret: "key", site: "far"}, notBanned, 0},
		{identity{secret: "other", address: home}, bannedPlace, 14},
	} {
		if scope, at := sampleBans().find(c.who); scope != c.scope || at != c.at {
			t.Errorf("%+v: got scope %d at %d, want %d at %d", c.who, scope, at, c.scope, c.at)
		}
	}
}

func TestBanListCountsPersons(t *testing.T) {
	l := banList{}.with(Ban{User: "ann", At: 1}, Ban{From: nthAddress(1), At: 1}, Ban{From: nthAddress(1), At: 2}, Ban{User: "ben"}, Ban{User: "cy"}, Ban{})
	expectSame(t, "persons", l.countPersons(), 4)
	expectSame(t, "records", len(l.records(Spec{})), 4)
}

func TestBanListCheck(t *testing.T) {
	const refused BanCheck = 99
	ann, before := guestAt(2, "Ann"), guestAt(1, "Ann")
	guest, keyed := Attendance{Visitor: ann}, Attendance{Visitor: ann, Key: "own"}
	forwarded := Attendance{Visitor: ann, Key: "own", Invitee: "guest:link"}
	attended := Attendance{Visitor: before, Key: "own"}
	kicked := func(admitted bool, at Stamp) Attendance {
		return Attendance{Visitor: before, Key: "own", BanCheck: banKnocks, Admitted: admitted, Decided: PersonalDecisions{Dropped: 5, Admitted: at}}
	}
	leftAt := func(since Stamp, a Attendance) Attendance {
		a.Visitor, a.Absence = before, Absence{Since: since, Expires: stampIn(time.Hour)}
		return a
	}
	moderator := admission{role: Moderator, moderatorSecret: true}
	for name, c := range map[string]struct {
		joins, absent Attendance
		admission     admission
		knocks        bool
		removal       Removal
		want          BanCheck
	}{
		"another account":         {joins: Attendance{Visitor: userAt(2, "ann")}},
		"service":                 {joins: guest, admission: admission{trusted: true}},
		"banned account":          {joins: Attendance{Visitor: userAt(2, "eve")}, absent: Attendance{Visitor: userAt(1, "eve")}, want: refused},
		"address":                 {joins: guest, want: refused},
		"address, knocks":         {joins: guest, knocks: true, want: banKnocks},
		"address, moderator":      {joins: guest, admission: moderator, want: banSpared},
		"link":                    {joins: forwarded, admission: moderator, want: banKnocks},
		"link, attends":           {joins: forwarded, absent: Attendance{Visitor: before, Key: "own", Invitee: "guest:link"}, want: banSpared},
		"link, attended without":  {joins: forwarded, absent: attended, want: banKnocks},
		"attends":                 {joins: keyed, absent: attended, want: banSpared},
		"attends with its id":     {joins: guest, absent: guest, want: banSpared},
		"browser of a user":       {joins: keyed, absent: Attendance{Visitor: userAt(1, "ann"), Key: "own"}, want: refused},
		"removed by a ban":        {joins: keyed, absent: attended, removal: Removal{ID: before.ID, At: 6, Banned: true}, want: refused},
		"removed by a lifted ban": {joins: keyed, absent: attended, removal: Removal{ID: before.ID, At: 5, Banned: true}, want: banSpared},
		"removed without a ban":   {joins: keyed, absent: attended, removal: Removal{ID: before.ID, At: 6}, want: banSpared},
		"ban of another member":   {joins: keyed, absent: attended, removal: Removal{ID: nthID(3), At: 6, Banned: true}, want: banSpared},
		"kicked":                  {joins: keyed, absent: kicked(false, 5), want: refused},
		"kicked, then inside":     {joins: keyed, absent: kicked(true, 0), want: banSpared},
		"kicked, then admitted":   {joins: keyed, absent: kicked(false, 6), want: banSpared},
		"present at the ban":      {joins: guest, absent: leftAt(14, Attendance{Admitted: true}), want: banSpared},
		"left before the ban":     {joins: guest, absent: leftAt(13, Attendance{Admitted: true}), want: refused},
		"no longer admitted":      {joins: guest, absent: leftAt(14, Attendance{}), want: refused},
		"another name":            {joins: Attendance{Visitor: guestAt(2, "Ben")}, absent: leftAt(14, Attendance{Admitted: true}), want: refused},
		"no name":                 {joins: Attendance{Visitor: guestAt(2, "")}, absent: leftAt(14, Attendance{Admitted: true}), want: refused},
		"namesake has a key":      {joins: guest, absent: leftAt(14, Attendance{Admitted: true, Key: "own"}), want: refused},
		"namesake has a password": {joins: guest, absent: leftAt(14, Attendance{Admitted: true, Base: Moderator, Proven: true}), want: refused},
		"unproven moderator":      {joins: guest, absent: leftAt(14, Attendance{Admitted: true, Base: Moderator}), want: banSpared},
		"promoted guest":          {joins: guest, absent: leftAt(14, Attendance{Admitted: true, Base: Speaker, Proven: true}), want: banSpared},
	} {
		m := memberWith(c.joins)
		err := sampleBans().check(m, c.admission, c.knocks, tableOf([]Attendance{c.absent}), Decisions{Unbanned: 5, Removals: []Removal{c.removal}})
		got := m.attendance.BanCheck
		if CodeOf(err) == Banned {
			got = refused
		}
		expectSame(t, name, got, c.want)
		expectSame(t, name+": NearBan", m.NearBan, c.want == banKnocks)
	}
}

func TestAttendsApartFromABan(t *testing.T) {
	for name, c := range map[string]struct {
		name       string
		kind       Kind
		away, want bool
	}{
		"connected namesake":    {name: "Ann"},
		"disconnected namesake": {name: "Ann", away: true, want: true},
		"probe":                 {kind: Service, away: true, want: true},
		"observer":              {name: "Ben", kind: Service, away: true},
	} {
		old, m := memberWith(Attendance{Visitor: guestAt(1, "Ann"), Admitted: true}), memberWith(Attendance{Visitor: guestAt(2, c.name)})
		old.Away, m.Kind = c.away, c.kind
		expectSame(t, name, tableOf(nil, old).attendsApart(m, 0), c.want)
	}
}

func TestBanListFindsEvadedBans(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*member)
		want   bool
	}{
		"joined after the ban": {func(*member) {}, true},
		"joined before it":     {func(m *member) { m.Joined = time.Unix(0, 14) }, false},
		"connected before it":  {func(m *member) { m.since = time.Unix(0, 14) }, false},
		"reserved":             {func(m *member) { m.since = time.Time{} }, false},
		"another address":      {func(m *member) { m.attendance.Visitor.From = nthAddress(2) }, false},
		"own key":              {func(m *member) { m.attendance.Key = "own" }, false},
		"own account":          {func(m *member) { m.attendance.Visitor.User, m.attendance.Invitee = "ann", "guest:link" }, false},
		"proven":               {func(m *member) { m.Proven = true }, false},
		"service":              {func(m *member) { m.Kind, m.maxRole = Service, Speaker }, false},
		"observer":             {func(m *member) { m.Kind = Service }, true},
		"checked at its join":  {func(m *member) { m.attendance.BanCheck = banSpared }, false},
		"checked, banned key":  {func(m *member) { m.attendance.BanCheck, m.attendance.Key = banSpared, "key" }, true},
	} {
		m := memberWith(Attendance{Visitor: guestAt(1, "Ann")})
		m.Joined, m.since = time.Unix(0, 15), time.Unix(0, 15)
		c.change(m)
		_, got := sampleBans().findEvaded(m, tableOf([]Attendance{{Visitor: guestAt(2, "Ben"), BanCheck: banSpared}}, m))
		expectSame(t, name, got, c.want)
	}
}

func TestRemovalFinder(t *testing.T) {
	own := nthID(1)
	removing := func(n byte, at Stamp, ban bool) Decisions {
		return Decisions{Removals: []Removal{{ID: nthID(n), At: at, Banned: ban}}}
	}
	for name, c := range map[string]struct {
		decided Decisions
		service bool
		want    Removal
	}{
		"no decision":            {},
		"kick":                   {decided: removing(1, 5, false), want: Removal{ID: own, At: 5}},
		"kick before the join":   {decided: removing(1, 4, false)},
		"kick of another device": {decided: removing(2, 5, false)},
		"ban of another device":  {decided: removing(2, 5, true), want: Removal{ID: own, At: 5, Banned: true}},
		"lifted earlier ban":     {decided: removing(2, 4, true)},
		"ban of another person":  {decided: removing(3, 5, true)},
		"ended meeting":          {decided: Decisions{Ended: 5}, want: Removal{ID: own, Ended: true}},
		"ended meeting, service": {decided: Decisions{Ended: 5}, service: true},
		"closed room, service":   {decided: Decisions{Closed: 5}, service: true, want: Removal{ID: own, Ended: true}},
	} {
		m := memberWith(Attendance{Visitor: userAt(1, "ann")})
		m.Joined = time.Unix(0, 5)
		if c.service {
			m.Kind, m.maxRole = Service, Moderator
		}
		got, found := c.decided.removalFinder(nil, tableOf([]Attendance{{Visitor: userAt(2, "ann")}, {Visitor: userAt(3, "ben")}}))(m)
		expectSame(t, name+": found", found, c.want != Removal{})
		if found {
			expectSame(t, name, got, c.want)
		}
	}
}
