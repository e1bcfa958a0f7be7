package ahoy_test

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/dialects/ahoy"
)

// displayedText returns the text that the web client shows for a chat indication.
func displayedText(t *testing.T, m object) string {
	t.Helper()
	var body struct{ Chat string }
	text, _ := m["message"].(object)["text"].(string)
	if err := json.Unmarshal([]byte(text), &body); err != nil {
		t.Errorf("the web client would drop %q: %v", text, err)
	}
	return body.Chat
}

// expectNotice reads a chat message from the server, and the join and leave of its sender.
func expectNotice(t *testing.T, expect func(string, object) object, want string) {
	t.Helper()
	expect("CONFERENCE_JOIN_indication", nil)
	if got := displayedText(t, expect("CHAT_MESSAGE_indication", nil)); !strings.Contains(got, want) {
		t.Errorf("got the notice %q, want %q", got, want)
	}
	expect("CONFERENCE_LEAVE_indication", nil)
}

// TestNotes checks that events without a protocol message are sent as chat messages from the member concerned.
func TestNotes(t *testing.T) {
	for _, notes := range []bool{true, false} {
		inBubble(t, func(c *ahoy.Config) { c.Notes = notes }, func(t *testing.T, w *world) {
			w.createRoom(bridge.Spec{})
			g := w.Join(bridge.JoinRequest{Room: "r", Name: "Bob"})
			a := w.dial()
			r := a.request("CONFERENCE_JOIN_request", object{"conferenceID": "r", "name": "A"})
			bob := r["members"].([]any)[0].(object)["memberID"]
			expectNote := func(want string) {
				t.Helper()
				if !notes {
					a.expectNothing()
					return
				}
				m := a.expect("CHAT_MESSAGE_indication", object{"from": object{"memberID": bob}})
				if got := displayedText(t, m); got != want {
					t.Errorf("got note %q, want %q", got, want)
				}
			}
			g.Must(bridge.RaiseHand{Up: true})
			expectNote("[Bob raised their hand]")
			g.Must(bridge.RaiseHand{})
			expectNote("[Bob lowered their hand]")
			g.Must(bridge.Rename{Name: "Robert"})
			a.expect("CONFERENCE_LEAVE_indication", nil)
			a.expect("CONFERENCE_JOIN_indication", object{"member": object{"memberID": bob, "name": "Robert"}})
			expectNote("[Bob is now known as Robert]")
			g.Must(bridge.Record{On: true})
			expectNote("[Robert started recording this conference]")
			if notes {
				expectNotice(t, a.expect, bridge.ChatConsentNo)
			}
			b := w.joinClient("r", "B")
			a.expect("CONFERENCE_JOIN_indication", nil)
			if notes {
				expectNotice(t, b.expect, bridge.ChatConsentNo)
			}
			b.expectNothing()
			g.Must(bridge.Record{})
			if notes {
				expectNotice(t, a.expect, "The recording has ended")
			}
			me := participant(t, g, "A")
			g.Must(bridge.Mute{Targets: []bridge.ParticipantID{me}, Track: bridge.Audio})
			expectNote("[Robert asks you to turn off your microphone]")
			g.Must(bridge.Mute{Targets: []bridge.ParticipantID{me}, Track: bridge.Video})
			expectNote("[Robert asks you to turn off your camera]")
			g.Must(bridge.MoveTo{Target: me, Room: "other"})
			if notes {
				expectNotice(t, a.expect, `join the room "other"`)
			}
			g.Must(bridge.Rename{Name: ""})
			a.expect("CONFERENCE_LEAVE_indication", nil)
			a.expect("CONFERENCE_JOIN_indication", object{"member": object{"memberID": bob, "name": "Guest"}})
			expectNote("[Robert is now known as A participant]")
			g.Must(bridge.SetAttrs{Attrs: map[string]string{"status": "x"}})
			g.Must(bridge.Typing{On: true})
			a.expectNothing() // attributes and typing produce no note
		})
	}
}

