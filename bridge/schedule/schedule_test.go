package schedule_test

import (
	"context"
	"crypto/sha256"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/bridge/schedule"
	"dragoman/bridge/schedule/mailed"
	"dragoman/bridge/schedule/series"
	"dragoman/bridge/store"
	"dragoman/bridge/store/storetest"
)

const day = 24 * time.Hour

// idleNode has no running rooms.
type idleNode struct{ bridge.Host }

func (idleNode) Join(context.Context, bridge.JoinRequest) (*bridge.Session, error) {
	return nil, bridge.Errorf(bridge.NotFound, "there is no such room")
}

func (idleNode) Key(use string) []byte { return new(sha256.Sum256([]byte(use)))[:] }

func hasCode(t *testing.T, want bridge.Code, err error) {
	t.Helper()
	if bridge.CodeOf(err) != want {
		t.Fatalf("got %v, want the code %v", err, want)
	}
}

// withMeeting stores a meeting in ten days without a PIN, as an older version of asn does.
func withMeeting(t *testing.T, f func(*testing.T, *schedule.Service, schedule.Actor, persist.Meeting)) {
	synctest.Test(t, func(t *testing.T) {
		db, err := store.Open(t.Context(), store.Config{URL: storetest.URL(t), Key: "0123456789abcdef0123456789abcdef"})
		hasCode(t, 0, err)
		defer db.Close()
		ann, at := persist.AccountOf("test:ann"), persist.Moment{At: time.Now().Add(10 * day)}
		m := persist.Meeting{ID: persist.NewMeetingID(), Room: schedule.NewRoom(ann, bridge.Settings{}), Creator: ann, Title: "Review", Starts: at, Ends: at}
		m.Room.Spec.ID = bridge.RoomID(m.ID.String())
		hasCode(t, 0, db.Meetings().Create(t.Context(), m))
		s := schedule.New(mailed.Env{Store: db, Host: idleNode{}, IDs: idleNode{}, Log: slog.New(slog.DiscardHandler), Telephone: "+4930123"})
		f(t, s, schedule.Actor{Person: schedule.Person{Account: ann}}, m)
	})
}

func unchanged[T any](*T) error { return nil }

func TestCancellationRecord(t *testing.T) {
	for _, keeps := range []bool{false, true} {
		withMeeting(t, func(t *testing.T, s *schedule.Service, ann schedule.Actor, m persist.Meeting) {
			ctx, room := t.Context(), m.Room.Spec.ID
			valid, _ := s.CreateInvite(ctx, ann, room, time.Time{})
			expired, _ := s.CreateInvite(ctx, ann, room, time.Now())
			revoked, _ := s.CreateInvite(ctx, ann, room, time.Time{})
			hasCode(t, 0, s.Links.RevokeInvite(ctx, revoked.Code, ann.Account))
			ann.KeepsCancelled = keeps
			_, err := s.Cancel(ctx, ann, m, "")
			hasCode(t, 0, err)
			_, err = s.Change(ctx, ann, m.ID, unchanged)
			hasCode(t, bridge.NotFound, err)

			shows := func(name string, code bridge.Code, title string) {
				t.Helper()
				c, err := s.FindCancelled(ctx, name)
				hasCode(t, code, err)
				if c.Title != title {
					t.Errorf("the title is %q, want %q", c.Title, title)
				}
			}
			time.Sleep(39 * day) // virtual time
			shows(valid.Code.String(), 0, "Review")
			shows(string(room), 0, "")
			shows(expired.Code.String(), bridge.NotFound, "")
			shows(revoked.Code.String(), bridge.NotFound, "")
			time.Sleep(2 * day) // virtual time
			shows(valid.Code.String(), bridge.NotFound, "")
			shows(string(room), bridge.NotFound, "")
		})
	}
}

func TestOlderMeetingGetsOnePIN(t *testing.T) {
	withMeeting(t, func(t *testing.T, s *schedule.Service, ann schedule.Actor, m persist.Meeting) {
		for _, want := range []bridge.Code{0, bridge.NotFound} {
			_, err := s.Change(t.Context(), ann, m.ID, unchanged)
			hasCode(t, 0, err)
			hasCode(t, want, s.PINs.Delete(t.Context(), m.Room.Spec.ID))
		}
	})
}

func TestOnlyTheOwnerChanges(t *testing.T) {
	withMeeting(t, func(t *testing.T, s *schedule.Service, _ schedule.Actor, m persist.Meeting) {
		for _, other := range []schedule.Actor{{}, {Person: schedule.Person{Account: persist.AccountOf("test:ben")}}} {
			_, err := s.Change(t.Context(), other, m.ID, unchanged)
			hasCode(t, bridge.Forbidden, err)
			_, err = s.ChangeRoom(t.Context(), other, m.Room.Spec.ID, unchanged)
			hasCode(t, bridge.Forbidden, err)
			_, err = s.Cancel(t.Context(), other, m, "")
			hasCode(t, bridge.Forbidden, err)
			hasCode(t, bridge.Forbidden, s.DeleteRoom(t.Context(), other, m.Room.Spec.ID))
		}
	})
}

func TestCancelledDateFollowsItsSeries(t *testing.T) {
	withMeeting(t, func(t *testing.T, s *schedule.Service, ann schedule.Actor, m persist.Meeting) {
		postpone := func() series.Recurring {
			result, err := s.Change(t.Context(), ann, m.ID, func(m *persist.Meeting) error {
				m.Recurrence = []string{"RRULE:FREQ=WEEKLY"}
				m.Starts = persist.Moment{At: m.Starts.At.Add(30 * time.Minute), Zone: "Europe/Berlin"}
				m.Ends = m.Starts
				return nil
			})
			hasCode(t, 0, err)
			r, err := s.LoadSeries(t.Context(), result.Meeting)
			hasCode(t, 0, err)
			return r
		}
		r := postpone()
		_, err := s.ChangeInstance(t.Context(), ann, r, r.Starts.At.Add(7*day), series.Change{Cancelled: new(true)})
		hasCode(t, 0, err)
		if r = postpone(); len(r.Exceptions) != 1 || !r.Instance(r.Starts.At.Add(7*day)).Cancelled {
			t.Errorf("exceptions: %+v", r.Exceptions)
		}
	})
}

func TestSuccessorOfARevokedAddressStaysClosed(t *testing.T) {
	withMeeting(t, func(t *testing.T, s *schedule.Service, ann schedule.Actor, m persist.Meeting) {
		closed, err := s.SetKnocking(t.Context(), ann, m, false)
		hasCode(t, 0, err)
		hasCode(t, 0, s.Links.RevokeInvite(t.Context(), closed.Code, ann.Account))
		next, err := s.EnsureAddress(t.Context(), ann, m)
		if err != nil || !next.Active || next.Good(time.Now()) {
			t.Errorf("%+v, %v", next, err)
		}
	})
}
