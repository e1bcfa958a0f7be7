package ahoy_test

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/dialects/ahoy"
)

// chatOf returns the text that the web client shows of a chat indication.
func chatOf(t *testing.T, m object) string {
	t.Helper()
	var body struct{ Chat string }
	text, _ := m["message"].(object)["text"].(string)
	if err := json.Unmarshal([]byte(text), &body); err != nil {
		t.Errorf("the web client drops %q: %v", text, err)
	}
	return body.Chat
}

// TestNotes: what the protocol has no message for is told as a chat line, from
// the member that it is about.
func TestNotes(t *testing.T) {
	for _, notes := range []bool{true, false} {
		inBubble(t, func(c *ahoy.Config) { c.Notes = notes }, func(t *testing.T, w *world) {
			w.room(bridge.Spec{})
			g := w.Join(bridge.JoinRequest{Room: "r", Name: "Bob"})
			a := w.dial()
			r := a.ask("CONFERENCE_JOIN_request", object{"conferenceID": "r", "name": "A"})
			bob := r["members"].([]any)[0].(object)["memberID"]
			told := func(want string) {
				t.Helper()
				if !notes {
					a.silent()
					return
				}
				m := a.hear("CHAT_MESSAGE_indication", object{"from": object{"memberID": bob}})
				if got := chatOf(t, m); got != want {
					t.Errorf("told %q, want %q", got, want)
				}
			}
			g.Must(bridge.RaiseHand{Up: true})
			told("[Bob raises a hand]")
			g.Must(bridge.RaiseHand{})
			told("[Bob lowers the hand]")
			g.Must(bridge.Rename{Name: "Robert"})
			told("[Bob is now called Robert]")
			g.Must(bridge.Record{On: true})
			told("[Robert records this conference]")
			b := w.member("r", "B")
			a.hear("CONFERENCE_JOIN_indication", nil)
			if notes {
				if got := chatOf(t, b.hear("CHAT_MESSAGE_indication", nil)); got != "[This conference is being recorded]" {
					t.Errorf("who comes later is told %q", got)
				}
			}
			b.silent()
			g.Must(bridge.Record{})
			told("[The recording has ended]")
			me := participant(t, g, "A")
			g.Must(bridge.Mute{Targets: []bridge.ParticipantID{me}, Track: bridge.Audio})
			told("[Robert asks you to switch off your microphone]")
			g.Must(bridge.Mute{Targets: []bridge.ParticipantID{me}, Track: bridge.Video})
			told("[Robert asks you to switch off your camera]")
			g.Must(bridge.MoveTo{Target: me, Room: "other"})
			told("[Robert asks you to join other]")
			g.Must(bridge.Rename{Name: ""})
			told("[Robert is now called Somebody]")
			g.Must(bridge.SetAttrs{Attrs: map[string]string{"status": "x"}})
			g.Must(bridge.Typing{On: true})
			a.silent() // neither can be shown at all
		})
	}
}

// TestNoteOfKnocking: moderators hear that somebody waits; they cannot admit.
func TestNoteOfKnocking(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, w *world) {
		w.room(bridge.Spec{WaitingRoom: true, Secrets: map[bridge.Role]bridge.Secret{bridge.Moderator: "m"}})
		a := w.dial()
		r := a.ask("CONFERENCE_JOIN_request", object{"conferenceID": "r", "name": "Mo", "password": "m"})
		g := w.Join(bridge.JoinRequest{Room: "r", Name: "Bob"})
		m := a.hear("CHAT_MESSAGE_indication", object{"from": object{"memberID": r["memberID"]}})
		if got := chatOf(t, m); got != "[Bob waits to be let in]" {
			t.Errorf("told %q", got)
		}
		if err := g.Leave(t.Context(), bridge.ByWish); err != nil {
			t.Error(err)
		}
		a.silent()
	})
}

// TestChatWithOthers: text goes to other dialects unwrapped and comes from them
// wrapped; control stays among Ahoy members; what was said to some is shown to
// nobody else (PROTOCOL.md 10.5).
func TestChatWithOthers(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, w *world) {
		w.room(bridge.Spec{KeepChat: 10})
		g := w.Join(bridge.JoinRequest{Room: "r", Name: "G", Shows: bridge.ShowsPrivateChat})
		a, b := w.member("r", "A"), w.member("r", "B")
		a.hear("CONFERENCE_JOIN_indication", nil)
		for _, c := range []struct{ sent, others string }{
			{`{"chat":"hi"}`, "hi"},
			{`{"chat":"a","control":{}}`, "a"},
			{`"a \"quoted\" string"`, `a "quoted" string`},
			{`plain <text>`, "plain <text>"},
			{`{"chat":5}`, `{"chat":5}`},
			{`{"other":1}`, `{"other":1}`},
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
				got := b.hear("CHAT_MESSAGE_indication", object{"from": object{"name": "A", "memberID": a.id}, "message": message})
				if len(got["message"].(object)) != len(message) {
					t.Errorf("the message is %v, want %v", got["message"], message)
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
				t.Errorf("others read %.100q of %.100q, want %.100q", got, c.sent, c.others)
			}
		}
		g.Must(bridge.Say{ID: bridge.NewMessageID(), Text: `quote " and <tag> & 😀`})
		if got := chatOf(t, a.hear("CHAT_MESSAGE_indication", object{"from": object{"name": "G"}})); got != `quote " and <tag> & 😀` {
			t.Errorf("shown %q", got)
		}
		b.hear("CHAT_MESSAGE_indication", nil)
		if err := g.Do(t.Context(), bridge.Say{ID: bridge.NewMessageID(), To: participant(t, g, "A"), Text: "private"}); bridge.CodeOf(err) != bridge.NotSupported {
			t.Errorf("a private message to an Ahoy member: %v, want NotSupported", err)
		}
		g.Must(bridge.Send{Topic: "spreed/offer", Data: []byte(`{"text":"x"}`)})
		g.Must(bridge.Send{Topic: "ahoy/message", Data: []byte(`not JSON`)})
		a.silent()
		b.silent()
		w.member("r", "C").silent() // no history
		b.hear("CONFERENCE_JOIN_indication", nil)
		g.Must(bridge.AllowChat{})
		if s := b.status("CHAT_MESSAGE_request", object{"message": object{"text": "x"}}); s == 200 {
			t.Error("chat although it is switched off")
		}
	})
}

// TestNoteOfRestart: the server says that it restarts, as a member for as long as it
// speaks; with notes off it does not.
func TestNoteOfRestart(t *testing.T) {
	for _, notes := range []bool{true, false} {
		inBubble(t, func(c *ahoy.Config) { c.Notes = notes }, func(t *testing.T, w *world) {
			w.room(bridge.Spec{})
			a := w.member("r", "A")
			for at, want := range map[time.Time]string{
				time.Now().Add(time.Minute): "The server restarts in a minute. You can come back right after that.",
				{}:                          "The server stays after all.",
			} {
				w.Rooms.Warn(at)
				if !notes {
					a.silent()
					continue
				}
				server := a.hear("CONFERENCE_JOIN_indication", object{"member": object{"name": "Server"}})["member"].(object)
				who := object{"name": "Server", "memberID": server["memberID"]}
				if got := chatOf(t, a.hear("CHAT_MESSAGE_indication", object{"from": who, "notice": true})); got != want {
					t.Errorf("told %q, want %q", got, want)
				}
				a.hear("CONFERENCE_LEAVE_indication", object{"member": who})
				a.silent()
			}
		})
	}
}
