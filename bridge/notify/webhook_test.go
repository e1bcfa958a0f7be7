package notify

import (
	"encoding/json"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/e2e/testkit"
)

// TestSign checks the example from the Standard Webhooks specification.
func TestSign(t *testing.T) {
	const want = "g0hM9SsE+OTPJTGt/tmIKtSyZlE3uFJELVlNIOLJ1OE="
	if got := Sign("whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw", "msg_p5jXN8AQM9LWM0D4loKWxJek", "1614265330", []byte(`{"test": 2432232314}`)); got != want {
		t.Errorf("%s, want %s", got, want)
	}
}

// Events arrive in order, signed and numbered per room. They are retried after a temporary error, but not after a
// permanent one.
func TestWebhooks(t *testing.T) {
	const secret bridge.Secret = "a secret of enough characters"
	got := make(chan Event, 10)
	answers := []int{500, 429, 200, 400, 204}
	ids := map[string]int{}
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		id := r.Header.Get("Webhook-Id")
		if r.Header.Get("Webhook-Signature") != "v1,"+Sign(secret, id, r.Header.Get("Webhook-Timestamp"), body) {
			t.Error("the signature is invalid")
		}
		ids[id]++
		var e Event
		if err := json.Unmarshal(body, &e); err != nil {
			t.Error(err)
		}
		status := answers[0]
		answers = answers[1:]
		w.WriteHeader(status)
		got <- e
	}))
	defer s.Close()
	w := newWebhooks([]Webhook{{URL: s.URL, Secret: secret, Rooms: []string{"team-*"}}}, slog.New(slog.DiscardHandler), []time.Duration{1, 1, 1})
	defer w.Close()
	w.Send("other", "room", nil, false)
	w.Send("team-a", "joined", "Ann", false)
	w.Send("team-a", "left", "Ann", false)
	w.Send("team-a", "closed", nil, true)
	for i, number := range []uint64{1, 1, 1, 2, 3} {
		if e := <-got; e.Number != number || e.Room != "team-a" {
			t.Errorf("%d: %+v", i, e)
		}
	}
	for end := time.After(testkit.Timeout); w.Stats() != (WebhookStats{Sent: 2, Failed: 1}); {
		select {
		case <-time.After(time.Millisecond):
		case <-end:
			t.Fatalf("%+v", w.Stats())
		}
	}
	if len(ids) != 3 {
		t.Errorf("%d distinct webhook ids, want 3", len(ids))
	}
}
