package ahoy_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/gorilla/websocket"

	"dragoman/bridge"
)

// TestBadFrames checks the reaction to each malformed frame, and that other members receive nothing.
func TestBadFrames(t *testing.T) {
	const ignored = 0
	long := strings.Repeat("x", 300)
	cases := []struct {
		name, frame string
		status      int // expected response status; ignored means no response
	}{
		{"nothing", ``, ignored},
		{"not JSON", `{"messageType":`, ignored},
		{"two values", `{"messageType":"CONFERENCE_LEAVE_request"}{}`, ignored},
		{"an array", `[{"messageType":"CONFERENCE_LEAVE_request"}]`, ignored},
		{"a string", `"CONFERENCE_LEAVE_request"`, ignored},
		{"a number", `17`, ignored},
		{"null", `null`, ignored},
		{"no type", `{"transactionID":"1"}`, ignored},
		{"a type that is null", `{"messageType":null,"transactionID":"1"}`, ignored},
		{"a type that is a number", `{"messageType":1,"transactionID":"1"}`, ignored},
		{"a type that is an object", `{"messageType":{},"transactionID":"1"}`, ignored},
		{"not UTF-8", "{\"messageType\":\"CHAT_MESSAGE_request\",\"message\":{\"text\":\"\xff\xfe\"}}", ignored},
		{"deep", `{"messageType":"CHAT_MESSAGE_request","message":` + strings.Repeat("[", 20_000) + strings.Repeat("]", 20_000) + `}`, ignored},
		{"statistics", `{"conferenceStatisticsRequest":{}}`, ignored},
		{"unsolicited response", `{"messageType":"SDP_response","transactionID":"x","sdp":"v=0"}`, ignored},
		{"malformed response", `{"messageType":"MEDIA_RECEIVE_response","transactionID":{},"sdp":[]}`, ignored},
		{"an indication", `{"messageType":"CONFERENCE_KICK_indication","timeout":0}`, ignored},
		{"an event", `{"messageType":"MEDIA_event","event":"audio_muted"}`, ignored},
		{"a response", `{"messageType":"CONFERENCE_JOIN_response","status":200}`, ignored},
		{"a type with blanks", `{"messageType":"CONFERENCE LEAVE request"}`, ignored},
		{"an unknown request", `{"messageType":"X_request","transactionID":"1"}`, 501},
		{"another case", `{"messageType":"Xconference_leave_request","transactionID":"1"}`, 501},
		{"nothing but the suffix", `{"messageType":"_request","transactionID":"1"}`, 501},
		{"kick without memberID", `{"messageType":"CONFERENCE_KICK_request","transactionID":"1"}`, 400},
		{"kick of a number", `{"messageType":"CONFERENCE_KICK_request","memberID":1,"transactionID":"1"}`, 400},
		{"kick of an unknown member", `{"messageType":"CONFERENCE_KICK_request","memberID":"` + long + `","transactionID":"1"}`, 404},
		{"lock as a string", `{"messageType":"CONFERENCE_LOCK_request","lock":"yes","transactionID":"1"}`, 400},
		{"lock of an object", `{"messageType":"CONFERENCE_LOCK_request","lock":{},"transactionID":"1"}`, 400},
		{"no description", `{"messageType":"CONFERENCE_DESCRIPTION_request","transactionID":"1"}`, 400},
		{"a long description", `{"messageType":"CONFERENCE_DESCRIPTION_request","description":"` + strings.Repeat("x", 70_000) + `","transactionID":"1"}`, 400},
		{"share with a string flag", `{"messageType":"MEDIA_SHARE_request","audio":"on","transactionID":"1"}`, 400},
		{"share with an invalid bitrate", `{"messageType":"MEDIA_SHARE_request","audio":true,"maxVideoBitrate":"fast","transactionID":"1"}`, 400},
		{"media without members", `{"messageType":"MEDIA_request","transactionID":"1"}`, 400},
		{"media of null", `{"messageType":"MEDIA_request","members":null,"transactionID":"1"}`, 400},
		{"media of an object", `{"messageType":"MEDIA_request","members":{},"transactionID":"1"}`, 400},
		{"media of numbers", `{"messageType":"MEDIA_request","members":[1],"transactionID":"1"}`, 400},
		{"media of unknown members", `{"messageType":"MEDIA_request","members":[{"memberID":"` + long + `","audio":true},{},null],"transactionID":"1"}`, 200},
		{"chat without message", `{"messageType":"CHAT_MESSAGE_request","transactionID":"1"}`, 400},
		{"chat of a string", `{"messageType":"CHAT_MESSAGE_request","message":"hi","transactionID":"1"}`, 400},
		{"chat of a number", `{"messageType":"CHAT_MESSAGE_request","message":{"text":1},"transactionID":"1"}`, 400},
		{"oversized chat not in the web client's format", `{"messageType":"CHAT_MESSAGE_request","message":{"text":"` + strings.Repeat("x", 200_000) + `"},"transactionID":"1"}`, 400},
		{"create of a number", `{"messageType":"CONFERENCE_CREATE_request","conferenceID":1,"transactionID":"1"}`, 400},
		{"create with a control character", `{"messageType":"CONFERENCE_CREATE_request","conferenceID":"a\u0000b","transactionID":"1"}`, 400},
		{"create with a long name", `{"messageType":"CONFERENCE_CREATE_request","conferenceID":"` + long + `","transactionID":"1"}`, 400},
		{"create with a malformed password", `{"messageType":"CONFERENCE_CREATE_request","password":{},"transactionID":"1"}`, 400},
		{"create with a malformed limit", `{"messageType":"CONFERENCE_CREATE_request","maxMember":"many","transactionID":"1"}`, 400},
		{"create with a limit that is true", `{"messageType":"CONFERENCE_CREATE_request","timeLimit":true,"transactionID":"1"}`, 400},
		{"create with a long title", `{"messageType":"CONFERENCE_CREATE_request","conferenceName":"` + strings.Repeat("x", 2000) + `","transactionID":"1"}`, 400},
	}
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			inBubble(t, nil, func(t *testing.T, w *world) {
				w.createRoom(bridge.Spec{})
				bob, a := w.joinClient("r", "Bob"), w.joinClient("r", "A")
				bob.expect("CONFERENCE_JOIN_indication", nil)
				a.raw(c.frame)
				if c.status != ignored {
					checkSubset(t, a.next(), object{"status": c.status, "transactionID": "1"})
				}
				a.expectNothing()
				bob.expectNothing()
				if r := a.request("CHAT_MESSAGE_request", object{"message": object{"text": "still here"}}); r["status"] != 200.0 {
					t.Errorf("chat after the bad frame: got %v, want status 200", r)
				}
				bob.expect("CHAT_MESSAGE_indication", nil)
			})
		})
	}
}

