package bridge_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge"
)

// failureCounter is a LoginLimiter that refuses no login.
type failureCounter struct{ opened, failed int }

func (*failureCounter) Try(bridge.Credentials) error { return nil }
func (c *failureCounter) Opened(bridge.Credentials)  { c.opened++ }
func (c *failureCounter) Failed(bridge.Credentials)  { c.failed++ }

func TestOnlyAWrongPasswordIsAFailedLogin(t *testing.T) {
	var logins failureCounter
	l, req := newLocal(t, bridge.LocalConfig{LoginLimiter: &logins}), guestAt("Ann", "192.0.2.1")
	req.Secret, req.Create = "pw", &bridge.Spec{Secrets: bridge.WithRoomPassword(nil, "pw"), Settings: bridge.Settings{Max: 1}}
	mustJoin(t, l, req)
	req.Name = "Ben"
	expectCode(t, joinError(t, l, req), bridge.RoomFull)
	equal(t, "failed logins", logins.failed, 0)
	req.Secret = "guess"
	expectCode(t, joinError(t, l, req), bridge.WrongSecret)
	equal(t, "failed logins", logins.failed, 1)
}

// A revocation finds a session by its grant.
func TestPasswordDoesNotReplaceAnotherGrant(t *testing.T) {
	l, req := newLocal(t, bridge.LocalConfig{}), guestAt("Ann", "192.0.2.1")
	req.Secret, req.Create = "pw", &bridge.Spec{Secrets: bridge.WithRoomPassword(nil, "pw")}
	equal(t, "grant", mustJoin(t, l, req).Grant().ID, bridge.PasswordGrantID(bridge.Speaker))
	for _, req.Grant = range []bridge.Grant{{ID: "code", Kind: bridge.GrantInvitation}, {ID: "token"}} {
		equal(t, "grant", mustJoin(t, l, req).Grant(), req.Grant)
	}
}

// lateDeadline is a context that expires just after a room has accepted the first join.
type lateDeadline struct {
	context.Context
	rooms *bridge.Local
}

func (c lateDeadline) Err() error {
	if c.rooms.Stats().Participants > 0 {
		return context.DeadlineExceeded
	}
	return nil
}

func TestAcceptedJoinOutlastsItsContext(t *testing.T) {
	l := newLocal(t, bridge.LocalConfig{})
	s, err := l.Join(lateDeadline{t.Context(), l}, bridge.JoinRequest{Room: "room", Create: &bridge.Spec{}})
	expectCode(t, err, 0)
	expectCode(t, s.Do(t.Context(), bridge.Rename{Name: "Ann"}), 0)
}

func TestJoinedPerson(t *testing.T) {
	inAttendedRoom(t, "passes the lock after an immediate crash", func(r *attendedRoom) {
		r.do(r.host, bridge.Lock{On: true})
		after(time.Minute)
		mo := userAt("mo", "192.0.2.2")
		mo.Grant = bridge.Grant{Kind: bridge.GrantLink, Role: bridge.Moderator}
		r.join(mo)
		synctest.Wait()
		r.restart()
		r.join(userAt("mo", "192.0.2.2"))
	})
	inAttendedRoom(t, "stays in its group when it gives a name", func(r *attendedRoom) {
		guest := r.admit(guestAt("", "192.0.2.1"))
		r.do(r.host, openRed(guest))
		r.do(guest, bridge.Rename{Name: "Ann"})
		_, err := guest.Drain(r.Context())
		expectCode(r.T, err, 0)
		equal(r.T, "in the main room", guest.Room() == "room", false)
	})
	inAttendedRoom(t, "is sent back with all its connections", func(r *attendedRoom) {
		first := r.admit(guestWithLink())
		r.join(guestWithLink())
		equal(r.T, "inside", len(r.participants()), 3)
		r.do(r.host, bridge.SendToWaiting{Target: first.At.Self.ID})
		equal(r.T, "inside", len(r.participants()), 1)
	})
	inAttendedRoom(t, "keeps its role when it changes its name", func(r *attendedRoom) {
		guest := r.admit(guestWithLink())
		r.do(r.host, bridge.SetRole{Target: guest.At.Self.ID, Role: bridge.Moderator})
		r.do(guest, bridge.Rename{Name: "Anna"})
		equal(r.T, "role", r.participants()[guest.At.Self.ID].Role, bridge.Moderator)
	})
	inAttendedRoom(t, "is stored together with the others of a burst", func(r *attendedRoom) {
		after(time.Minute)
		before := r.store.afterCrash().saved.Epoch
		for range 3 {
			r.joinHost()
			synctest.Wait()
		}
		after(2 * time.Second)
		equal(r.T, "writes", r.store.afterCrash().saved.Epoch-before, 1)
	})
}
