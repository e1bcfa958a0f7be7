package serve

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/notify"
	"dragoman/dialects/admin"
	"dragoman/e2e/testkit"
)

// TestWebhooksReportRooms checks that a receiver gets the events for a room, a join and a leave.
func TestWebhooksReportRooms(t *testing.T) {
	got := make(chan notify.Event, 100)
	hooks := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		var e notify.Event
		if err := json.NewDecoder(r.Body).Decode(&e); err != nil {
			t.Error(err)
		}
		got <- e
	}))
	defer hooks.Close()
	c := free()
	c.Webhooks = []notify.Webhook{{URL: hooks.URL, Secret: "a secret of enough characters"}}
	s := start(t, c)
	join(t, ahoy(s), "demo", "Ann")
	seen := map[string]bool{}
	until := func(kind string) {
		t.Helper()
		for end := time.After(testkit.Timeout); !seen[kind]; {
			select {
			case e := <-got:
				if e.Room != "demo" || e.Number == 0 {
					t.Errorf("%+v", e)
				}
				seen[e.Type] = true
			case <-end:
				t.Fatalf("no %s event arrived: %v", kind, seen)
			}
		}
	}
	until("room")
	ben := join(t, ahoy(s), "demo", "Ben")
	until("joined")
	ben.Close()
	until("left")
}

// Unlisted rooms are reported to the receivers that ask for them, and internal rooms and health checks to none. A node
// that stops delivers the end of its rooms.
func TestWebhooksReportUnlistedRoomsUntilShutdown(t *testing.T) {
	got := make(chan string, 100)
	hooks := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		var e notify.Event
		if err := json.NewDecoder(r.Body).Decode(&e); err != nil {
			t.Error(err)
		}
		got <- r.URL.Path + " " + e.Room + " " + e.Type
	}))
	defer hooks.Close()
	c := free()
	c.DataDir, c.Webhooks = t.TempDir(), []notify.Webhook{
		{URL: hooks.URL + "/listed", Secret: notify.NewSecret()}, {URL: hooks.URL + "/all", Secret: notify.NewSecret(), Unlisted: true},
	}
	s := start(t, c)
	if err := admin.Beat(t.Context(), s.rooms); err != nil {
		t.Fatal(err)
	}
	for _, id := range []bridge.RoomID{"asn*secret", "unlisted"} {
		if err := s.rooms.Create(t.Context(), bridge.Spec{ID: id, Settings: bridge.Settings{Unlisted: true}}); err != nil {
			t.Fatal(err)
		}
	}
	wait(t, "the room is reported", func() bool { return s.webhooks.Stats().Sent > 0 })
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	start(t, c) // on a busy host, the first process may not have had the time
	var events []string
	for end := time.After(testkit.Timeout); len(events) < 2; events = slices.Compact(events) {
		select {
		case e := <-got:
			events = append(events, e)
		case <-end:
			t.Fatalf("only %q arrived", events)
		}
	}
	if want := []string{"/all unlisted room", "/all unlisted closed"}; !slices.Equal(events, want) {
		t.Errorf("%q, want %q", events, want)
	}
}
