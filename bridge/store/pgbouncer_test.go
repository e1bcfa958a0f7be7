//go:build long

package store_test

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/bridge/store"
	"dragoman/e2e/testkit"
)

// TestPgBouncer runs migrations and concurrent reads and writes through a real pooler in transaction mode.
func TestPgBouncer(t *testing.T) {
	direct := newPostgresDatabase(t)
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Timeout)
	defer cancel()
	url, err := postgres.server.Pool(ctx, direct, "transaction")
	ok(t, err)
	db := open(t, url)
	servers := db.CompareServers(ctx)
	same(t, servers.Used != nil && !servers.LacksTimeline(), true)
	var all sync.WaitGroup
	const people, times = 12, 8
	for i := range people {
		all.Go(func() {
			name := fmt.Sprintf("p%d", i)
			who := account(t, db, name)
			room := bridge.RoomID(name)
			if err := db.Rooms().Create(ctx, persist.StoredRoom{Spec: bridge.Spec{ID: room}, Creator: who}); err != nil {
				t.Error(err)
				return
			}
			for n := range times {
				_, err := db.Rooms().Change(ctx, "p0", func(r *persist.StoredRoom) error { r.Spec.Max++; return nil })
				if err != nil && bridge.CodeOf(err) != bridge.NotFound {
					t.Error(err)
				}
				if err := db.History().Append(ctx, room, bridge.Said{ID: bridge.NewMessageID(), Text: fmt.Sprint(n)}, times); err != nil {
					t.Error(err)
				}
			}
			if said, err := db.History().Last(ctx, room, times); err != nil || len(said) != times {
				t.Errorf("%s: %d messages, %v", name, len(said), err)
			}
		})
	}
	all.Wait()
	if r, err := db.Rooms().Get(ctx, "p0"); err != nil || r.Spec.Max < times {
		t.Errorf("changes are lost: %d, %v", r.Spec.Max, err)
	}
	ok(t, db.Usable(ctx))
	for agreed := range []int{0, 1} {
		ok(t, db.Agree(ctx, "p1", fmt.Sprint(agreed)))
	}
	if is := must(db.Agreed(ctx, "p1"))(t); is != "1" {
		t.Errorf("agreed: %q", is)
	}
}

// A node hangs while it holds a row's lock. The limit is below the 15 s after which its own client would roll back.
func TestServerEndsAHangingTransaction(t *testing.T) {
	direct := newPostgresDatabase(t)
	for room, url := range map[bridge.RoomID]string{"direct": direct, "pooled": must(postgres.server.Pool(t.Context(), direct, "transaction"))(t)} {
		lost, healthy := open(t, url), open(t, url)
		ok(t, lost.Rooms().Create(t.Context(), persist.StoredRoom{Spec: bridge.Spec{ID: room}}))
		ctx, cancel := context.WithTimeout(t.Context(), 12*time.Second)
		lost.Rooms().Change(t.Context(), room, func(*persist.StoredRoom) error {
			_, err := healthy.Rooms().Change(ctx, room, func(*persist.StoredRoom) error { return nil })
			ok(t, err)
			return context.Canceled
		})
		cancel()
	}
}

// In session mode, other clients hold two of the pool's three connections.
func TestFullPgBouncerIsNamed(t *testing.T) {
	direct := newPostgresDatabase(t)
	url := must(postgres.server.Pool(t.Context(), direct, "session"))(t)
	db := open(t, url)
	ok(t, db.Rooms().Create(t.Context(), persist.StoredRoom{Spec: bridge.Spec{ID: "room"}}))
	for range 2 {
		other := must(pgx.Connect(t.Context(), url))(t)
		defer other.Close(t.Context())
		ok(t, other.Ping(t.Context()))
	}
	var failed error
	db.Rooms().Change(t.Context(), "room", func(*persist.StoredRoom) error {
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
		defer cancel()
		_, failed = db.Rooms().Get(ctx, "room")
		return nil
	})
	_, err := store.TryOpen(t.Context(), store.Config{URL: url, Key: key})
	for _, text := range []string{bridge.MessageOf(failed), store.PostgresAdvice(err)} {
		if !strings.Contains(text, "pool_mode = transaction, or lower store.max_connections") {
			t.Errorf("the settings are missing in %q; TryOpen: %v", text, err)
		}
	}
}
