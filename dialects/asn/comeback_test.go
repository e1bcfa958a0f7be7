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

// TestLostWhileComingBack: a party stays when a connection is lost in the middle of its move, be it
// the one that it leaves or the one that it comes to.
func TestLostWhileComingBack(t *testing.T) {
	for _, lost := range []string{"old", "new"} {
		t.Run(lost, func(t *testing.T) {
			var held chan struct{}
			inBubble(t, func(w *world) {
				held = make(chan struct{})
				w.Env.Gate = slowGate{w.Gate, held}
			}, func(t *testing.T, w *world) {
				ann, elsewhere := joining("Ann"), joining("Ann")
				ann.Token, ann.Publisher, elsewhere.ConferenceID = new(w.token("alice")), false, "held"
				var first, again rose.JoinConferenceResult
				old := w.askToJoin(w.dial(), 1, ann)
				result(t, old, 1, &first)
				ann.SessionToken = &first.SessionToken
				for range 16 { // which of the two the old connection notices first is chance
					w.askToJoin(old, rose.EventID, elsewhere) // so it hears of the move only after the loss
					next := w.askToJoin(w.dial(), 1, ann)
					map[string]*websocket.Conn{"old": old, "new": next}[lost].Close()
					<-time.After(3 * time.Second / 2) // longer than a connection waits for its last frame
					held <- struct{}{}
					synctest.Wait()
					if old.Close(); lost == "new" {
						next = w.askToJoin(w.dial(), 1, ann)
					}
					if result(t, next, 1, &again); again.PartyID != first.PartyID {
						t.Fatalf("she is %s, and was %s", again.PartyID, first.PartyID)
					}
					old = next
				}
				status, _, body := w.post("/rest/asnLeaveConference", nil, rose.JSON.Marshal(&rose.LeaveConferenceArgument{SessionToken: first.SessionToken}))
				if old.Close(); status != http.StatusOK {
					t.Errorf("she leaves: %d %s", status, body)
				}
			})
		})
	}
}

// askToJoin sends a join, and lets the server do what it can.
func (w *world) askToJoin(ws *websocket.Conn, id int64, a *rose.JoinConferenceArgument) *websocket.Conn {
	w.T.Helper()
	op, _ := rose.Lookup(rose.OpJoinConference, "")
	if err := ws.WriteMessage(websocket.TextMessage, rose.JSON.Encode(op.Call(id, a))); err != nil {
		w.T.Fatal(err)
	}
	synctest.Wait()
	return ws
}

// slowGate refuses the room "held", when it is told to.
type slowGate struct {
	bridge.Gate
	now <-chan struct{}
}

func (g slowGate) Admit(ctx context.Context, c bridge.Credentials) (bridge.Grant, error) {
	if c.Room != "held" {
		return g.Gate.Admit(ctx, c)
	}
	<-g.now
	return bridge.Grant{}, bridge.Errorf(bridge.Unavailable, "not now")
}