// TestBadJoins checks the status of malformed join requests.
func TestBadJoins(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, w *world) {
		w.createRoom(bridge.Spec{})
		bob := w.joinClient("r", "Bob")
		a := w.dial()
		for _, c := range []struct {
			name   string
			m      object
			status int
		}{
			{"a malformed id", object{"conferenceID": 5}, 400},
			{"a malformed name", object{"conferenceID": "r", "name": 5}, 400},
			{"a malformed password", object{"conferenceID": "r", "password": []int{1}}, 400},
			{"a long name", object{"conferenceID": "r", "name": strings.Repeat("n", 300)}, 400},
			{"a control character", object{"conferenceID": "r\u0001"}, 404},
			{"a long id", object{"conferenceID": strings.Repeat("r", 300)}, 404},
			{"no id", object{"name": "A"}, 404},
		} {
			if s := a.status("CONFERENCE_JOIN_request", c.m); s != c.status {
				t.Errorf("%s: %d, want %d", c.name, s, c.status)
			}
		}
		bob.expectNothing()
	})
}

// TestFlood checks that malformed frames are ignored, and that 100 within a minute close the connection.
func TestFlood(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, w *world) {
		w.createRoom(bridge.Spec{})
		bob, a := w.joinClient("r", "Bob"), w.joinClient("r", "A")
		bob.expect("CONFERENCE_JOIN_indication", nil)
		for range 3 {
			for range 99 {
				a.raw(`{"statistics":1}`)
			}
			wait(90 * second)
		}
		a.expectNothing()
		for range 100 {
			a.raw(`{}`)
		}
		a.expectClose(websocket.ClosePolicyViolation)
		if n := w.Env.Counts.Refused.Load(); n != 397 {
			t.Errorf("counted %d refused frames, want 397", n)
		}
		bob.expect("CONFERENCE_LEAVE_indication", object{"member": object{"name": "A"}})
		bob.expectNothing()
	})
}

