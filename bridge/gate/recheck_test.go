package gate_test

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/gate"
	"dragoman/bridge/gate/oidctest"
	"dragoman/bridge/persist"
)

type memoryLeases struct{ sync.Map }

func (l *memoryLeases) Lease(_ context.Context, name, holder string, _ time.Duration) (bool, error) {
	_, taken := l.LoadOrStore(name, holder)
	return !taken, nil
}

func (l *memoryLeases) Release(_ context.Context, name, holder string) error {
	l.CompareAndDelete(name, holder)
	return nil
}

type failingWrites struct {
	flakyTickets
	failNext atomic.Bool
}

func (f *failingWrites) Put(ctx context.Context, kind persist.TicketKind, ticket bridge.Secret, value []byte, expires time.Time) error {
	if f.failNext.Swap(false) {
		return bridge.Errorf(bridge.Unavailable, "down")
	}
	return f.flakyTickets.Put(ctx, kind, ticket, value, expires)
}

func TestRecheck(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var calls int
		var failure error
		tickets, current := &failingWrites{}, bridge.Secret("refresh token")
		r := gate.Rechecker{
			Interval: 5 * time.Minute, Tickets: tickets, Leases: &memoryLeases{}, Revocations: runRevocations(t, &flakyTickets{}), Log: slog.New(slog.DiscardHandler),
			Confirm: func(_ context.Context, _ bridge.UserID, token bridge.Secret, _ gate.HostVerdict) (bridge.Secret, gate.HostVerdict, error) {
				<-time.After(time.Second)
				if calls++; token != current {
					t.Error("a token was used twice")
				}
				if failure == nil {
					tickets.failNext.Store(true)
					current += "+"
				}
				return current, gate.HostVerdict{}, failure
			},
		}
		s := gate.NewSignIn("oidc:test/ann", time.Now(), 24*time.Hour)
		unchecked := s
		if err := r.Enroll(t.Context(), &unchecked, ""); err != nil || time.Until(unchecked.Expires) != time.Hour {
			t.Errorf("without a credential: expires %v, %v", unchecked.Expires, err)
		}
		if err := r.Enroll(t.Context(), &s, current); err != nil {
			t.Fatal(err)
		}
		for _, value := range tickets.values.Range {
			if bytes.Contains(value.([]byte), []byte(current)) {
				t.Error("the store can read the credential")
			}
		}
		outage := bridge.Errorf(bridge.Unavailable, "down")
		for _, step := range []struct {
			name      string
			after     time.Duration
			failure   error
			storeDown bool
			calls     int
			want      bridge.Code
		}{
			{name: "not due", after: 4 * time.Minute},
			{name: "due", after: time.Minute, calls: 1},
			{name: "store outage", after: time.Hour, storeDown: true},
			{name: "outage after a long pause", after: 3 * time.Hour, failure: outage, calls: 1},
			{name: "retry", after: time.Minute, failure: outage, calls: 1},
			{name: "recovery", after: time.Minute, calls: 1},
			{name: "second outage", after: time.Hour, failure: outage, calls: 1},
			{name: "long outage", after: time.Hour, failure: outage, calls: 1, want: bridge.Unauthenticated},
			{name: "ended", after: time.Hour, want: bridge.Unauthenticated},
		} {
			<-time.After(step.after)
			calls, failure = 0, step.failure
			tickets.down.Store(step.storeDown)
			var requests sync.WaitGroup
			for range 3 {
				requests.Go(func() {
					if err := r.Verify(t.Context(), s); bridge.CodeOf(err) != step.want {
						t.Errorf("%s: %v", step.name, err)
					}
				})
			}
			if requests.Wait(); calls != step.calls {
				t.Errorf("%s: %d checks, want %d", step.name, calls, step.calls)
			}
		}
		if err := r.Revocations.CheckGrant(t.Context(), s.Grant("team", bridge.Moderator)); err != nil {
			t.Errorf("the outage has removed the host from the meeting: %v", err)
		}
	})
}

// An issuer may accept the client's secret only in the header, or only in the body. This one does not rotate tokens.
func TestRefreshWithClientSecret(t *testing.T) {
	inScene(t, func(s *scene) {
		for _, inHeader := range []bool{true, false} {
			s.i.Instead(oidctest.Token, func(w http.ResponseWriter, r *http.Request) {
				w.Header().Set("Content-Type", "application/json")
				token := r.FormValue("refresh_token")
				code := map[string]string{"of-deleted-user": "invalid_grant", "of-disabled-client": "unauthorized_client"}[token]
				if _, _, basic := r.BasicAuth(); basic != inHeader {
					code = "invalid_client"
				}
				if code != "" {
					w.WriteHeader(http.StatusBadRequest)
				}
				fmt.Fprintf(w, `{"access_token":"a","error":%q,"error_description":%q}`, code, token)
			})
			for token, want := range map[bridge.Secret]bridge.Code{"valid": 0, "of-deleted-user": bridge.Unauthenticated, "of-disabled-client": bridge.Unavailable} {
				next, _, err := gate.CodeClient{Issuer: s.o, ID: oidctest.Server, Secret: oidctest.ServerSecret}.Refresh(s.Context(), "", token, gate.HostVerdict{})
				if s.note(string(token), bridge.Principal{}, err); bridge.CodeOf(err) != want || err == nil && next != token {
					s.Errorf("%s, secret in the header %t: %v", string(token), inHeader, err)
				}
			}
		}
	})
}

func TestWatchLeavesTheLeaseToRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := gate.Rechecker{
			Interval: time.Nanosecond, Tickets: &flakyTickets{}, Leases: &memoryLeases{}, Revocations: runRevocations(t, &flakyTickets{}),
			Confirm: func(_ context.Context, _ bridge.UserID, token bridge.Secret, _ gate.HostVerdict) (bridge.Secret, gate.HostVerdict, error) {
				<-time.After(7 * time.Millisecond)
				return token, gate.HostVerdict{}, nil
			},
		}
		s := gate.NewSignIn("oidc:test/ann", time.Now(), time.Hour)
		if err := r.Enroll(t.Context(), &s, "refresh token"); err != nil {
			t.Fatal(err)
		}
		watching, stop := context.WithCancel(t.Context())
		var watcher sync.WaitGroup
		watcher.Go(func() { r.Watch(watching, s) })
		defer watcher.Wait()
		defer stop()
		for range 100 {
			<-time.After(13 * time.Millisecond)
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			err := r.Verify(ctx, s)
			cancel()
			if err != nil {
				t.Fatalf("a request did not get its turn within a second: %v", err)
			}
		}
	})
}
