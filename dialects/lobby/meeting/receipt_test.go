package meeting

import (
	"bytes"
	"net/http"
	"testing"
	"time"

	"dragoman/bridge"
)

func TestReceiptHidesTheIssuer(t *testing.T) {
	inWorld(t, func(t *testing.T, w world) {
		const issuer = "the account of the host"
		w.join()
		w.server.Account = func(*http.Request, bridge.RoomID) (bridge.UserID, string, bridge.Grant, error) {
			return "file:ann", "Ann", bridge.Grant{ID: "ann", Kind: bridge.GrantLink, Role: bridge.Speaker, Issuer: issuer}, nil
		}
		var got []byte
		if !w.join().take("receipt", &got) || bytes.Contains(got, []byte(issuer)) {
			t.Errorf("receipt = %q, want one without the issuer", got)
		}
	})
}

// A returning page keeps its devices on if the token is the same.
func TestMeetingTokenChangesOnlyWithTheMeeting(t *testing.T) {
	inWorld(t, func(t *testing.T, w world) {
		must(t, w.Rooms.Create(t.Context(), bridge.Spec{ID: "r", Keep: true, EmptyTimeout: time.Hour}))
		ann, ben := w.join(), w.join()
		first := ann.Room.Meeting
		ann.ws.Close()
		time.Sleep(5 * time.Minute) // virtual time
		if ann = ann.reconnect(); ann.Room.Meeting != first || ann.Restarted {
			t.Errorf("in the same meeting, the token is %q after %q, and restarted is %t", ann.Room.Meeting, first, ann.Restarted)
		}
		ann.ws.Close()
		ben.request("leave", nil)
		ben.ws.Close()
		time.Sleep(5 * time.Minute) // virtual time
		sue := w.join()
		w.server.started = time.Now()
		if ann = ann.reconnect(); ann.Room.Meeting == first || ann.Room.Meeting != sue.Room.Meeting || !ann.Restarted {
			t.Errorf("in the next meeting, the token is %q after %q, and restarted is %t", ann.Room.Meeting, first, ann.Restarted)
		}
	})
}
