package k3k_test

import (
	"fmt"
	"testing"

	"github.com/gorilla/websocket"

	"dragoman/dialects/crowdtest"
	"dragoman/dialects/k3k"
	"dragoman/dialects/k3k/client"
	"dragoman/e2e/dialecttest"
)

// BenchmarkCrowd measures a large room of guests.
func BenchmarkCrowd(b *testing.B) {
	crowdtest.Run(b, clients)
}

// TestBurst checks that no client is disconnected when many join, publish, mute and leave concurrently.
func TestBurst(t *testing.T) { crowdtest.Burst(t, clients) }

// TestPlayers checks that an audience costs a client as little signalling as a few players.
func TestPlayers(t *testing.T) { crowdtest.Players(t, clients) }

// TestGrowth checks that connections in a large room do not each store a copy of every participant.
func TestGrowth(t *testing.T) { crowdtest.Growth(t, clients) }

// clients starts a node and returns the functions that crowdtest needs to drive k3k clients.
func clients(b testing.TB) crowdtest.Clients {
	w := newWorld(b)
	w.OpenForCrowd(k3k.New())
	rest := client.REST{Base: "http://k3k.test", HTTP: dialecttest.HTTPClient(w.Local)}
	at, err := rest.Named(b.Context(), "x")
	if err != nil {
		b.Fatal(err)
	}
	return crowdtest.Clients{
		Join: func(i int) (*websocket.Conn, error) {
			pass, err := rest.StartInvited(b.Context(), at.Invite, "", "")
			if err != nil {
				return nil, err
			}
			d := dialecttest.Dialer(w.Local, "ticket#"+pass.Ticket, "k3k-signaling-json-v1.0")
			ws, _, err := d.Dial("ws://k3k.test/signaling", nil)
			if err == nil {
				err = do(ws, `{"action":"join","display_name":"Guest %d"}`, i)
			}
			if err == nil {
				_, _, err = ws.ReadMessage()
			}
			return ws, err
		},
		Joined: `"message":"joined"`,
		Change: func(n int) string {
			return fmt.Sprintf(`{"namespace":"control","payload":{"action":"%s_hand"}}`, [...]string{"raise", "lower"}[n%2])
		},
		Host: w.Rooms, Room: "x",
		Ask: `{"namespace":"echo","payload":"still there"}`, Answer: `"still there"`,
		Changed: `"message":"update"`,
	}
}

func do(ws *websocket.Conn, format string, args ...any) error {
	return ws.WriteMessage(websocket.TextMessage, fmt.Appendf(nil, `{"namespace":"control","payload":`+format+`}`, args...))
}
