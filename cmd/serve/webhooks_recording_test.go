package serve

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/notify"
	"dragoman/bridge/recording"
	"dragoman/e2e/testkit"
)

// The events of a room keep their order, so the first to arrive shows whether an earlier one was queued.
func TestRecordingWithoutWebhooks(t *testing.T) {
	got := make(chan notify.Event, 10)
	hooks := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		var e notify.Event
		_ = json.NewDecoder(r.Body).Decode(&e) // an empty event fails the test
		got <- e
	}))
	defer hooks.Close()
	c := free()
	c.Webhooks = []notify.Webhook{{URL: hooks.URL, Secret: notify.NewSecret()}}
	s := start(t, c)
	r := recording.Recording{Request: recording.Request{Room: "team"}, ID: bridge.NewUUID(), State: recording.Complete, NoWebhooks: true}
	announceRecording(t.Context(), s, r)
	r.State, r.NoWebhooks = recording.Failed, false
	announceRecording(t.Context(), s, r)
	select {
	case e := <-got:
		if e.Type != "recording_failed" {
			t.Errorf("got %+v", e)
		}
	case <-time.After(testkit.Timeout):
		t.Fatal("no webhook arrived")
	}
}
