package gate_test

import (
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/gate"
	"dragoman/bridge/persist"
)

// flakyTickets is a ticket store that can be made unavailable, and counts its reads.
type flakyTickets struct {
	values sync.Map
	down   atomic.Bool
	reads  atomic.Int64
}

func (f *flakyTickets) Put(_ context.Context, _ persist.TicketKind, ticket bridge.Secret, value []byte, _ time.Time) error {
	f.values.Store(ticket, value)
	return nil
}

func (f *flakyTickets) Get(_ context.Context, ticket bridge.Secret) ([]byte, error) {
	f.reads.Add(1)
	if f.down.Load() {
		return nil, bridge.Errorf(bridge.Unavailable, "down")
	}
	if v, ok := f.values.Load(ticket); ok {
		return v.([]byte), nil
	}
	return nil, bridge.Errorf(bridge.NotFound, "no such ticket")
}

// runRevocations starts a node's Revocations and returns between two sweeps.
func runRevocations(t *testing.T, tickets *flakyTickets) *gate.Revocations {
	r := gate.NewRevocations(func() gate.TicketStore { return tickets }, slog.New(slog.DiscardHandler))
	go r.Run(t.Context())
	<-time.After(gate.SweepInterval / 2)
	return r
}

func revoke(t *testing.T, r *gate.Revocations, user bridge.UserID) {
	t.Helper()
	if _, err := r.Revoke(t.Context(), user, time.Hour); err != nil {
		t.Fatal(err)
	}
}

func TestVerifyLogin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := runRevocations(t, &flakyTickets{})
		at := time.Now()
		revoke(t, r, "callback:ann")
		check := func(name string, l gate.Login, want bridge.Code) {
			got, err := r.Verify(t.Context(), l)
			if bridge.CodeOf(err) != want || err == nil && (got.Issued.IsZero() || got.Issued.After(time.Now())) {
				t.Errorf("%s: issued %v, error %v", name, got.Issued, err)
			}
		}
		check("before", gate.Login{User: "callback:ann", Issued: at}, bridge.Unauthenticated)
		check("after", gate.Login{User: "callback:ann", Issued: at.Add(time.Second)}, 0)
		check("undated", gate.Login{User: "callback:ann"}, bridge.Unauthenticated)
		check("other user", gate.Login{User: "callback:bob"}, 0)
		check("user file no longer configured", gate.Login{User: "file:bob"}, bridge.Unauthenticated)
		<-time.After(time.Hour)
		check("undated, later", gate.Login{User: "callback:ann"}, 0)
		check("before, later", gate.Login{User: "callback:ann", Issued: at}, bridge.Unauthenticated)
	})
}

func TestWatchCatchesUpAfterOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tickets := &flakyTickets{}
		here, other := runRevocations(t, tickets), runRevocations(t, tickets)
		var ann, bob, cancelled atomic.Int64
		login := gate.Login{User: "callback:ann", Issued: time.Now()}
		here.Watch(t.Context(), login, func() { ann.Add(1) })
		here.Watch(t.Context(), gate.Login{User: "callback:bob", Issued: time.Now()}, func() { bob.Add(1) })
		here.Watch(t.Context(), login, func() { cancelled.Add(1) })()
		ctx, cancel := context.WithCancel(t.Context())
		here.Watch(ctx, login, func() { cancelled.Add(1) })
		cancel()
		<-time.After(time.Millisecond)

		revoke(t, other, login.User)
		tickets.down.Store(true)
		<-time.After(time.Minute)
		if _, err := here.Verify(t.Context(), login); bridge.CodeOf(err) != bridge.Unavailable || ann.Load()+bob.Load() != 0 {
			t.Errorf("during the outage: error %v, %d notifications", err, ann.Load()+bob.Load())
		}
		tickets.down.Store(false)
		<-time.After(gate.SweepInterval)
		here.Watch(t.Context(), login, func() { ann.Add(1) }) // verified before the revocation, watched after it
		<-time.After(gate.SweepInterval)
		tickets.reads.Store(0)
		<-time.After(10 * gate.SweepInterval)
		if ann.Load() != 2 || bob.Load() != 0 || cancelled.Load() != 0 || tickets.reads.Load() != 10 {
			t.Errorf("notified: ann %d, bob %d, cancelled %d; %d reads in 10 sweeps", ann.Load(), bob.Load(), cancelled.Load(), tickets.reads.Load())
		}
	})
}

func TestRewritingUserFileEndsNoSession(t *testing.T) {
	file := filepath.Join(t.TempDir(), "users")
	line := "ann:" + string(gate.Hash("pass"))
	synctest.Test(t, func(t *testing.T) {
		write := func(text string) {
			if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		write(line)
		users, err := gate.NewUsers(file, slog.New(slog.DiscardHandler))
		if err != nil {
			t.Fatal(err)
		}
		var ended atomic.Bool
		runRevocations(t, &flakyTickets{}).Watch(t.Context(), gate.Login{User: "file:ann", Issued: time.Now(), File: users}, func() { ended.Store(true) })
		for i, text := range []string{"", line, "", ""} {
			write(text)
			<-time.After(gate.SweepInterval)
			if ended.Load() != (i == 3) {
				t.Fatalf("sweep %d: ended is %t", i, ended.Load())
			}
		}
	})
}
