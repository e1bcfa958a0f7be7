package bridge

import (
	"testing"
)

func TestRejoinWithTheSameIDAndAnotherName(t *testing.T) {
	left := Absence{Since: 1, Expires: 2}
	for name, c := range map[string]struct {
		was  Attendance
		user UserID
		want match
	}{
		"waiting guest":                   {Attendance{}, "", samePerson},
		"absent guest who is admitted":    {Attendance{Absence: left, Admitted: true}, "", samePerson},
		"guest whose admission has ended": {Attendance{Absence: left}, "", likelyPerson},
		"user whose admission has ended":  {Attendance{Absence: left, Visitor: Visitor{User: "ann"}}, "ann", samePerson},
		"another user":                    {Attendance{Admitted: true, Visitor: Visitor{User: "ann"}}, "ben", possiblePerson},
	} {
		c.was.Visitor.ID, c.was.Visitor.Name = nthID(1), "Ann"
		joiner := Attendance{Visitor: Visitor{ID: nthID(1), Name: "Ben", User: c.user}}
		expectSame(t, name, c.was.compare(&joiner, false), c.want)
	}
}

func TestBanKeysNameTheUserAndTheAddress(t *testing.T) {
	p := Participant{User: "ann", Remote: nthAddress(1).Addr()}
	expectSame(t, "keys", p.BanKeys(), []string{"user ann", "from 192.0.2.1/32"})
}
