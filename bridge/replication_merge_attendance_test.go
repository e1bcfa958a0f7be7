package bridge

import (
	"testing"
	"time"
)

func TestAdoptDecisions(t *testing.T) {
	type (
		a = Attendance
		d = PersonalDecisions
	)
	muted := a{Mutes: 1, Decided: d{Microphone: 2}}
	objects := a{Consent: ConsentNo, Decided: d{Consent: 2}}
	consents := a{Consent: ConsentYes, Decided: d{Consent: 3}}
	admitted := a{Admitted: true, Decided: d{Admitted: 2}}
	promoted := a{Role: Moderator, Added: Kicking, Removed: Chatting, Proven: true, Decided: d{Role: 2}}
	kicked := func(at Stamp) a { return a{Decided: d{Dropped: at}} }
	sentBack := func(at Stamp) a { return a{Decided: d{SentBack: at}} }
	for name, c := range map[string]struct {
		local, other, want                                  Attendance
		namesake, stranger, sameID, inGroup, present, waits bool
	}{
		"mute":                      {other: muted, want: muted},
		"mute of a namesake":        {other: muted, want: muted, namesake: true},
		"mute of a stranger":        {other: muted, stranger: true},
		"mute in a group":           {other: muted, inGroup: true},
		"own mute in a group":       {other: muted, want: muted, inGroup: true, sameID: true},
		"each track":                {local: a{Mutes: 0b011}, other: a{Mutes: 0b100, Decided: d{Camera: 1}}, want: a{Mutes: 0b001, Decided: d{Camera: 1}}},
		"earlier unmute":            {local: muted, other: a{Decided: d{Microphone: 1}}, want: muted},
		"objection of a namesake":   {other: objects, want: objects, namesake: true},
		"earlier objection":         {local: consents, other: objects, want: consents},
		"later consent":             {local: objects, other: consents, want: consents},
		"consent of a namesake":     {local: objects, other: consents, want: objects, namesake: true},
		"admission":                 {local: sentBack(1), other: admitted, want: a{Admitted: true, Decided: d{Admitted: 2, SentBack: 1}}},
		"admission of a namesake":   {other: admitted, namesake: true},
		"admission, other grant":    {local: a{Grant: "link"}, other: admitted, want: a{Grant: "link"}},
		"admission, then kicked":    {local: kicked(2), other: admitted, want: kicked(2)},
		"admission, then sent back": {local: sentBack(2), other: admitted, want: sentBack(2), waits: true},
		"expired admission":         {local: a{Decided: d{Admitted: 2}}, other: admitted, want: a{Decided: d{Admitted: 2}}},
		"sent back":                 {local: admitted, other: sentBack(3), want: a{Decided: d{Admitted: 2, SentBack: 3}}, waits: true},
		"sent back, then admitted":  {local: admitted, other: sentBack(2), want: a{Admitted: true, Decided: d{Admitted: 2, SentBack: 2}}},
		"role":                      {other: promoted, want: promoted},
		"earlier role":              {local: promoted, other: a{Role: Listener, Decided: d{Role: 1}}, want: promoted},
		"role, then kicked":         {local: kicked(2), other: promoted, want: kicked(2)},
		"role, then kicked there":   {other: a{Role: Moderator, Decided: d{Role: 1, Dropped: 2}}, present: true},
		"own credential":            {other: a{Base: Speaker, Decided: d{Role: 1}}, want: a{Base: Speaker, Decided: d{Role: 1}}, sameID: true},
		"credential of a device":    {other: a{Base: Speaker, Decided: d{Role: 1}}, want: a{Decided: d{Role: 1}}},
		"kick":                      {local: admitted, other: kicked(3), want: a{BanCheck: banKnocks, Decided: d{Admitted: 2, Dropped: 3}}},
		"kick of a duplicate":       {local: admitted, other: kicked(3), want: admitted, present: true},
		"kick, then admitted":       {local: admitted, other: kicked(2), want: admitted},
		"kick, then promoted":       {local: promoted, other: kicked(2), want: promoted},
		"known kick":                {local: kicked(2), other: kicked(2), want: kicked(2)},
	} {
		c.local.Visitor, c.other.Visitor = userAt(1, "ann"), userAt(2, "ann")
		switch {
		case c.namesake:
			c.local.Visitor, c.other.Visitor = guestAt(1, "Ann"), guestAt(2, "Ann")
		case c.stranger:
			c.other.Visitor.User = "ben"
		case c.sameID:
			c.other.Visitor = c.local.Visitor
		}
		c.want.Visitor = c.local.Visitor
		table := tableOf(nil)
		table.inGroup = c.inGroup
		table.adoptDecisions(&c.local, &c.other, !c.present)
		expectSame(t, name, c.local, c.want)
		expectSame(t, name+": must wait", c.local.isSentBack(), c.waits)
	}
}

func TestMergeAddsOnlyMissingAttendances(t *testing.T) {
	ann := Attendance{Visitor: userAt(1, "ann")}
	linked := Attendance{Visitor: userAt(2, "ann"), Grant: "link"}
	ben := Attendance{Visitor: userAt(2, "ben")}
	kicked := Attendance{Visitor: ann.Visitor, Decided: PersonalDecisions{Dropped: 1}}
	muted := func(a Attendance) Attendance {
		a.Mutes, a.Decided.Microphone = 1, 1
		return a
	}
	for name, c := range map[string]struct {
		local, other Attendance
		want         []Attendance
	}{
		"known id":       {ann, Attendance{Visitor: ann.Visitor, Grant: "link"}, []Attendance{ann}},
		"new decision":   {ann, muted(ann), []Attendance{muted(ann)}},
		"known person":   {ann, Attendance{Visitor: linked.Visitor}, []Attendance{ann}},
		"another person": {ann, ben, []Attendance{ann, ben}},
		"another grant":  {muted(ann), linked, []Attendance{muted(ann), muted(linked)}},
		"kicked person":  {kicked, linked, []Attendance{kicked}},
	} {
		table := tableOf([]Attendance{c.local})
		expectSame(t, name+": previous", table.merge([]Attendance{c.other}), map[ParticipantID]PersonalDecisions{nthID(1): c.local.Decided})
		expectSame(t, name, table.absent, c.want)
	}
	full := tableOf(make([]Attendance, maxAbsent+DefaultMax-1))
	full.merge([]Attendance{ann, ben})
	expectSame(t, "size of a full table", len(full.absent), maxAbsent+DefaultMax)
}

func TestMergeAbsences(t *testing.T) {
	inside := Attendance{Visitor: userAt(1, "ann"), Admitted: true}
	left, reloads := inside, inside
	left.Absence.Expires, reloads.Absence.Expires = 1, stampIn(time.Hour)
	reserved := memberWith(inside)
	reserved.expected = true
	for name, c := range map[string]struct {
		table *attendanceTable
		other Attendance
		ends  bool
	}{
		"absent":          {tableOf([]Attendance{inside}), left, true},
		"reserved":        {tableOf(nil, reserved), left, true},
		"connected":       {tableOf(nil, memberWith(inside)), left, false},
		"reloading there": {tableOf([]Attendance{inside}), reloads, false},
		"waiting there":   {tableOf([]Attendance{inside}), Attendance{Visitor: inside.Visitor}, false},
	} {
		expectSame(t, name, len(c.table.mergeAbsences([]Attendance{c.other})) == 1, c.ends)
		expectSame(t, name+": admitted", c.table.list()[0].isAdmitted(), !c.ends)
	}
}
