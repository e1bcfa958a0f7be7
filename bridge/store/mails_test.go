package store_test

import (
	"context"
	"fmt"
	"os"
	"runtime"
	"strings"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/bridge/store"
)

// letters returns n mails with the same body and different recipients.
func letters(sender bridge.UserID, from, n int) (all []persist.QueuedMail) {
	for i := range n {
		all = append(all, persist.QueuedMail{
			ID: fmt.Sprint(sender, from+i), Written: noon,
			Mail: persist.Mail{To: persist.Contact{Name: `65" screen`, Mail: fmt.Sprintf("p%d@example.org", i)}, Subject: "Plans", Text: "Come.", Sender: persist.AccountOf(sender)},
		})
	}
	return all
}

// A mail has one lease holder at a time. A shared body is stored once, until its last mail is dropped.
func TestMails(t *testing.T) {
	forEachURL(t, func(t *testing.T, url string) {
		db := open(t, url)
		m, ctx := db.Mails(), t.Context()
		ok(t, m.Put(ctx, "a", time.Hour, letters("ann", 0, 3), 100))
		if got, all, err := m.Take(ctx, "b", time.Hour, 10); len(got) != 0 || all.Letters != 3 || err != nil {
			t.Errorf("Take returned %d leased mails; backlog %+v, %v", len(got), all, err)
		}
		ok(t, m.Hold(ctx, "a", 0))
		got, all, err := m.Take(ctx, "b", time.Hour, 2)
		if len(got) != 2 || all.Letters != 3 || err != nil {
			t.Fatalf("%d of %+v, %v", len(got), all, err)
		}
		l := got[0]
		if l.Subject != "Plans" || l.Text != "Come." || l.To.Name != `65" screen` || !l.Written.Equal(noon) || l.Age < 0 || l.Age > time.Minute || l.Tries != 0 {
			t.Errorf("%+v", l)
		}
		ok(t, m.Hold(ctx, "a", time.Hour)) // b now holds two of them
		ok(t, m.Later(ctx, l.ID, 0))
		if again, _, err := m.Take(ctx, "c", time.Hour, 10); len(again) != 1 || again[0].ID != l.ID || again[0].Tries != 1 || err != nil {
			t.Errorf("tried again: %+v, %v", again, err)
		}
		for i := range 3 {
			if texts := rowsOf(t, url, "mails"); texts != 1 {
				t.Errorf("%d texts of one mail", texts)
			}
			ok(t, m.Drop(ctx, fmt.Sprint("ann", i)))
			ok(t, m.Drop(ctx, fmt.Sprint("ann", i)))
		}
		if n := rowsOf(t, url, "mails") + rowsOf(t, url, "letters"); n != 0 {
			t.Errorf("%d rows are left", n)
		}
	})
}

// The whole queue and each sender's share are limited.
func TestMailsAreBounded(t *testing.T) {
	forEachDB(t, func(t *testing.T, db *store.DB) {
		m, ctx := db.Mails(), t.Context()
		ok(t, m.Put(ctx, "a", 0, letters("ann", 0, 30), 100)) // a sender's first batch may exceed its share
		fails(t, bridge.TooMany, m.Put(ctx, "a", 0, letters("ann", 30, 1), 100))
		ok(t, m.Put(ctx, "a", 0, letters("bob", 0, 20), 100))
		ok(t, m.Put(ctx, "a", 0, letters("", 0, 50), 100))
		fails(t, bridge.TooMany, m.Put(ctx, "a", 0, letters("eve", 0, 1), 100))
		if _, all, err := m.Take(ctx, "a", 0, 1); all.Letters != 100 || err != nil {
			t.Errorf("%+v, %v", all, err)
		}
	})
}

func rowsOf(t testing.TB, url, table string) (n int) {
	t.Helper()
	ok(t, openRaw(t, url).QueryRowContext(t.Context(), `SELECT COUNT(*) FROM `+table).Scan(&n))
	return n
}

