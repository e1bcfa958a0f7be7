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

// BenchmarkCrowd is a large conference.
func BenchmarkCrowd(b *testing.B) {
	crowdtest.Run(b, clients)
}

// TestBurst: who comes, shares, mutes and goes at once throws nobody out.
func TestBurst(t *testing.T) { crowdtest.Burst(t, clients) }

// TestGrowth: a large room does not cost everybody a copy of everybody.
func TestGrowth(t *testing.T) { crowdtest.Growth(t, clients) }

// clients opens a node for many clients.
func clients(b testing.TB) crowdtest.Clients {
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
				err = ask(ws, `{"messageType":"CONFERENCE_JOIN_request","transactionID":"1","conferenceID":"x","name":"Guest %d"}`, i)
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

func ask(ws *websocket.Conn, format string, args ...any) error {
	return ws.WriteMessage(websocket.TextMessage, fmt.Appendf(nil, format, args...))
}
