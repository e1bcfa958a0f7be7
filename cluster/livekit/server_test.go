//go:build long

package livekit_test

import (
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	protocol "github.com/livekit/protocol/livekit"

	"dragoman/bridge"
	"dragoman/cluster/livekit"
	"dragoman/cluster/livekit/livekittest"
)

// After a server outage of a few seconds, participants who reconnect stay in the room and the others leave.
func TestRestart(t *testing.T) {
	t.Parallel()
	server := livekittest.Start(t, livekittest.Options{})
	s := newSite(t, "here", settings(server, "there"))
	ctx := within(t)
	lucy := server.Join(t, "meeting", "lucy", livekittest.JoinOptions{Name: "Lucy"})
	max := server.Join(t, "meeting", "max", livekittest.JoinOptions{Name: "Max"})
	ann, ben := s.join("meeting", "Ann"), s.join("meeting", "Ben")
	ann.sees("Ben", "Lucy", "Max")
	must(t, lucy.Wait(ctx, "ours", func() bool { return len(lucy.People()) == 3 }))
	server.Kill()
	away := func(name string, on bool) func() bool {
		return func() bool { p := ann.one(name); return !p.ID.IsZero() && p.Away == on }
	}
	ann.wait("Lucy to be away", away("Lucy", true))
	max.Leave()
	ben.leave()
	pause := time.NewTimer(3 * time.Second) // the length of the outage
	<-pause.C
	server.Restart()
	ann.wait("Lucy to be back", away("Lucy", false))
	_, err := lucy.WaitNamed(ctx, "Ann")
	must(t, err)
	ann.sees("Lucy")
	event(ann, "Max to leave", func(e bridge.Left) bool { return e.P.Name == "Max" })
	ann.mu.Lock()
	if n := times(ann, func(e bridge.Left) bool { return e.P.Name == "Lucy" }); n > 0 {
		t.Errorf("Lucy left %d times", n)
	}
	ann.mu.Unlock()
	all, err := server.API().ListParticipants(ctx, &protocol.ListParticipantsRequest{Room: "meeting"})
	must(t, err)
	for _, p := range all.Participants { // use the API, because Lucy's SDK misses the departure
		if p.Name == "Ben" {
			t.Error("Ben is still listed although he left during the outage")
		}
	}
	lucy.Say("again")
	event(ann, "chat", func(e bridge.Said) bool { return e.Text == "again" })
}

// If LiveKit stays down, its participants leave and the local room keeps working.
func TestServerStaysDown(t *testing.T) {
	t.Parallel()
	server := livekittest.Start(t, livekittest.Options{})
	s := newSite(t, "here", settings(server, "there"))
	server.Join(t, "meeting", "lucy", livekittest.JoinOptions{Name: "Lucy"})
	ann := s.join("meeting", "Ann")
	ann.sees("Lucy")
	server.Kill()
	event(ann, "Lucy to be lost", func(e bridge.Left) bool { return e.P.Name == "Lucy" && e.Reason == bridge.ByLoss })
	ann.do(bridge.Say{ID: bridge.NewMessageID(), Text: "and yet"})
	s.until(within(t), "the status to show the outage", func() bool {
		p := s.Peerings()
		return len(p) == 1 && p[0].In == 0 && p[0].State != livekit.Up
	})
}

// Webhooks from a real server are accepted.
func TestRealWebhooks(t *testing.T) {
	t.Parallel()
	var s *site
	ready := make(chan struct{})
	web := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		<-ready
		s.ServeHTTP(w, q)
	}))
	defer web.Close()
	server := livekittest.Start(t, livekittest.Options{Webhook: web.URL})
	s = newSite(t, "here", settings(server, "there"))
	close(ready)
	server.Join(t, "meeting", "lucy", livekittest.JoinOptions{Name: "Lucy"})
	s.join("meeting", "Ann").sees("Lucy")
	s.until(within(t), "webhooks", func() bool { return s.Stats().Webhooks > 0 })
	if n := s.Stats().Forged; n > 0 {
		t.Errorf("%d valid webhooks were rejected", n)
	}
}

//nolint:gochecknoinits // the build tag selects the server
func init() { againstLiveKit = true }
