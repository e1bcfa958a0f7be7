package store_test

import (
	"errors"
	"strconv"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/bridge/store"
)

// queueWebhook queues messages for the receiver "app", and returns the number of lost ones.
func queueWebhook(t testing.TB, db *store.DB, room bridge.RoomID, limit int, messages ...persist.WebhookMessage) int {
	t.Helper()
	lost, err := db.Webhooks().Update(t.Context(), room, "", func(r *persist.ReportedRoom) error {
		q := persist.WebhookEvents{Receiver: "app", Limit: limit}
		for _, m := range messages {
			r.Number++
			q.Events = append(q.Events, persist.WebhookEvent{WebhookMessage: m, ID: strconv.FormatUint(r.Number, 10)})
		}
		r.Enqueue = append(r.Enqueue, q)
		return nil
	})
	if err != nil {
		t.Error(err)
	}
	return lost
}

func takeWebhooks(t testing.TB, db *store.DB, hold time.Duration) ([]persist.WebhookBatch, persist.WebhookBacklog) {
	t.Helper()
	due, all, err := db.Webhooks().Take(t.Context(), "app", hold, 10)
	ok(t, err)
	return due, all
}

func TestWebhookQueues(t *testing.T) {
	forEachDB(t, func(t *testing.T, db *store.DB) {
		s, ctx, m := db.Webhooks(), t.Context(), persist.WebhookMessage{Type: "left", Body: []byte("{}")}
		concurrently(4, func(int) { queueWebhook(t, db, "a", 10, m) })
		stale, _ := takeWebhooks(t, db, -time.Second)
		due, all := takeWebhooks(t, db, time.Hour)
		same(t, all.Events, 4)
		for i, e := range due[0].Events {
			same(t, []any{e.ID, e.WebhookMessage}, []any{strconv.Itoa(i + 1), m})
		}
		ok(t, s.Finish(ctx, stale[0], 4, 0)) // its lease has expired
		leased, all := takeWebhooks(t, db, time.Hour)
		same(t, []int{len(leased), all.Events}, []int{0, 4})

		due[0].Tries = 1
		ok(t, s.Finish(ctx, due[0], 1, 0))
		same(t, queueWebhook(t, db, "a", 10, m, m, m, m, m, m, m, m), 1)
		same(t, queueWebhook(t, db, "b", 10, m, m, m, m, m), 5) // the failing queue loses its oldest events
		same(t, queueWebhook(t, db, "a", 10, m), 1)
		due, all = takeWebhooks(t, db, time.Hour)
		same(t, []int{len(due), all.Events}, []int{2, 10})
		for _, b := range due {
			if b.Room == "a" {
				same(t, []any{b.Tries, b.Events[0].ID}, []any{1, "7"})
				ok(t, s.Finish(ctx, b, len(b.Events), 0))
			}
		}
		ok(t, s.Prune(ctx, time.Hour))
		same(t, must(s.Discard(ctx, "app"))(t), 5)
		queueWebhook(t, db, "c", 10, m)
		ok(t, s.Prune(ctx, -time.Second))
		due, all = takeWebhooks(t, db, time.Hour)
		same(t, []any{len(due), all}, []any{0, persist.WebhookBacklog{Next: time.Hour}})
	})
}

func TestWebhookInstances(t *testing.T) {
	forEachDB(t, func(t *testing.T, db *store.DB) {
		s, ctx := db.Webhooks(), t.Context()
		update := func(own string, change func(*persist.ReportedRoom)) {
			t.Helper()
			must(s.Update(ctx, "a", own, func(r *persist.ReportedRoom) error {
				change(r)
				return nil
			}))(t)
		}
		update("", func(r *persist.ReportedRoom) {
			same(t, r.Known, false)
			r.Instances = []*persist.RoomInstance{
				{ID: "old", Started: r.Now.Add(-time.Second), Expires: r.Now, Retired: true, Version: 3, Changed: map[string][]byte{"x": []byte("1"), "y": []byte("2")}},
				{ID: "new", Started: r.Now, Expires: r.Now, Changed: map[string][]byte{"x": []byte("3")}},
			}
		})
		same(t, must(s.Renew(ctx, []string{"old", "new", "unknown"}, time.Hour))(t), []string{"new"})
		same(t, must(s.Expired(ctx))(t), []bridge.RoomID{"a"})
		update("", func(r *persist.ReportedRoom) { r.Instances[0].Changed = map[string][]byte{"x": nil, "y": []byte("4")} })
		update("new", func(r *persist.ReportedRoom) {
			old := r.Instances[0]
			same(t, []any{r.Known, old.Retired, old.Version, old.Entries}, []any{true, true, int64(3), map[string][]byte{"y": []byte("4")}})
			same(t, len(r.Instances[1].Entries), 0)
			r.Instances = r.Instances[1:]
		})
		same(t, len(must(s.Expired(ctx))(t)), 0)
		refused := errors.New("refused")
		_, err := s.Update(ctx, "a", "", func(*persist.ReportedRoom) error { return refused })
		same(t, errors.Is(err, refused), true)
	})
}
