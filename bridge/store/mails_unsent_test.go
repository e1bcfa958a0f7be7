package store_test

import (
	"strings"
	"testing"
	"time"

	"dragoman/bridge/persist"
)

// invitations returns n mails of ann about a topic.
func invitations(topic string, from, n int) []persist.QueuedMail {
	all := letters("ann", from, n)
	for i := range all {
		all[i].Topic = topic
	}
	return all
}

func wantFailed(t *testing.T, m persist.Mails, want string) {
	t.Helper()
	unsent, err := m.ListUnsent(t.Context(), persist.AccountOf("ann"))
	var failed []string
	for _, u := range unsent {
		if u.Failed {
			failed = append(failed, strings.TrimSuffix(u.To, "@example.org"))
		}
	}
	if got := strings.Join(failed, " "); got != want || err != nil {
		t.Errorf("the mails to %q have failed, want %q; %v", got, want, err)
	}
}

func TestFailedInvitationsLeaveTheQueue(t *testing.T) {
	const most = 3
	forEachURL(t, func(t *testing.T, url string) {
		db := open(t, url)
		m, ctx := db.Mails(), t.Context()
		refused := append(letters("ann", 100, 1), invitations("review/", 0, most+1)...)
		ok(t, m.Put(ctx, "a", time.Hour, refused, 100))
		for _, l := range refused {
			ok(t, m.Fail(ctx, l.ID, time.Hour, most))
		}
		ok(t, m.Hold(ctx, "a", 0))
		if due, all, err := m.Take(ctx, "b", time.Hour, 10); len(due) > 0 || all.Letters > 0 || err != nil {
			t.Errorf("Take returned %d failed mails; backlog %+v, %v", len(due), all, err)
		}
		ok(t, db.HoldQueues(ctx))
		if held, err := db.Held(ctx); held.Mails > 0 || err != nil {
			t.Errorf("%d failed mails are held, %v", held.Mails, err)
		}
		ok(t, m.Put(ctx, "a", time.Hour, invitations("other/", 10, most), most)) // the failures take no capacity
		wantFailed(t, m, "p0 p1 p2")

		update := invitations("review/", 20, 1)
		update[0].To.Mail = "P1@example.org"
		ok(t, m.Put(ctx, "a", time.Hour, update, 100))
		wantFailed(t, m, "p0 p2")
		cancellation := invitations("review/", 30, 1)
		cancellation[0].Cancels = true
		ok(t, m.Put(ctx, "a", time.Hour, cancellation, 100))
		ok(t, m.Fail(ctx, cancellation[0].ID, time.Hour, most))
		wantFailed(t, m, "p2")
	})
}

func TestFailedInvitationExpires(t *testing.T) {
	forEachURL(t, func(t *testing.T, url string) {
		m, ctx := open(t, url).Mails(), t.Context()
		refused := invitations("review/", 0, 2)
		ok(t, m.Put(ctx, "a", time.Hour, refused, 100))
		ok(t, m.Fail(ctx, refused[0].ID, 0, 100))
		ok(t, m.Fail(ctx, refused[1].ID, time.Hour, 100))
		if due, _, err := m.Take(ctx, "b", time.Hour, 10); len(due) > 0 || err != nil {
			t.Errorf("Take returned %d failed mails, %v", len(due), err)
		}
		wantFailed(t, m, "p1")
	})
}

// During an outage, an invitation reaches mail.give_up before its update does.
func TestQueuedUpdateReplacesFailure(t *testing.T) {
	forEachURL(t, func(t *testing.T, url string) {
		m, ctx := open(t, url).Mails(), t.Context()
		first := invitations("review/", 0, 3)
		later := invitations("review/", 10, 3)
		later[0].To.Mail, later[1].Topic, later[2].Topic = "P0@example.org", "other/", "review/monday"
		for i := range later {
			later[i].Written = noon.Add(time.Hour)
		}
		ok(t, m.Put(ctx, "a", time.Hour, first, 100))
		ok(t, m.Put(ctx, "a", time.Hour, later, 100))
		for _, l := range first {
			ok(t, m.Fail(ctx, l.ID, time.Hour, 100))
		}
		ok(t, m.Drop(ctx, later[0].ID))
		wantFailed(t, m, "p1 p2")
	})
}

// A node whose lease has expired must not send a mail that another node has given up.
func TestFailedInvitationStaysOutOfTheQueue(t *testing.T) {
	forEachURL(t, func(t *testing.T, url string) {
		m, ctx := open(t, url).Mails(), t.Context()
		refused := invitations("review/", 0, 1)
		ok(t, m.Put(ctx, "a", time.Hour, refused, 100))
		ok(t, m.Fail(ctx, refused[0].ID, time.Hour, 100))
		if queued, err := m.PrepareSend(ctx, refused[0].ID); queued || err != nil {
			t.Errorf("PrepareSend returned %v, %v", queued, err)
		}
		ok(t, m.Later(ctx, refused[0].ID, 0))
		wantFailed(t, m, "p0")
	})
}

func TestDiscardingHeldMailKeepsFailedInvitations(t *testing.T) {
	forEachURL(t, func(t *testing.T, url string) {
		db, ctx := open(t, url), t.Context()
		shared := invitations("review/", 0, 2)
		ok(t, db.Mails().Put(ctx, "a", time.Hour, shared, 100))
		ok(t, db.Mails().Fail(ctx, shared[0].ID, time.Hour, 100))
		ok(t, db.HoldQueues(ctx))
		ok(t, db.DiscardHeld(ctx))
		wantFailed(t, db.Mails(), "p0")
		if held := must(db.Held(ctx))(t); held.Mails != 0 {
			t.Errorf("%d mails are still held", held.Mails)
		}
	})
}
