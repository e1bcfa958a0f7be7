package k3k_test

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge"
	"dragoman/dialects/k3k/client"
	"dragoman/e2e/dialecttest"
)

type fields = map[string]any

// asOwner runs f with a client that owns a new room. fail, which may be nil, injects errors into room commands.
func asOwner(t *testing.T, fail func(bridge.Command) error, f func(*testing.T, *world, *client.Client)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.FailCommands(fail)
		w.open()
		defer w.Close()
		ann := w.rest("ann")
		must(t, ann.Login(t.Context(), "ann"))
		at, err := ann.Meet(t.Context(), "Team", "")
		must(t, err)
		pass, err := ann.Start(t.Context(), at.Room, "")
		must(t, err)
		c, err := client.Join(t.Context(), client.Config{URL: "ws://k3k.test/signaling", Dialer: dialecttest.Dialer(w), Name: "Ann"}, pass)
		must(t, err)
		defer c.Close()
		f(t, w, c)
	})
}

// expect fails the test unless the client receives a matching message.
func expect(t *testing.T, c *client.Client, what string, match func(client.Message) bool) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
	defer cancel()
	if _, err := c.Wait(ctx, match); err != nil {
		t.Errorf("the client did not receive %s: %v", what, err)
	}
}

func expectError(t *testing.T, c *client.Client, code string) {
	t.Helper()
	expect(t, c, "the error "+code, func(m client.Message) bool { return m.Error == code })
}

func TestUnreachableRoomIsReported(t *testing.T) {
	for _, c := range []struct {
		namespace, action string
		fields            fields
	}{
		{"chat", "send_message", fields{"scope": "global", "content": "hello"}},
		{"chat", "clear_history", nil},
		{"control", "raise_hand", nil},
		{"moderation", "kick", fields{"target": bridge.NewParticipantID()}},
		{"moderation", "enable_waiting_room", nil},
		{"timer", "start", fields{"kind": "stopwatch"}},
		{"polls", "start", fields{"topic": "Lunch", "live": true, "choices": []string{"yes", "no"}, "duration": 60}},
	} {
		t.Run(c.namespace+"/"+c.action, func(t *testing.T) {
			asOwner(t, dialecttest.Unreachable[bridge.Command], func(t *testing.T, _ *world, ann *client.Client) {
				must(t, ann.Act(t.Context(), c.namespace, c.action, c.fields))
				expectError(t, ann, "service_unavailable")
			})
		})
	}
}

// TestUndeliveredChatIsShown checks the chat line that stands in for the error, which the web
// client does not display.
func TestUndeliveredChatIsShown(t *testing.T) {
	asOwner(t, dialecttest.Unreachable[bridge.Say], func(t *testing.T, _ *world, ann *client.Client) {
		must(t, ann.Say(t.Context(), "", "hello"))
		expect(t, ann, "a notice", func(m client.Message) bool {
			return m.Content == "Your message was not delivered: the room cannot be reached."
		})
	})
}

func TestLongCandidateIsRefused(t *testing.T) {
	asOwner(t, nil, func(t *testing.T, _ *world, ann *client.Client) {
		me, err := ann.Self(t.Context())
		must(t, err)
		// The screen waits for the camera's negotiation, so its candidates are queued.
		for _, kind := range []string{"video", "screen"} {
			must(t, ann.Act(t.Context(), "media", "publish", fields{"target": me.ID, "media_session_type": kind, "sdp": audioOffer}))
		}
		must(t, ann.Act(t.Context(), "media", "sdp_candidate", fields{
			"target": me.ID, "media_session_type": "screen",
			"candidate": fields{"sdpMLineIndex": 0, "candidate": "candidate:" + strings.Repeat("1", 100_000)},
		}))
		expectError(t, ann, "invalid_candidate")
	})
}

const audioOffer = "v=0\r\nm=audio 9 UDP/TLS/RTP/SAVPF 111\r\na=mid:0\r\na=sendonly\r\n"

func TestFailedPublicationIsReported(t *testing.T) {
	asOwner(t, dialecttest.Unreachable[bridge.Publish], func(t *testing.T, _ *world, ann *client.Client) {
		me, err := ann.Self(t.Context())
		must(t, err)
		must(t, ann.Act(t.Context(), "media", "publish", fields{"target": me.ID, "media_session_type": "video", "sdp": audioOffer}))
		must(t, ann.Act(t.Context(), "media", "publish_complete",
			fields{"media_session_type": "video", "media_session_state": fields{"audio": true, "video": false}}))
		expectError(t, ann, "service_unavailable")
	})
}

func TestLongInviteeAddressIsRefused(t *testing.T) {
	inWorld(t, nil, func(t *testing.T, w *world) {
		ann := w.rest("ann")
		must(t, ann.Login(t.Context(), "ann"))
		at, err := ann.Meet(t.Context(), "Team", "")
		must(t, err)
		if err := ann.Invite(t.Context(), at.Event, strings.Repeat("x", 300)+"@example.org"); codeOf(err) != "validation_failed" {
			t.Errorf("got %v, want validation_failed", err)
		}
	})
}
