package spreed_test

import (
	"fmt"
	"testing"

	"github.com/gorilla/websocket"

	"dragoman/dialects/crowdtest"
	"dragoman/dialects/spreed"
	"dragoman/e2e/dialecttest"
)

// BenchmarkCrowd measures a room with many clients.
func BenchmarkCrowd(b *testing.B) {
	crowdtest.Run(b, clients)
}

// BenchmarkChat measures a chat message to many clients.
func BenchmarkChat(b *testing.B) { crowdtest.Chat(b, clients) }

// TestBurst checks that no client is disconnected when many join, share, mute and leave concurrently.
func TestBurst(t *testing.T) { crowdtest.Burst(t, clients) }

// TestPlayers checks that an audience costs a client as little signalling as a few players.
func TestPlayers(t *testing.T) { crowdtest.Players(t, clients) }

// TestGrowth checks that clients in a large room do not each store a full copy of every participant.
func TestGrowth(t *testing.T) { crowdtest.Growth(t, clients) }

// clients starts a node for many clients.
func clients(b testing.TB) crowdtest.Clients {
	w := newWorld(b)
	w.OpenForCrowd(spreed.New())
	d := dialecttest.Dialer(w.Local)
	return crowdtest.Clients{
		Join: func(i int) (*websocket.Conn, error) {
			ws, _, err := d.Dial("ws://spreed.test/ws", nil)
			if err == nil {
				err = say(ws, `{"Type":"Status","Status":{"Type":"Status","Status":{"displayName":"Guest %d"}}}`, i)
			}
			if err == nil {
				err = say(ws, `{"Type":"Hello","Iid":"0","Hello":{"Name":"team","Ua":"Chrome 156"}}`)
			}
			for range 2 { // Self, Welcome
				if err == nil {
					_, _, err = ws.ReadMessage()
				}
			}
			return ws, err
		},
		Joined: `"Type":"Joined"`,
		Change: func(n int) string {
			return fmt.Sprintf(`{"Type":"Status","Status":{"Type":"Status","Status":{"displayName":"Guest","message":"%d"}}}`, n)
		},
		Host: w.Rooms, Room: "team",
		Ask: `{"Type":"Alive","Alive":{"Type":"Alive","Alive":17}}`, Answer: `"Type":"Alive"`,
		Changed: `"Type":"Status"`,
	}
}

func say(ws *websocket.Conn, format string, args ...any) error {
	return ws.WriteMessage(websocket.TextMessage, fmt.Appendf(nil, format, args...))
}