// TestTooLarge checks that a frame at the size limit is accepted and a larger one closes the connection.
func TestTooLarge(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, w *world) {
		w.createRoom(bridge.Spec{})
		bob, a := w.joinClient("r", "Bob"), w.joinClient("r", "A")
		bob.expect("CONFERENCE_JOIN_indication", nil)
		frame := func(size int) string {
			const empty = `{"messageType":"CONFERENCE_KICK_request","transactionID":"1","x":""}`
			return fmt.Sprintf(`{"messageType":"CONFERENCE_KICK_request","transactionID":"1","x":"%s"}`, strings.Repeat("x", size-len(empty)))
		}
		a.raw(frame(256 << 10))
		a.expect("CONFERENCE_KICK_response", object{"status": 400})
		a.raw(frame(256<<10 + 1))
		a.expectClose(websocket.CloseMessageTooBig)
		bob.expect("CONFERENCE_LEAVE_indication", nil)
	})
}

// TestLagged checks that a client that falls behind the room's events is disconnected, and that other members see
// it leave once.
func TestLagged(t *testing.T) {
	h := &failingHost{}
	block := make(chan struct{})
	inWorld(t, func(w *world) {
		block = make(chan struct{})
		h.Host = slowHost{w.Rooms, block}
		w.Env.Host = h
	}, func(t *testing.T, w *world) {
		w.createRoom(bridge.Spec{})
		g := w.Join(bridge.JoinRequest{Room: "r", Name: "G"})
		bob, a := w.joinClient("r", "Bob"), w.joinClient("r", "A")
		bob.expect("CONFERENCE_JOIN_indication", nil)
		a.send(object{"messageType": "CONFERENCE_CREATE_request", "transactionID": "1"})
		synctest.Wait() // A's goroutine is blocked in Create
		left := 0
		for i := range bridge.DefaultOutbox + 10 {
			if i == bridge.DefaultOutbox+1 {
				wait(bridge.LagTimeout)
			}
			g.Must(bridge.Say{ID: bridge.NewMessageID(), Text: "x"})
			g.Events()
			if bob.next()["messageType"] == "CONFERENCE_LEAVE_indication" {
				left++
			}
		}
		close(block)
		a.expect("CONFERENCE_CREATE_response", object{"status": 200})
		for range bridge.DefaultOutbox {
			a.expect("CHAT_MESSAGE_indication", nil)
		}
		for m := range a.frames {
			if m["messageType"] != "CHAT_MESSAGE_indication" {
				t.Errorf("A received unexpected message %v", m)
			}
		}
		a.expectClose(websocket.ClosePolicyViolation)
		wait(second)
		for len(bob.frames) > 0 {
			if m := bob.next(); m["messageType"] == "CONFERENCE_LEAVE_indication" {
				left++
			}
		}
		if left != 1 {
			t.Errorf("got %d leave indications, want 1", left)
		}
	})
}

// slowHost blocks Create until block is closed.
type slowHost struct {
	bridge.Host
	block chan struct{}
}

func (h slowHost) Create(ctx ctx, s bridge.Spec) error {
	<-h.block
	return h.Host.Create(ctx, s)
}

// TestShutdown checks that a shutdown closes connections without a kick indication.
func TestShutdown(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, w *world) {
		w.createRoom(bridge.Spec{})
		w.createRoom(bridge.Spec{ID: "waiting", Settings: bridge.Settings{WaitingRoom: true}, Secrets: map[bridge.Role]bridge.Secret{bridge.Moderator: "m"}})
		a, b := w.joinClient("r", "A"), w.dial()
		b.send(object{"messageType": "CONFERENCE_JOIN_request", "conferenceID": "waiting"})
		synctest.Wait()
		if err := w.Rooms.Close(t.Context()); err != nil {
			t.Error(err)
		}
		a.expectClose(websocket.CloseGoingAway)
		b.expect("CONFERENCE_JOIN_response", object{"status": 404})
	})
}

// TestRelocated checks that a client whose participant was replaced by another join is closed with a code that
// makes it reconnect.
func TestRelocated(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, w *world) {
		w.createRoom(bridge.Spec{})
		g := w.Join(bridge.JoinRequest{Room: "r", Name: "G"})
		a := w.joinClient("r", "A")
		w.Join(bridge.JoinRequest{Room: "r", Name: "A", ID: participant(t, g, "A")})
		a.expectClose(websocket.CloseServiceRestart)
	})
}
