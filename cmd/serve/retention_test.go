package serve

import (
	"context"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"dragoman/bridge"
	"dragoman/bridge/history"
	"dragoman/bridge/store"
	"dragoman/bridge/store/storetest"
	"dragoman/config"
)

// withRetention runs a test in virtual time, on a server that has only a store and rooms.
func withRetention(t *testing.T, test func(*testing.T, *retention, *config.Config)) {
	synctest.Test(t, func(t *testing.T) {
		db, err := store.Open(t.Context(), store.Config{URL: storetest.URL(t), Key: "0123456789abcdef"})
		noError(t, err)
		defer db.Close()
		s := &Server{env: &env{log: slog.New(slog.DiscardHandler), life: newLifecycle()}, db: &database{DB: db}, rooms: bridge.NewLocal(bridge.LocalConfig{})}
		defer s.rooms.Close(t.Context())
		s.live.Store(&config.Config{})
		test(t, &retention{s: s}, s.currentConfig())
	})
}

func saveOldCalls(t *testing.T, r *retention, n int) {
	records, old := make([]history.Record, n), time.Now().Add(-24*time.Hour)
	for i := range records {
		records[i] = history.Record{ID: bridge.NewUUID(), Joined: old, Until: old}
	}
	for batch := range slices.Chunk(records, 100) {
		noError(t, r.s.db.Calls().Save(t.Context(), batch))
	}
}

func TestRetentionRunsWhenDueOrReloaded(t *testing.T) {
	withRetention(t, func(t *testing.T, r *retention, cfg *config.Config) {
		for _, step := range []struct {
			name      string
			wait, age time.Duration
			deleted   int64 // so far; each step adds an old message and an old call
		}{
			{"without a period", 0, 0, 0},
			{"after a reload", 0, time.Hour, 2},
			{"before the next pass", expiryInterval - time.Second, time.Hour, 2},
			{"at the next pass", time.Second, time.Hour, 4},
		} {
			noError(t, r.s.db.History().Append(t.Context(), "hall", bridge.Said{ID: bridge.NewMessageID(), At: time.Now().Add(-24 * time.Hour)}, 10))
			saveOldCalls(t, r, 1)
			cfg.Retention.Chat, cfg.History.Retention = step.age, step.age
			time.Sleep(step.wait) // virtual time
			r.run(t.Context())
			if r.chat.Load() != step.deleted || r.calls.Load() != step.deleted {
				t.Errorf("%s: deleted %d messages and %d calls, want %d of each", step.name, r.chat.Load(), r.calls.Load(), step.deleted)
			}
		}
	})
}

func TestRetentionContinuesABacklog(t *testing.T) {
	withRetention(t, func(t *testing.T, r *retention, cfg *config.Config) {
		cfg.History.Retention = time.Hour
		saveOldCalls(t, r, store.MaxExpiredCalls+1)
		r.run(t.Context())
		r.run(t.Context())
		if n := r.calls.Load(); n != store.MaxExpiredCalls+1 {
			t.Errorf("two runs deleted only %d calls", n)
		}
	})
}

func TestRetentionLogsOnlyFailures(t *testing.T) {
	withRetention(t, func(t *testing.T, r *retention, _ *config.Config) {
		expectWarning := func(ctx context.Context, want bool) {
			t.Helper()
			var log strings.Builder
			r.s.log = slog.New(slog.NewTextHandler(&log, nil))
			time.Sleep(expiryInterval) // virtual time
			r.run(ctx)
			if strings.Contains(log.String(), "deleting expired data failed") != want {
				t.Errorf("the log is %q; want a warning: %t", &log, want)
			}
		}
		cancelled, cancel := context.WithCancel(t.Context())
		cancel()
		expectWarning(t.Context(), false)
		expectWarning(cancelled, false)
		noError(t, r.s.db.Close())
		expectWarning(t.Context(), true)
		r.s.life.closing.Store(true)
		expectWarning(t.Context(), false)
	})
}

func TestRetentionPrunesOnlyOlderMessagesFromRooms(t *testing.T) {
	withRetention(t, func(t *testing.T, r *retention, cfg *config.Config) {
		cfg.Retention.Chat = time.Hour
		req := bridge.JoinRequest{Room: "hall", Create: &bridge.Spec{Settings: bridge.Settings{KeepChat: 10}}}
		ann, err := r.s.rooms.Join(t.Context(), req)
		noError(t, err)
		noError(t, ann.Do(t.Context(), bridge.Say{ID: bridge.NewMessageID(), Text: "hello"}))
		for hour, want := range []int{1, 0} {
			time.Sleep(time.Hour) // virtual time
			r.run(t.Context())
			late, err := r.s.rooms.Join(t.Context(), req)
			noError(t, err)
			if len(late.At.Chat) != want {
				t.Errorf("after %d hours, the chat is %+v", hour+1, late.At.Chat)
			}
		}
	})
}

func TestRetentionNoticesAReloadWithinSeconds(t *testing.T) {
	withRetention(t, func(t *testing.T, r *retention, _ *config.Config) {
		saveOldCalls(t, r, 1)
		r.s.metrics = prometheus.NewRegistry()
		noError(t, startRetention(t.Context(), r.s))
		defer r.s.life.tasks.Wait()
		defer r.s.life.cancel()
		synctest.Wait()
		r.s.live.Store(&config.Config{History: config.History{Retention: time.Hour}})
		time.Sleep(6 * time.Second) // virtual time
		if left, err := r.s.db.Calls().Search(t.Context(), history.Query{}); len(left) != 0 || err != nil {
			t.Errorf("%d calls are left: %v", len(left), err)
		}
	})
}
