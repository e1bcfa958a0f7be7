package k3k_test

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"testing"

	"github.com/gorilla/websocket"

	"dragoman/bridge"
	"dragoman/bridge/bridgetest"
	"dragoman/bridge/persist"
	"dragoman/dialects"
	"dragoman/dialects/crowdtest"
	"dragoman/dialects/k3k"
	"dragoman/dialects/k3k/client"
	"dragoman/e2e/transcript"
)

// BenchmarkCrowd is a large room, full of guests.
func BenchmarkCrowd(b *testing.B) {
	crowdtest.Run(b, clients)
}

// TestBurst: who comes, shares, mutes and goes at once throws nobody out.
func TestBurst(t *testing.T) { crowdtest.Burst(t, clients) }

// TestGrowth: a large room does not cost everybody a copy of everybody.
func TestGrowth(t *testing.T) { crowdtest.Growth(t, clients) }

// clients opens a node for many clients.
func clients(b testing.TB) crowdtest.Clients {
	store := newMemory()
	rooms := bridge.NewLocal(bridge.LocalConfig{Media: &bridgetest.Media{}, Invite: persist.CheckInvite(store.Invites().Get)})
	mux := http.NewServeMux()
	err := k3k.New().Mount(mux, dialects.Env{
		Host: rooms, Gate: &gate{}, Store: store, Login: issuer{}, IDs: dialects.NewIDs([]byte("a key of this test, and no other")),
		Log: slog.New(slog.DiscardHandler), Config: func(any) error { return nil },
	})
	if err != nil {
		b.Fatal(err)
	}
	node := transcript.Handler(mux)
	b.Cleanup(func() {
		node.Close()
		rooms.Close(context.Background())
	})
	dial := func(ctx context.Context, _, _ string) (net.Conn, error) { return node.Dial(ctx) }
	rest := client.REST{Base: "http://k3k.test", HTTP: &http.Client{Transport: &http.Transport{DialContext: dial, DisableKeepAlives: true}}}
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
			d := &websocket.Dialer{NetDialContext: dial, Subprotocols: []string{"ticket#" + pass.Ticket, "k3k-signaling-json-v1.0"}}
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
		Host: rooms, Room: "x",
		Ask: `{"namespace":"echo","payload":"still there"}`, Answer: `"still there"`,
		Changed: `"message":"update"`,
	}
}

func do(ws *websocket.Conn, format string, args ...any) error {
	return ws.WriteMessage(websocket.TextMessage, fmt.Appendf(nil, `{"namespace":"control","payload":`+format+`}`, args...))
}