// A database written by the first release opens with all its data.
func TestReleasedStore(t *testing.T) {
	text := must(os.ReadFile("testdata/released.sql"))(t)
	forEachURL(t, func(t *testing.T, url string) {
		if path, is := strings.CutPrefix(url, "sqlite:"); is {
			ok(t, os.MkdirAll(path[:strings.LastIndexByte(path, '/')], 0o700))
		}
		exec(t, url, string(text))
		db, ctx := open(t, url), t.Context()
		ann := persist.AccountOf("test:ann")
		if a := must(db.Accounts().ByMail(ctx, "ann@EXAMPLE.org"))(t); a.ID != ann || a.Name != "Ann" || !a.MailVerified || a.Attrs["theme"] != "dark" {
			t.Errorf("the account is %+v", a)
		}
		page := must(db.Meetings().List(ctx, persist.Query{Viewer: ann, Favorites: true, Attendees: 10}))(t)
		if len(page.Entries) != 1 {
			t.Fatalf("%d meetings", len(page.Entries))
		}
		m := page.Entries[0]
		if m.Title != `Weekly; "planning"` || m.Sequence != 3 || len(m.Attendees) != 2 || m.Attendees[1].Name != "Zoë" || !m.Starts.At.Equal(noon) || m.Starts.Zone != "Europe/Berlin" {
			t.Errorf("the meeting is %+v", m)
		}
		if s := m.Room.Spec; s.Secrets[bridge.Moderator] != "lead" || s.Secrets[bridge.Speaker] != "sesame" || s.Max != 7 || !s.WaitingRoom {
			t.Errorf("its room is %+v", s)
		}
		if r := must(db.Rooms().Get(ctx, "kept"))(t); !r.Spec.Keep || r.Spec.KeepChat != 10 {
			t.Errorf("the room is %+v", r)
		}
		if all, n, err := db.Invites().List(ctx, "kept", 0, 0); n != 1 || err != nil || !all[0].Active {
			t.Errorf("its invites are %+v, %v", all, err)
		}
		if said := must(db.History().Last(ctx, "kept", 10))(t); len(said) != 1 || said[0].Text != "hello" {
			t.Errorf("its chat is %+v", said)
		}
		if value := must(db.Tickets().Get(ctx, "a ticket"))(t); string(value) != "what it stands for" {
			t.Errorf("the ticket stands for %q", value)
		}
		ok(t, db.Mails().Put(ctx, "a", 0, letters("ann", 0, 1), 10))
	})
}

func TestAtomically(t *testing.T) {
	forEachURL(t, func(t *testing.T, url string) {
		db := open(t, url)
		create := func(m persist.Meeting, result error) error {
			return db.Atomically(t.Context(), func(ctx context.Context) error {
				ok(t, db.Meetings().Create(ctx, m))
				fails(t, bridge.Exists, db.Meetings().Create(ctx, m))
				must(db.Meetings().Get(ctx, m.ID, persist.AccountID{}))(t)
				_ = db.Mails().Put(ctx, "a", time.Hour, letters("ann", 0, 1), 100) // a caller may ignore the error
				return result
			})
		}
		same(t, create(meeting("refused"), os.ErrInvalid), os.ErrInvalid)
		same(t, rowsOf(t, url, "letters"), 0)
		ok(t, create(meeting("stored"), nil))
		same(t, rowsOf(t, url, "letters"), 1)
		exec(t, url, `DROP TABLE letters`)
		fails(t, bridge.Internal, create(meeting("without its mail"), nil))
		same(t, rowsOf(t, url, "meetings"), 1)
	})
}

func TestCancellationSupersedesInvitations(t *testing.T) {
	forEachDB(t, func(t *testing.T, db *store.DB) {
		put := func(id, to, topic string, cancels bool) {
			mail := persist.Mail{To: persist.Contact{Mail: to}, Topic: topic, Cancels: cancels, Text: `"topic":"a/`}
			ok(t, db.Mails().Put(t.Context(), "node", 0, []persist.QueuedMail{{ID: id, Mail: mail}}, 100))
		}
		put("series", "ann@example.org", "a/", false)
		put("date", "ann@example.org", "a/1/", false)
		put("other meeting", "ann@example.org", "b/", false)
		put("other guest", "ben@example.org", "a/", false)
		ok(t, db.HoldQueues(t.Context()))
		put("cancelled date", "ben@example.org", "a/1/", true)
		put("cancelled series", "Ann@example.org", "a/", true)
		for id, want := range map[string]bool{"series": false, "date": false, "other meeting": true, "other guest": true, "cancelled series": true} {
			if has := must(db.Mails().PrepareSend(t.Context(), id))(t); has != want {
				t.Errorf("%s is queued: %v", id, has)
			}
		}
	})
}

// My meetings repeats this query every few seconds, and a calendar entry that lists all attendees is large.
func TestListUnsentReadsASharedBodyOnce(t *testing.T) {
	const recipients, bodySize = 500, 50_000
	forEachURL(t, func(t *testing.T, url string) {
		m, ctx := open(t, url).Mails(), t.Context()
		queued := append(letters("ann", 0, recipients+1), letters("bob", 0, 1)...)
		for i := range queued {
			queued[i].Topic, queued[i].Calendar = "review/", strings.Repeat("x", bodySize)
		}
		queued[0].Cancels = true
		ok(t, m.Put(ctx, "a", time.Hour, queued, 5000))
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		unsent, err := m.ListUnsent(ctx, persist.AccountOf("ann"))
		runtime.ReadMemStats(&after)
		if len(unsent) != recipients || unsent[0].Topic != "review/" || err != nil {
			t.Errorf("%d recipients, %v", len(unsent), err)
		}
		if allocated := after.TotalAlloc - before.TotalAlloc; allocated > recipients*bodySize/2 {
			t.Errorf("the query allocated %d bytes", allocated)
		}
	})
}
