package asn_test

import (
	"context"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gorilla/websocket"

	"dragoman/bridge"
	"dragoman/dialects/asn/rose"
)

// TestConnectionLostDuringTakeover checks that a party survives the loss of its old or its new connection during a
// takeover.
func TestConnectionLostDuringTakeover(t *testing.T) {
	for _, lost := range []string{"old", "new"} {
		t.Run(lost, func(t *testing.T) {
			var held chan struct{}
			inBubble(t, func(w *world) {
				held = make(chan struct{})
				w.Env.Host = slowHost{w.Env.Host, held}
			}, func(t *testing.T, w *world) {
				ann, elsewhere := joinArgument("Ann"), joinArgument("Ann")
				ann.Token, ann.Publisher, elsewhere.ConferenceID = new(w.token("alice")), false, "held"
				var first, again rose.JoinConferenceResult
				old := w.sendJoin(w.dial(), 1, ann)
				readResult(t, old, 1, &first)
				ann.SessionToken = &first.SessionToken
				for range 16 { // the old connection sees the loss and the takeover in random order
					w.sendJoin(old, rose.EventID, elsewhere) // blocks the old connection until after the loss
					next := w.sendJoin(w.dial(), 1, ann)
					map[string]*websocket.Conn{"old": old, "new": next}[lost].Close()
					<-time.After(3 * time.Second / 2) // longer than a connection waits for its last frame
					held <- struct{}{}
					synctest.Wait()
					if old.Close(); lost == "new" {
						next = w.sendJoin(w.dial(), 1, ann)
					}
					if readResult(t, next, 1, &again); again.PartyID != first.PartyID {
						t.Fatalf("party ID after the takeover is %s, want %s", again.PartyID, first.PartyID)
					}
					old = next
				}
				status, _, body := w.post("/rest/asnLeaveConference", nil, rose.JSON.Marshal(&rose.LeaveConferenceArgument{SessionToken: first.SessionToken}))
				if old.Close(); status != http.StatusOK {
					t.Errorf("leave failed: %d %s", status, body)
				}
			})
		})
	}
}

// sendJoin sends a join and waits until the server is idle.
func (w *world) sendJoin(ws *websocket.Conn, id int64, a *rose.JoinConferenceArgument) *websocket.Conn {
	w.T.Helper()
	op, _ := rose.Lookup(rose.OpJoinConference, "")
	if err := ws.WriteMessage(websocket.TextMessage, rose.JSON.Encode(op.Call(id, a))); err != nil {
		w.T.Fatal(err)
	}
	synctest.Wait()
	return ws
}

// slowHost blocks a join to the room "held" until now receives a value, and then refuses it.
type slowHost struct {
	bridge.Host
	now <-chan struct{}
}

func (h slowHost) Lookup(ctx context.Context, id bridge.RoomID) (bridge.Info, error) {
	if id != "held" {
		return h.Host.Lookup(ctx, id)
	}
	<-h.now
	return bridge.Info{}, bridge.Errorf(bridge.Unavailable, "refused by the test")
}
