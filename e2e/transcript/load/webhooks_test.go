package load_test

import (
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"dragoman/bridge/notify"
	"dragoman/config"
	"dragoman/e2e/transcript"
	"dragoman/e2e/transcript/load"
)

const withBreakouts = `{"transcript":1,"dialect":"meeting","title":"t","needs":["media"],"room":{"name":"team","settings":{"default_role":"moderator"}}}
{"do":"fresh","t":1,"as":"room","like":"replay-x"}
{"who":"Ann","do":"dial","t":1,"path":"/lobby/meeting","dialect":"lobby"}
{"who":"Ann","dir":">","t":2,"msg":{"type":"join","id":1,"create":true,"key":"0123456789abcdef0123456789abcdef","visit":"1123456789abcdef0123456789abcdef","name":"Ann","room":"${room}"}}
{"who":"Ann","dir":"<","t":3,"msg":{"state":"participant","id":{"$cap":"ann"},"name":"Ann","$rest":true}}
{"who":"Ann","dir":">","t":1000,"msg":{"type":"openBreakouts","id":2,"groups":[{"name":"One","assignments":["${ann}"]}]}}
{"who":"Ann","dir":"<","t":1001,"msg":{"type":"result","data":{"id":2}}}
{"who":"Ann","do":"ignore"}
{"who":"Ann","do":"close","t":8000}`

func TestWebhooksOfTemporaryRooms(t *testing.T) {
	var mu sync.Mutex
	var received []string
	var receiver string
	withReceivers := func(s *site, c *config.Config) {
		if receiver == "" {
			l := s.network.Listen(s)
			server := &http.Server{Handler: http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
				body, _ := io.ReadAll(r.Body)
				mu.Lock()
				defer mu.Unlock()
				received = append(received, r.URL.Path+" "+string(body))
			})}
			go func() { _ = server.Serve(l) }()
			s.Cleanup(func() { _ = server.Close() })
			receiver = "http://" + l.Addr().String()
		}
		c.Webhooks = []notify.Webhook{{URL: receiver + "/own", Secret: "a secret of enough characters", Unlisted: true}}
		settings := object{"open_rooms": []any{"replay-*"}, "webhooks": []any{object{"url": receiver + "/livekit"}}}
		c.Dialects = []config.Dialect{{Name: "spreed", Enabled: true}, {Name: "livekit", Enabled: true, Settings: settings}}
	}
	inSite(t, 2, withReceivers, func(s *site) {
		play := func(text string, webhooks bool) string {
			s.expectMatch(read(s.T, text), load.Options{Copies: 3, NoMedia: true, Replay: transcript.Options{Webhooks: webhooks}})
			time.Sleep(10 * time.Second) // virtual time
			mu.Lock()
			defer mu.Unlock()
			defer func() { received = nil }()
			return strings.Join(received, "\n")
		}
		if got := play(withBreakouts, false); got != "" {
			s.Errorf("by default, the receivers got\n%s", got)
		}
		if got := play(withBreakouts, true); !strings.Contains(got, "/own ") || !strings.Contains(got, "/livekit ") || !strings.Contains(got, `"One"`) {
			s.Errorf("with Webhooks, the receivers got\n%s", got)
		}
		ofGuest := strings.Replace(withBreakouts, `,"room":{"name":"team","settings":{"default_role":"moderator"}}`, "", 1)
		if got := play(ofGuest, false); !strings.Contains(got, `/own {"room":"replay-x-`) {
			s.Errorf("for a guest's room, the receivers got\n%s", got)
		}
	})
}

func TestKeptRoomsHaveWebhooks(t *testing.T) {
	inSite(t, 1, nil, func(s *site) {
		create := func(keep bool) error {
			return s.nodes[0].Operator().Do(s.Context(), http.MethodPost, "/api/v1/rooms?no_webhooks=true", object{"id": "team", "keep": keep}, nil)
		}
		refused := create(true)
		if err := create(false); err != nil {
			s.Fatal(err)
		}
		kept := s.nodes[0].Operator().Do(s.Context(), http.MethodPatch, "/api/v1/rooms/team", object{"keep": true}, nil)
		for _, err := range []error{refused, kept} {
			if err == nil || !strings.Contains(err.Error(), "no_webhooks") {
				s.Errorf("got %v, want a refusal", err)
			}
		}
	})
}
