package asn_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/gorilla/websocket"

	"dragoman/bridge"
	"dragoman/dialects/asn"
	"dragoman/dialects/asn/rose"
	"dragoman/dialects/crowdtest"
)

// BenchmarkCrowd measures a large conference.
func BenchmarkCrowd(b *testing.B) { crowdtest.Run(b, crowdClients) }

// TestBurst checks that a burst of joins, publications, mutes and leaves disconnects no client.
func TestBurst(t *testing.T) { crowdtest.Burst(t, crowdClients) }

// TestPlayers checks that an audience costs a client as little signalling as a few players.
func TestPlayers(t *testing.T) { crowdtest.Players(t, crowdClients) }

// TestGrowth checks that clients in a large room do not each hold a full copy of every participant.
func TestGrowth(t *testing.T) { crowdtest.Growth(t, crowdClients) }

// crowdClients starts a node for many clients.
func crowdClients(b testing.TB) crowdtest.Clients {
	w := newWorld(b)
	w.Env.Tap = nil
	w.configure(func(c *asn.Config) { c.KeepAlive = time.Hour })
	w.open()
	b.Cleanup(func() { closeWorld(b, w) })
	token := w.token("alice")
	var first bridge.Secret // the session token of the first client
	join, _ := rose.Lookup(rose.OpJoinConference, "")
	configure, _ := rose.Lookup(rose.OpConfigurePublishing, "")
	return crowdtest.Clients{
		Join: func(i int) (*websocket.Conn, error) {
			a := joinArgument(fmt.Sprint("Guest ", i))
			a.Publisher, a.Token = false, &token
			ws := w.dial()
			if err := ws.WriteMessage(websocket.TextMessage, rose.JSON.Encode(join.Call(1, a))); err != nil {
				return ws, err
			}
			_, data, err := ws.ReadMessage()
			if err != nil || i > 0 {
				return ws, err
			}
			m, err := rose.JSON.Decode(data)
			if err != nil || m.Result == nil {
				return ws, fmt.Errorf("%s: %w", data, err)
			}
			var me rose.JoinConferenceResult
			err = m.Result.Result.Result.Into(&me)
			first = me.SessionToken
			return ws, err
		},
		Joined: `"asnPartyAdded"`,
		Change: func(n int) string {
			name := &rose.ConferenceContact{DisplayName: fmt.Sprint("Name ", n)}
			return string(rose.JSON.Encode(configure.Call(2, &rose.ConfigurePublishingArgument{SessionToken: first, Contact: name})))
		},
		Changed: `"asnPartyChanged"`,
		Host:    w.Rooms, Room: "c-1",
		Ask: `{"invoke":{"invokeID":3,"operationID":1}}`, Answer: `"reject"`, // there is no such operation
	}
}
