package bridge

import (
	"net/netip"
	"reflect"
	"testing"
	"time"
)

// This file has the helpers of the table tests, which run without a room.

func expectSame[T any](t *testing.T, what string, got, want T) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Errorf("%s:\n got %+v\nwant %+v", what, got, want)
	}
}

func nthID(n byte) ParticipantID { return ParticipantID{UUID{n}} }

func nthAddress(n byte) netip.Prefix {
	return netip.PrefixFrom(netip.AddrFrom4([4]byte{192, 0, 2, n}), 32)
}

// guestAt returns the nth connection from the first address.
func guestAt(n byte, name string) Visitor {
	return Visitor{ID: nthID(n), Name: name, From: nthAddress(1)}
}

func userAt(n byte, user UserID) Visitor { return Visitor{ID: nthID(n), User: user} }

func stampIn(d time.Duration) Stamp { return stampOf(time.Now().Add(d)) }

func memberWith(a Attendance) *member {
	v := a.Visitor
	p := Participant{ID: v.ID, User: v.User, Name: v.Name, Remote: v.From.Addr(), Role: a.Base, Can: a.Base.Permissions()}
	return &member{Participant: p, attendance: a, out: &Outbox{}}
}

func tableOf(absent []Attendance, members ...*member) *attendanceTable {
	present := &memberTable{byID: map[ParticipantID]*member{}}
	for _, m := range members {
		present.insertByAge(m)
	}
	return &attendanceTable{members: present, changes: &pendingChanges{}, absent: append([]Attendance(nil), absent...)}
}

// numbersOf is the inverse of nthID.
func numbersOf(all []Attendance) (numbers []byte) {
	for _, a := range all {
		numbers = append(numbers, a.Visitor.ID.uuid[0])
	}
	return numbers
}
