//go:build !race || long

package livekit_test

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/base64"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/livekit/protocol/auth"

	"dragoman/bridge"
	"dragoman/cluster/livekit"
	"dragoman/cluster/livekit/livekittest"
	"dragoman/e2e/testkit/vacant"
)

// If the server rejects the API key, the peering fails with an error that gives the reason but contains no secret.
func TestRefused(t *testing.T) {
	t.Parallel()
	server := livekittest.Share(t)
	set := settings(server, "there")
	set.Secret = "this is not the secret of the server"
	nobody := settings(server, "nobody")
	nobody.URL = "ws://" + vacant.Addr(t)
	s := newSite(t, "here", set, nobody)
	s.join("meeting", "Ann")
	s.until(within(t), "both to fail", func() bool {
		p := s.Peerings()
		return len(p) == 2 && p[0].State == livekit.Failed && p[1].State == livekit.Failed && s.Stats().Refused > 2
	})
	for i, want := range []string{"connect", "401"} {
		text := s.Peerings()[i].Error
		if !strings.Contains(text, want) && !strings.Contains(text, "unauthorized") {
			t.Errorf("%s says %q, want something about %q", s.Peerings()[i].Server, text, want)
		}
		if strings.Contains(text, string(set.Secret)) || strings.Contains(text, livekittest.Key) || strings.Contains(text, "eyJ") {
			t.Errorf("the error contains a secret: %s", text)
		}
	}
}

// hook returns a signed webhook request.
func hook(t *testing.T, body, secret string) *http.Request {
	t.Helper()
	sum := sha256.Sum256([]byte(body))
	token, err := auth.NewAccessToken(livekittest.Key, secret).SetValidFor(time.Minute).SetSha256(base64.StdEncoding.EncodeToString(sum[:])).ToJWT()
	must(t, err)
	q := httptest.NewRequest(http.MethodPost, "/livekit/webhook", bytes.NewBufferString(body))
	q.Header.Set("Authorization", token)
	return q
}

// Only webhooks that a configured server has signed are accepted.
func TestWebhooks(t *testing.T) {
	t.Parallel()
	server := livekittest.Share(t)
	s := newSite(t, "here", settings(server, "there"))
	ann := s.join("meeting", "Ann")
	body := `{"event":"participant_joined","room":{"name":"meeting"},"id":"1","new":"field"}`
	changed := hook(t, body, server.Secret())
	changed.Body = http.NoBody
	none := hook(t, body, server.Secret())
	none.Header.Del("Authorization")
	get := httptest.NewRequest(http.MethodGet, "/livekit/webhook", nil)
	big := httptest.NewRequest(http.MethodPost, "/livekit/webhook", bytes.NewReader(make([]byte, 2<<20)))
	for _, c := range []struct {
		what string
		q    *http.Request
		want int
	}{
		{"signed", hook(t, body, server.Secret()), http.StatusOK},
		{"wrong secret", hook(t, body, "another secret of at least 32 bytes"), http.StatusUnauthorized},
		{"another body", changed, http.StatusUnauthorized},
		{"not signed", none, http.StatusUnauthorized},
		{"no webhook", hook(t, "]", server.Secret()), http.StatusUnauthorized},
		{"GET", get, http.StatusMethodNotAllowed},
		{"too big", big, http.StatusRequestEntityTooLarge},
	} {
		w := httptest.NewRecorder()
		s.ServeHTTP(w, c.q)
		if w.Code != c.want {
			t.Errorf("%s: %d, want %d", c.what, w.Code, c.want)
		}
	}
	if is := s.Stats(); is.Webhooks != 1 || is.Forged != 4 {
		t.Errorf("counted %d webhooks, %d forged", is.Webhooks, is.Forged)
	}
	ann.leave()
}

// The admin API can start a peering and end any peering, including one from a rule or the room's spec.
func TestPeer(t *testing.T) {
	t.Parallel()
	server := livekittest.Share(t)
	set := settings(server, "there")
	set.Rooms = []string{"team-*"}
	s := newSite(t, "here", set)
	ctx := within(t)
	lucy := server.Join(t, "elsewhere", "lucy", livekittest.JoinOptions{Name: "Lucy"})
	server.Join(t, "team-x", "max", livekittest.JoinOptions{Name: "Max"})
	must(t, s.local.Create(ctx, bridge.Spec{ID: "homely", Settings: bridge.Settings{Home: "there/" + server.Room("elsewhere")}}))
	for _, c := range []struct {
		room         bridge.RoomID
		peer, unpeer func() error
		name         string
	}{
		{"plain", func() error { return s.Peer(ctx, "plain", "there", server.Room("elsewhere")) }, nil, "Lucy"},
		{"team-x", nil, nil, "Max"},
		{"homely", nil, nil, "Lucy"},
	} {
		ann := s.join(c.room, "Ann")
		if c.peer != nil {
			if slices.ContainsFunc(s.Peerings(), func(p livekit.Peering) bool { return p.Room == c.room }) {
				t.Errorf("%s is peered: %+v", c.room, s.Peerings())
			}
			must(t, c.peer())
		}
		ann.sees(c.name)
		must(t, s.Unpeer(ctx, c.room, "there"))
		ann.sees()
		if code := bridge.CodeOf(s.Unpeer(ctx, c.room, "there")); code != bridge.NotFound {
			t.Errorf("%s: second Unpeer = %v, want NotFound", c.room, code)
		}
		must(t, s.Peer(ctx, c.room, "there", ""), s.Unpeer(ctx, c.room, "there"))
		ann.leave()
	}
	must(t, livekittest.WaitPeople(ctx, lucy))
	for _, err := range []error{s.Peer(ctx, "nowhere", "there", ""), s.Peer(ctx, "plain", "nobody", "")} {
		if bridge.CodeOf(err) != bridge.NotFound {
			t.Errorf("Peer with an unknown room or server = %v, want NotFound", err)
		}
	}
	if err := s.Peer(ctx, "plain", "there", "bad\nname"); bridge.CodeOf(err) != bridge.BadRequest {
		t.Errorf("a bad name: %v", err)
	}
}

// Close removes the federated participants on both sides and leaves no state behind.
func TestClose(t *testing.T) {
	t.Parallel()
	server := livekittest.Share(t)
	s := newSite(t, "here", settings(server, "there"))
	lucy := server.Join(t, "meeting", "lucy", livekittest.JoinOptions{Name: "Lucy"})
	ann := s.join("meeting", "Ann")
	ann.sees("Lucy")
	_, err := lucy.WaitNamed(within(t), "Ann")
	must(t, err)
	s.Close()
	ann.sees()
	must(t, livekittest.WaitPeople(within(t), lucy))
	if is := s.Stats(); is.Rooms+is.Peerings+is.Seated+is.Puppets != 0 {
		t.Errorf("left behind: %+v", is)
	}
	must(t, ann.Do(context.Background(), bridge.Say{ID: bridge.NewMessageID(), Text: "on"}))
}
