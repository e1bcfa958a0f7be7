package store_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/bridge/store"
	"dragoman/bridge/store/storetest"
)

// addWaitingQueues gives n rooms one event for the receiver "app", which is not due for an hour.
func addWaitingQueues(t testing.TB, url string, n int) {
	t.Helper()
	exec(t, url, fmt.Sprintf(`WITH RECURSIVE numbers (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM numbers WHERE n < %d)
		INSERT INTO webhook_queues SELECT 'app', 'waiting-' || n, 0, 1, %d, '', 1 FROM numbers`, n, time.Now().Add(time.Hour).UnixMicro()))
}

// deliverWebhooks queues, takes and finishes n events, one at a time.
func deliverWebhooks(t testing.TB, db *store.DB, n int) {
	t.Helper()
	for range n {
		queueWebhook(t, db, "busy", 10_000, persist.WebhookMessage{Type: "left", Body: []byte("{}")})
		due, _ := takeWebhooks(t, db, time.Minute)
		ok(t, db.Webhooks().Finish(t.Context(), due[0], 1, 0))
	}
}

// expectFlatCost fails if SQLite visits many more pages with ten times the data. The trees may get one more level.
func expectFlatCost(t *testing.T, size int, fill func(url string, db *store.DB, size int), work func(*store.DB)) {
	t.Helper()
	var pages []int
	for _, size := range []int{size, 10 * size} {
		url := storetest.URL(t)
		db := open(t, url)
		fill(url, db, size)
		fewest := 1 << 30
		for range 5 { // a periodic count may fall into one round
			fewest = min(fewest, must(db.CountPageReads(t.Context(), func() { work(db) }))(t))
		}
		pages = append(pages, fewest)
	}
	if t.Log(pages); pages[1] > pages[0]*3/2 {
		t.Errorf("%d pages, and %d with a tenth of the data", pages[1], pages[0])
	}
}

func TestWebhookCostIgnoresWaitingQueues(t *testing.T) {
	expectFlatCost(t, 900, func(url string, _ *store.DB, size int) { addWaitingQueues(t, url, size) },
		func(db *store.DB) { deliverWebhooks(t, db, 1) })
}

func TestWebhookLimitWithManyQueues(t *testing.T) {
	for _, e := range engines {
		url := e.url(t)
		db, m := open(t, url), persist.WebhookMessage{Type: "left", Body: []byte("{}")}
		addWaitingQueues(t, url, 500)
		lost := 0
		for range 10 {
			lost += queueWebhook(t, db, "busy", 510, m, m, m)
			takeWebhooks(t, db, time.Minute)
		}
		same(t, []int{lost, must(db.Webhooks().Discard(t.Context(), "app"))(t)}, []int{20, 510})
	}
}

func TestWebhookLimitWithTwoNodes(t *testing.T) {
	forEachURL(t, func(t *testing.T, url string) {
		one, other, m := open(t, url), open(t, url), persist.WebhookMessage{Type: "left", Body: []byte("{}")}
		for _, between := range []func(){func() {}, one.CloseIdleConnections} {
			between()
			takeWebhooks(t, one, time.Minute)
			lost := queueWebhook(t, one, "a", 4, m) + queueWebhook(t, other, "b", 4, m, m, m)
			between()
			lost += queueWebhook(t, one, "a", 4, m, m)
			same(t, []int{lost, must(one.Webhooks().Discard(t.Context(), "app"))(t)}, []int{2, 4})
		}
	})
}

func TestLookupsIgnoreOtherMeetings(t *testing.T) {
	owner := persist.AccountOf("test:owner")
	var rooms []bridge.RoomID
	expectFlatCost(t, 150, func(_ string, db *store.DB, size int) {
		rooms = nil
		ok(t, db.Atomically(t.Context(), func(ctx context.Context) error {
			for i := range size {
				m := meeting(fmt.Sprint("meeting ", i))
				if i < 5 {
					m.Creator, rooms = owner, append(rooms, m.Room.Spec.ID)
				}
				ok(t, db.Meetings().Create(ctx, m))
			}
			return nil
		}))
	}, func(db *store.DB) {
		same(t, len(must(db.Owners().ListOwned(t.Context(), owner, ""))(t)), 5)
		same(t, len(must(db.Calls().Titles(t.Context(), rooms))(t)), 5)
		same(t, must(db.Meetings().Count(t.Context(), persist.Query{Viewer: owner}, 100))(t), 5)
	})
}

func TestCountMeetings(t *testing.T) {
	forEachDB(t, func(t *testing.T, db *store.DB) {
		viewer, address := persist.AccountOf("test:viewer"), persist.Contact{Mail: "viewer@example.org"}
		for _, a := range []persist.Attendee{{Account: viewer}, {Contact: address}, {Account: viewer, Contact: address}, {Account: viewer, Answer: persist.Accepted}} {
			m := meeting("planning")
			m.Attendees = []persist.Attendee{a}
			ok(t, db.Meetings().Create(t.Context(), m))
		}
		q := persist.Query{Viewer: viewer, Mail: address.Mail, Answers: []persist.Answer{persist.Unanswered}}
		same(t, must(db.Meetings().Count(t.Context(), q, 100))(t), 3)
		same(t, must(db.Meetings().Count(t.Context(), q, 2))(t), 2)
	})
}

// BenchmarkWebhookEvent queues, takes and finishes one event beside the queues of other rooms.
func BenchmarkWebhookEvent(b *testing.B) {
	for _, e := range engines {
		for _, waiting := range []int{0, 500, 5000} {
			b.Run(fmt.Sprint(e.name, "/", waiting), func(b *testing.B) {
				url := e.url(b)
				db := open(b, url)
				if waiting > 0 {
					addWaitingQueues(b, url, waiting)
				}
				for b.Loop() {
					deliverWebhooks(b, db, 1)
				}
			})
		}
	}
}
