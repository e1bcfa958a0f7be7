package serve

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"dragoman/bridge/notify"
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