// TestWaitingRoomNote checks that moderators get a note about a participant in the waiting room. Ahoy moderators
// cannot admit participants.
func TestWaitingRoomNote(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, w *world) {
		w.createRoom(bridge.Spec{Settings: bridge.Settings{WaitingRoom: true}, Secrets: map[bridge.Role]bridge.Secret{bridge.Moderator: "m"}})
		a := w.dial()
		r := a.request("CONFERENCE_JOIN_request", object{"conferenceID": "r", "name": "Mo", "password": "m"})
		g := w.Join(bridge.JoinRequest{Room: "r", Name: "Bob"})
		m := a.expect("CHAT_MESSAGE_indication", object{"from": object{"memberID": r["memberID"]}})
		if got := displayedText(t, m); got != "[Bob is waiting to be admitted]" {
			t.Errorf("got note %q", got)
		}
		if err := g.Leave(t.Context(), bridge.ByWish); err != nil {
			t.Error(err)
		}
		a.expectNothing()
	})
}

// TestChatWithOthers checks that text is unwrapped for other dialects and wrapped for Ahoy clients, that control
// messages stay among Ahoy members, and that private messages are not delivered (PROTOCOL.md 10.5).
func TestChatWithOthers(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, w *world) {
		w.createRoom(bridge.Spec{Settings: bridge.Settings{KeepChat: 10}})
		g := w.Join(bridge.JoinRequest{Room: "r", Name: "G", Shows: bridge.ShowsPrivateChat})
		a, b := w.joinClient("r", "A"), w.joinClient("r", "B")
		a.expect("CONFERENCE_JOIN_indication", nil)
		for _, c := range []struct{ sent, others string }{
			{`{"chat":"hi"}`, "hi"},
			{`{"chat":"a","control":{}}`, "a"},
			{`"a \"quoted\" string"`, `a "quoted" string`},
			{`plain <text>`, "plain <text>"},
			{`{"chat":5}`, ""},
			{`{"cmd":"ptz"}`, ""},
			{` [{"cmd":"ptz"}]`, ""},
			{`{}`, ""},
			{`{not JSON}`, "{not JSON}"},
			{`{"chat":"{\"cmd\":\"ptz\"}"}`, `{"cmd":"ptz"}`},
			{`17`, "17"},
			{`{"control":{"member":{"memberID":"x"}}}`, ""},
			{``, ""},
			{`{"chat":""}`, ""},
			{`""`, ""},
			{`{"chat":"` + strings.Repeat("x", 200_000) + `"}`, strings.Repeat("x", 200_000)},
			{`{"chat":"<ünï> & \"\\ 😀"}`, `<ünï> & "\ 😀`},
			{`{"chat":"\u00fc"}`, "ü"},
			{`{ "chat": "spaced" }`, "spaced"},
			{`{"chat":"x","chat":"y"}`, "y"},
		} {
			g.Events()
			message := object{"text": c.sent}
			if len(c.sent) < 30 {
				message["more"] = 1
			}
			for range 2 {
				if s := a.status("CHAT_MESSAGE_request", object{"message": message}); s != 200 {
					t.Errorf("chat %.100q: %d", c.sent, s)
				}
				got := b.expect("CHAT_MESSAGE_indication", object{"from": object{"name": "A", "memberID": a.id}, "message": message})
				if len(got["message"].(object)) != len(message) {
					t.Errorf("got message %v, want %v", got["message"], message)
				}
				delete(message, "more")
			}
			got := ""
			for _, e := range g.Events() {
				if s, ok := e.(bridge.Said); ok {
					got = s.Text
				}
			}
			if got != c.others {
				t.Errorf("other dialects got %.100q for %.100q, want %.100q", got, c.sent, c.others)
			}
		}
		g.Must(bridge.Say{ID: bridge.NewMessageID(), Text: `quote " and <tag> & 😀`})
		if got := displayedText(t, a.expect("CHAT_MESSAGE_indication", object{"from": object{"name": "G"}})); got != `quote " and <tag> & 😀` {
			t.Errorf("got chat text %q", got)
		}
		b.expect("CHAT_MESSAGE_indication", nil)
		if err := g.Do(t.Context(), bridge.Say{ID: bridge.NewMessageID(), To: participant(t, g, "A"), Text: "private"}); bridge.CodeOf(err) != bridge.NotSupported {
			t.Errorf("a private message to an Ahoy member: %v, want NotSupported", err)
		}
		g.Must(bridge.Send{Topic: "spreed/offer", Data: []byte(`{"text":"x"}`)})
		g.Must(bridge.Send{Topic: "ahoy/message", Data: []byte(`not JSON`)})
		a.expectNothing()
		b.expectNothing()
		w.joinClient("r", "C").expectNothing() // no history
		b.expect("CONFERENCE_JOIN_indication", nil)
		g.Must(bridge.AllowChat{})
		if s := b.status("CHAT_MESSAGE_request", object{"message": object{"text": "x"}}); s == 200 {
			t.Error("a chat message was accepted although chat is disabled")
		}
	})
}

