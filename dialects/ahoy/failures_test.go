package ahoy_test

import (
	"fmt"
	"strings"
	"testing"

	"dragoman/bridge"
	"dragoman/e2e/dialecttest"
)

// expectNote fails the test unless the next message is a chat message that contains text.
func (u *testClient) expectNote(text string) {
	u.t.Helper()
	if m := u.expect("CHAT_MESSAGE_indication", nil); !strings.Contains(fmt.Sprint(m["message"]), text) {
		u.t.Errorf("got %v, want a note with %q", m, text)
	}
}

func TestFailedPublicationIsNoted(t *testing.T) {
	inWorld(t, func(w *world) { w.FailCommands(dialecttest.Unreachable[bridge.Publish]) }, func(_ *testing.T, w *world) {
		w.Join(bridge.JoinRequest{Room: "r", Name: "z", Create: &bridge.Spec{}})
		ann := w.joinClient("r", "Ann")
		ann.share(true, true)
		ann.expectNote("Your media could not be shared: the room cannot be reached")
	})
}

func TestFailedSubscriptionIsNoted(t *testing.T) {
	inWorld(t, func(w *world) { w.Engine.Refuse = dialecttest.ErrUnreachable() }, func(t *testing.T, w *world) {
		w.Join(bridge.JoinRequest{Room: "r", Name: "z", Create: &bridge.Spec{}}).Share(bridge.Camera, bridge.Live, bridge.Live)
		ann := w.dial()
		members := ann.request("CONFERENCE_JOIN_request", object{"conferenceID": "r", "name": "Ann"})["members"].([]any)
		wish := object{"memberID": members[0].(object)["memberID"], "audio": true}
		if s := ann.status("MEDIA_request", object{"members": []any{wish, wish}}); s != 200 {
			t.Fatalf("status %d", s)
		}
		ann.expectNote("The media of z could not be received")
		ann.expectNothing()
	})
}

func TestWebUIReadsRefusalsInTheChat(t *testing.T) {
	inWorld(t, func(*world) {}, func(_ *testing.T, w *world) {
		w.Join(bridge.JoinRequest{Room: "r", Name: "z", Create: &bridge.Spec{Settings: bridge.Settings{NoChat: true, Default: bridge.Speaker}}})
		ann := w.dial()
		ann.send(object{"messageType": "CONFERENCE_JOIN_request", "conferenceID": "r", "name": "Ann", "transactionID": strings.Repeat("a", 32)})
		ann.expect("CONFERENCE_JOIN_response", nil)
		ann.request("CHAT_MESSAGE_request", object{"message": object{"text": "hello"}})
		ann.expectNote("Your message was not delivered")
		ann.request("CONFERENCE_LOCK_request", object{"lock": true})
		ann.expectNote("Your request was refused")
		ann.expectNothing()
	})
}
