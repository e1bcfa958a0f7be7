package ahoy_test

import (
	"fmt"
	"testing"

	"github.com/gorilla/websocket"

	"dragoman/bridge"
	"dragoman/dialects/ahoy"
	"dragoman/dialects/crowdtest"
	"dragoman/e2e/dialecttest"
)

// BenchmarkCrowd measures a large conference.
func BenchmarkCrowd(b *testing.B) {
	crowdtest.Run(b, crowdClients)
}

// TestBurst checks that a burst of joins, publications, mutes and leaves disconnects no client.
func TestBurst(t *testing.T) { crowdtest.Burst(t, crowdClients) }

// TestPlayers checks that an audience costs a client as little signalling as a few players.
func TestPlayers(t *testing.T) { crowdtest.Players(t, crowdClients) }

// TestGrowth checks that clients in a large room do not each hold a full copy of every participant.
func TestGrowth(t *testing.T) { crowdtest.Growth(t, crowdClients) }

// crowdClients starts a node for many clients.
func crowdClients(b testing.TB) crowdtest.Clients {
	w := newWorld(b)
	if err := w.Rooms.Create(b.Context(), bridge.Spec{ID: "x", Secrets: map[bridge.Role]bridge.Secret{}}); err != nil {
		b.Fatal(err)
	}
	w.OpenForCrowd(ahoy.New())
	d := dialecttest.Dialer(w.Local, ahoy.New().Subprotocols()...)
	return crowdtest.Clients{
		Join: func(i int) (*websocket.Conn, error) {
			ws, _, err := d.Dial("ws://ahoy.test/", nil)
			if err == nil {
				err = writef(ws, `{"messageType":"CONFERENCE_JOIN_request","transactionID":"1","conferenceID":"x","name":"Guest %d"}`, i)
			}
			if err == nil {
				_, _, err = ws.ReadMessage()
			}
			return ws, err
		},
		Joined: `"CONFERENCE_JOIN_indication"`,
		Change: func(n int) string {
			return fmt.Sprintf(`{"messageType":"CONFERENCE_LOCK_request","transactionID":"1","lock":%t}`, n%2 == 0)
		},
		Host: w.Rooms, Room: "x",
		Ask: `{"messageType":"STILL_THERE_request","transactionID":"1"}`, Answer: `"STILL_THERE_response"`,
		Changed: `"CONFERENCE_LOCK_indication"`,
	}
}

func writef(ws *websocket.Conn, format string, args ...any) error {
	return ws.WriteMessage(websocket.TextMessage, fmt.Appendf(nil, format, args...))
}
