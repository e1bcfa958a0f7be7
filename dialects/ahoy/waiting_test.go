package ahoy_test

import (
	"testing"

	"dragoman/bridge"
)

// TestWaitingRoom checks that the response to a join is delayed until a moderator has decided (PROTOCOL.md 4.2).
func TestWaitingRoom(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, w *world) {
		w.createRoom(bridge.Spec{Settings: bridge.Settings{WaitingRoom: true}, Secrets: map[bridge.Role]bridge.Secret{bridge.Moderator: "m"}})
		mod := w.Join(bridge.JoinRequest{Room: "r", Name: "Mo", Secret: "m"})
		knock := func(u *testClient, id string) bridge.ParticipantID {
			t.Helper()
			u.send(object{"messageType": "CONFERENCE_JOIN_request", "conferenceID": "r", "name": "A", "transactionID": id})
			u.expectNothing()
			for _, e := range mod.Events() {
				if k, ok := e.(bridge.Knocked); ok && !k.Gone {
					return k.P.ID
				}
			}
			t.Fatal("the moderator got no Knocked event")
			return bridge.ParticipantID{}
		}
		a := w.dial()
		id := knock(a, "in")
		for kind, want := range map[string]int{"MEDIA_request": 403, "CHAT_MESSAGE_request": 403, "CONFERENCE_LOCK_request": 403, "MEDIA_SHARE_request": 403} {
			if s := a.status(kind, object{"members": []any{}, "message": object{"text": "x"}}); s != want {
				t.Errorf("%s from the waiting room: got %d, want %d", kind, s, want)
			}
		}
		mod.Must(bridge.Say{ID: bridge.NewMessageID(), Text: "inside only"})
		a.expectNothing()
		mod.Must(bridge.Admit{Target: id, OK: true})
		a.expect("CONFERENCE_JOIN_response", object{"transactionID": "in", "status": 200, "speaker": true, "moderator": false})
		if s := a.status("CHAT_MESSAGE_request", object{"message": object{"text": "x"}}); s != 200 {
			t.Errorf("chat after the admission: got %d, want 200", s)
		}

		b := w.dial()
		id = knock(b, "out")
		mod.Must(bridge.Admit{Target: id})
		b.expect("CONFERENCE_JOIN_response", object{"transactionID": "out", "status": 470, "reason": "locked"})
		b.expectNothing() // the connection stays open and may join again
		id = knock(b, "again")
		mod.Must(bridge.Kick{Target: id})
		b.expect("CONFERENCE_JOIN_response", object{"transactionID": "again", "status": 470})

		// A leave or a new join ends the wait.
		knock(b, "leaves")
		b.send(object{"messageType": "CONFERENCE_LEAVE_request", "transactionID": "l"})
		b.expect("CONFERENCE_JOIN_response", object{"transactionID": "leaves", "status": 470})
		b.expect("CONFERENCE_LEAVE_response", object{"transactionID": "l", "status": 200})
		knock(b, "first")
		b.send(object{"messageType": "CONFERENCE_JOIN_request", "conferenceID": "nowhere", "transactionID": "second"})
		b.expect("CONFERENCE_JOIN_response", object{"transactionID": "first", "status": 470})
		b.expect("CONFERENCE_JOIN_response", object{"transactionID": "second", "status": 404})

		// The room is full at the time of the admission.
		mod.Events()
		id = knock(b, "late")
		mod.Must(bridge.SetMax{Max: 2})
		mod.Must(bridge.Admit{Target: id, OK: true})
		b.expect("CONFERENCE_JOIN_response", object{"transactionID": "late", "status": 486, "reason": "conference full"})
		mod.Must(bridge.SetMax{})

		// An admitted member is moved back to the waiting room.
		mod.Events()
		mod.Must(bridge.SendToWaiting{Target: participant(t, mod, "A")})
		a.expect("CONFERENCE_KICK_indication", object{"timeout": 0})
		a.expectClose(1000)

		// The room ends.
		knock(b, "end")
		mod.Must(bridge.CloseRoom{})
		b.expect("CONFERENCE_JOIN_response", object{"transactionID": "end", "status": 404})
		b.expectNothing()
	})
}

// TestWaitingClientDisconnects checks that a client that disconnects is removed from the waiting room.
func TestWaitingClientDisconnects(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, w *world) {
		w.createRoom(bridge.Spec{Settings: bridge.Settings{WaitingRoom: true}, Secrets: map[bridge.Role]bridge.Secret{bridge.Moderator: "m"}})
		mod := w.Join(bridge.JoinRequest{Room: "r", Name: "Mo", Secret: "m"})
		a := w.dial()
		a.send(object{"messageType": "CONFERENCE_JOIN_request", "conferenceID": "r", "name": "A"})
		a.expectNothing()
		a.close()
		wait(second)
		events := mod.Events()
		if k, ok := events[len(events)-1].(bridge.Knocked); !ok || !k.Gone {
			t.Errorf("the moderator's last event is %+v, want Knocked with Gone", events[len(events)-1])
		}
	})
}
