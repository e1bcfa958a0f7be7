package ahoy_test

import (
	"testing"

	"dragoman/bridge"
)

// TestAttendanceKey checks that only the holder of the key returns to a locked conference, with its role (PROTOCOL.md 4.2).
func TestAttendanceKey(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, w *world) {
		w.createRoom(bridge.Spec{Secrets: map[bridge.Role]bridge.Secret{bridge.Moderator: "m"}})
		mod := w.Join(bridge.JoinRequest{Room: "r", Name: "Mo", Secret: "m"})
		join := func(key string, want object) *testClient {
			t.Helper()
			a := w.dial()
			a.send(object{"messageType": "CONFERENCE_JOIN_request", "conferenceID": "r", "name": "A", "attendanceKey": key})
			a.expect("CONFERENCE_JOIN_response", want)
			return a
		}
		a := join("mine", object{"status": 200, "moderator": false})
		mod.Must(bridge.SetRole{Target: participant(t, mod, "A"), Role: bridge.Moderator})
		a.close()
		wait(second)
		mod.Must(bridge.Lock{On: true})
		join("another", object{"status": 470})
		join("mine", object{"status": 200, "moderator": true})
	})
}

func TestSessionEvents(t *testing.T) {
	inBubble(t, nil, func(_ *testing.T, w *world) {
		w.createRoom(bridge.Spec{Secrets: map[bridge.Role]bridge.Secret{bridge.Moderator: "m"}})
		mod, a := w.Join(bridge.JoinRequest{Room: "r", Name: "Mo", Secret: "m"}), w.dial()
		a.send(object{"messageType": "CONFERENCE_JOIN_request", "conferenceID": "r", "sessionEvents": true})
		a.expect("CONFERENCE_JOIN_response", object{"status": 200})
		mod.Must(bridge.Mute{Enforce: true})
		a.expect("SESSION_indication", object{"event": "muted"})
		a.expectNothing()
		mod.Must(bridge.CloseRoom{})
		a.expect("SESSION_indication", object{"event": "closed"})
		a.expect("CONFERENCE_KICK_indication", object{"timeout": 0})
	})
}