// TestRestartNote checks that a temporary member announces a restart, unless notes are off.
func TestRestartNote(t *testing.T) {
	for _, notes := range []bool{true, false} {
		inBubble(t, func(c *ahoy.Config) { c.Notes = notes }, func(t *testing.T, w *world) {
			w.createRoom(bridge.Spec{})
			a := w.joinClient("r", "A")
			for i, want := range []string{
				"The server restarts in a minute. You can come back right after that.",
				"The server restart was cancelled.",
			} {
				w.Rooms.Warn([]time.Time{time.Now().Add(time.Minute), {}}[i])
				if !notes {
					a.expectNothing()
					continue
				}
				server := a.expect("CONFERENCE_JOIN_indication", object{"member": object{"name": "Server"}})["member"].(object)
				who := object{"name": "Server", "memberID": server["memberID"]}
				if got := displayedText(t, a.expect("CHAT_MESSAGE_indication", object{"from": who, "notice": true})); got != want {
					t.Errorf("got note %q, want %q", got, want)
				}
				a.expect("CONFERENCE_LEAVE_indication", object{"member": who})
				a.expectNothing()
			}
		})
	}
}

// TestChatGapNote checks that a temporary member reports chat messages that were lost between nodes.
func TestChatGapNote(t *testing.T) {
	inBubble(t, func(c *ahoy.Config) { c.Notes = true }, func(t *testing.T, w *world) {
		w.createRoom(bridge.Spec{})
		a := w.joinClient("r", "A")
		if err := w.Rooms.LoseChat(t.Context()); err != nil {
			t.Fatal(err)
		}
		a.expect("CONFERENCE_JOIN_indication", object{"member": object{"name": "Server"}})
		if got := displayedText(t, a.expect("CHAT_MESSAGE_indication", object{"notice": true})); !strings.Contains(got, "messages are missing") {
			t.Errorf("got note %q", got)
		}
		a.expect("CONFERENCE_LEAVE_indication", object{"member": object{"name": "Server"}})
	})
}

// ahoy-ui gets notices without a join and a leave of their sender, and a lasting member during a recording.
func TestNoticesForWebUI(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, w *world) {
		w.createRoom(bridge.Spec{})
		recorder := w.Join(bridge.JoinRequest{Room: "r", Kind: bridge.Service, Grant: bridge.Grant{Role: bridge.Moderator}})
		a := w.dial()
		a.send(object{"messageType": "CONFERENCE_JOIN_request", "conferenceID": "r", "transactionID": strings.Repeat("aZ3x", 8)})
		a.expect("CONFERENCE_JOIN_response", nil)
		marker, line := object{"member": object{"name": "This meeting is being recorded"}}, object{"from": object{"name": "Server"}}
		recorder.Must(bridge.Record{On: true})
		a.expect("CONFERENCE_JOIN_indication", marker)
		a.expect("MEDIA_indication", marker)
		a.expect("CHAT_MESSAGE_indication", line)
		a.expectNothing()
		recorder.Must(bridge.Record{})
		a.expect("CONFERENCE_LEAVE_indication", marker)
		a.expect("CHAT_MESSAGE_indication", line)
		a.expectNothing()
	})
}
