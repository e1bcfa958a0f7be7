package store_test

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"dragoman/bridge/persist"
	"dragoman/bridge/store"
)

// annsQueue queues mails to one recipient. Their subjects are their IDs.
type annsQueue struct {
	persist.Mails
	t       *testing.T
	written time.Time
}

// put gives each mail an earlier time than the previous one, as nodes with different clocks can.
func (q *annsQueue) put(id string, hold time.Duration, m persist.Mail) {
	q.t.Helper()
	m.To.Mail, m.Subject, q.written = "ann@example.org", id, q.written.Add(-time.Second)
	ok(q.t, q.Put(q.t.Context(), "a", hold, []persist.QueuedMail{{ID: id, Mail: m, Written: q.written}}, 100))
}

// expectSent delivers the mails that are due, the latest first if the store allows that.
func (q *annsQueue) expectSent(want ...string) {
	q.t.Helper()
	var sent []string
	for {
		due, _, err := q.Take(q.t.Context(), "b", time.Hour, 100)
		ok(q.t, err)
		if len(due) == 0 {
			break
		}
		slices.SortFunc(due, func(a, b persist.QueuedMail) int { return b.Written.Compare(a.Written) })
		for _, l := range due {
			if must(q.PrepareSend(q.t.Context(), l.ID))(q.t) {
				sent = append(sent, l.ID)
				ok(q.t, q.Drop(q.t.Context(), l.ID))
			}
		}
	}
	if !slices.Equal(sent, want) {
		q.t.Errorf("sent %q, want %q", sent, want)
	}
}

func TestMailsAboutAMeetingAreOrdered(t *testing.T) {
	forEachURL(t, func(t *testing.T, url string) {
		q, ctx := &annsQueue{open(t, url).Mails(), t, noon}, t.Context()
		q.put("invitation", time.Hour, persist.Mail{Topic: "a/"})
		q.put("moved", 0, persist.Mail{Topic: "a/1", Update: true})
		q.put("cancelled", 0, persist.Mail{Topic: "a/2", Cancels: true})
		q.put("moved again", 0, persist.Mail{Topic: "a/1", Update: true})
		q.put("other meeting", 0, persist.Mail{Topic: "b/", Update: true})
		same(t, must(q.ListUninvited(ctx, "a/"))(t), []string{"ann@example.org"})
		same(t, len(must(q.ListUninvited(ctx, "b/"))(t)), 0)
		q.expectSent("other meeting")
		ok(t, q.Fail(ctx, "invitation", time.Hour, 100))
		q.expectSent("cancelled", "moved again")

		q.put("preserved", 0, persist.Mail{Topic: "a/1", Cancels: true})
		q.put("restored", 0, persist.Mail{Topic: "a/2", Cancels: true})
		q.put("update", 0, persist.Mail{Topic: "a/", Preserves: func(topic string) bool { return topic == "a/1" }})
		q.expectSent("preserved", "update")

		q.put("timeless", 0, persist.Mail{Topic: "a/", Method: "CANCEL", Calendar: "the entry"})
		q.put("without an entry", 0, persist.Mail{Topic: "a/"})
		q.expectSent("timeless", "without an entry")
		same(t, rowsOf(t, url, "letters")+rowsOf(t, url, "mails"), 0)
	})
}

func TestOutdatedMailDelaysItsSuccessorWhileLeased(t *testing.T) {
	forEachURL(t, func(t *testing.T, url string) {
		q, ctx := &annsQueue{open(t, url).Mails(), t, noon}, t.Context()
		for name, finish := range map[string]func(id string){
			"sent":     func(id string) { ok(t, q.Drop(ctx, id)) },
			"deferred": func(id string) { ok(t, q.Later(ctx, id, 0)) },
			"refused":  func(id string) { ok(t, q.Fail(ctx, id, time.Hour, 100)) },
			"skipped":  func(id string) { same(t, must(q.PrepareSend(ctx, id))(t), false) },
		} {
			q.put(name, time.Hour, persist.Mail{Topic: "a/"})
			q.put("after "+name, 0, persist.Mail{Topic: "a/"})
			q.expectSent()
			finish(name)
			q.expectSent("after " + name)
		}
		q.put("abandoned", time.Hour, persist.Mail{Topic: "a/"})
		q.put("later", 0, persist.Mail{Topic: "a/"})
		ok(t, q.Hold(ctx, "a", 0))
		q.expectSent("later")
		same(t, rowsOf(t, url, "letters")+rowsOf(t, url, "mails"), 0)
	})
}

func TestWaitingMailIsDueAfterAConcurrentDrop(t *testing.T) {
	forEachDB(t, func(t *testing.T, db *store.DB) {
		q := &annsQueue{db.Mails(), t, noon}
		for i := range 30 {
			first, second := fmt.Sprint("first ", i), fmt.Sprint("second ", i)
			q.put(first, time.Hour, persist.Mail{Topic: "a/"})
			q.put(second, 0, persist.Mail{Topic: "a/1"})
			var sender sync.WaitGroup
			var err error
			sender.Go(func() { err = q.Drop(t.Context(), first) })
			must(q.PrepareSend(t.Context(), second))(t)
			sender.Wait()
			ok(t, err)
			q.expectSent(second)
		}
	})
}
