package store_test

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/bridge/store"
)

// openWithQueues returns the store of a node that has queued two mails and a webhook, and has reported a room.
func openWithQueues(t *testing.T, url string) *store.DB {
	db := openAs(t, url, newKey)
	ok(t, db.HoldQueuesIfMoved(t.Context()))
	ok(t, db.Mails().Put(t.Context(), "a", 0, letters("ann", 0, 2), 100))
	queueWebhook(t, db, "board", 10, persist.WebhookMessage{Type: "old", Body: []byte("{}")})
	must(db.Webhooks().Update(t.Context(), "board", "", func(r *persist.ReportedRoom) error {
		r.Instances = append(r.Instances, &persist.RoomInstance{ID: "i", Started: r.Now, Expires: r.Now})
		return nil
	}))(t)
	return db
}

// expectDue starts as a node does, and takes the mails and webhooks that are due.
func expectDue(t *testing.T, db *store.DB, mails int, webhooks ...string) {
	t.Helper()
	ok(t, db.HoldQueuesIfMoved(t.Context()))
	due, _, err := db.Mails().Take(t.Context(), "b", time.Hour, 10)
	ok(t, err)
	same(t, len(due), mails)
	var types []string
	batches, _ := takeWebhooks(t, db, time.Hour)
	for _, b := range batches {
		for _, e := range b.Events {
			types = append(types, e.Type)
		}
	}
	same(t, types, webhooks)
}

func TestARestoredCopyHoldsItsQueues(t *testing.T) {
	backup := backUp(t, openWithQueues(t, "sqlite:"+filepath.Join(t.TempDir(), "db")))
	for _, release := range []bool{true, false} {
		forEachURL(t, func(t *testing.T, url string) {
			ok(t, restore(t, backup, url, newKey, store.RestoreOptions{}))
			db, ctx := openAs(t, url, newKey), t.Context()
			expectDue(t, db, 0)
			same(t, len(must(db.Webhooks().Expired(ctx))(t)), 0)
			ok(t, db.Webhooks().Prune(ctx, 0))
			ok(t, db.HoldQueues(ctx)) // by a second node
			same(t, must(db.HasQueued(ctx))(t), false)

			ok(t, db.Mails().Put(ctx, "a", 0, letters("ben", 0, 1), 100))
			queueWebhook(t, db, "board", 10, persist.WebhookMessage{Type: "new", Body: []byte("{}")})
			expectDue(t, db, 1, "new")
			same(t, must(db.Held(ctx))(t), store.Held{Mails: 2, Webhooks: 1, Rooms: 1})
			if release {
				ok(t, db.ReleaseHeld(ctx))
				expectDue(t, db, 2, "old")
				same(t, rowsOf(t, url, "webhook_instances WHERE room = 'board'"), 1)
			} else {
				ok(t, db.DiscardHeld(ctx))
				same(t, []int{rowsOf(t, url, "letters"), rowsOf(t, url, "webhook_events")}, []int{1, 1})
			}
			same(t, must(db.Held(ctx))(t), store.Held{})
		})
	}
}

func TestARestoreInPlaceHoldsNothing(t *testing.T) {
	forEachURL(t, func(t *testing.T, url string) {
		db := openWithQueues(t, url)
		backup := backUp(t, db)
		ok(t, db.Close())
		ok(t, restore(t, backup, url, newKey, store.RestoreOptions{Replace: true}))
		expectDue(t, openAs(t, url, newKey), 2, "old")
	})
}

func TestACopiedFileHoldsItsQueues(t *testing.T) {
	file := filepath.Join(t.TempDir(), "db")
	ok(t, openWithQueues(t, "sqlite:"+file).Close())
	ok(t, os.Rename(file, file+".moved"))
	ok(t, os.WriteFile(file, must(os.ReadFile(file+".moved"))(t), 0o600))
	expectDue(t, openAs(t, "sqlite:"+file, newKey), 0)
	expectDue(t, openAs(t, "sqlite:"+file+".moved", newKey), 2, "old")
}

func TestBackupOfAnOlderVersionIsHeldOnlyElsewhere(t *testing.T) {
	forEachURL(t, func(t *testing.T, url string) {
		db := openWithQueues(t, url)
		ok(t, db.Rooms().Create(t.Context(), persist.StoredRoom{Spec: bridge.Spec{ID: "board"}}))
		raw := openRaw(t, url)
		must(raw.ExecContext(t.Context(), `DELETE FROM meta WHERE name = 'location'; UPDATE letters SET written = queued`))(t)
		ok(t, raw.Close())
		backup := backUp(t, db)
		ok(t, db.Close())
		ok(t, restore(t, backup, url, newKey, store.RestoreOptions{Replace: true}))
		expectDue(t, openAs(t, url, newKey), 2, "old")

		staging := "sqlite:" + filepath.Join(t.TempDir(), "db")
		for range 2 { // it is refreshed every night
			ok(t, restore(t, backup, staging, newKey, store.RestoreOptions{Replace: true}))
			db = openAs(t, staging, newKey)
			expectDue(t, db, 0)
			ok(t, db.Close())
		}
	})
}

func TestHeldMailNamesItsSite(t *testing.T) {
	forEachDB(t, func(t *testing.T, db *store.DB) {
		mails := letters("ann", 0, 3)
		mails[0].Text = "https://meet.example.org/a"
		mails[1].Text = "https://meet.example.org/b is about https://staging.example.org/"
		ok(t, db.Mails().Put(t.Context(), "a", 0, mails, 100))
		ok(t, db.HoldQueues(t.Context()))
		for root, want := range map[string]bool{"https://meet.example.org/": true, "https://meet.example": false, "https://staging.example.org": false, "": false} {
			same(t, must(db.HeldMailLinksTo(t.Context(), root))(t), want)
		}
	})
}
