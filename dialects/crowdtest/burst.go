package crowdtest

import (
	"bytes"
	"fmt"
	"testing"
	"testing/synctest"

	"github.com/gorilla/websocket"

	"dragoman/bridge"
)

// Burst makes many participants join, publish, raise their hands, mute and leave at the same time. It checks that
// a client that was not reading meanwhile stays connected. It runs in virtual time.
func Burst(t *testing.T, open func(tb testing.TB) Clients) {
	burst := 500 // participants
	if testing.Short() {
		burst = 50
	}
	synctest.Test(t, func(t *testing.T) {
		c := open(t)
		ws, err := c.Join(0)
		if err != nil {
			t.Fatal(err)
		}
		defer ws.Close()
		all := make([]guest, burst)
		for i := range all {
			s, err := c.Host.Join(t.Context(), bridge.JoinRequest{Room: c.Room, Name: fmt.Sprint("Guest ", i), Dialect: "other", Kind: bridge.Guest})
			if err != nil {
				t.Fatal(err)
			}
			all[i] = guest{s, bridge.NewPublicationID()}
		}
		for _, act := range []func(guest) bridge.Command{
			func(g guest) bridge.Command {
				return bridge.Publish{Publication: bridge.Publication{ID: g.camera, Audio: bridge.Live, Video: bridge.Live}}
			},
			func(guest) bridge.Command { return bridge.RaiseHand{Up: true} },
			func(g guest) bridge.Command { return bridge.SetTrack{ID: g.camera, Muted: true} },
		} {
			for _, g := range all {
				if err := g.Do(t.Context(), act(g)); err != nil {
					t.Fatal(err)
				}
			}
		}
		for _, g := range all {
			if err := g.Leave(t.Context(), bridge.ByWish); err != nil {
				t.Fatal(err)
			}
		}
		if err := c.roundTrip(ws); err != nil {
			t.Errorf("after %d participants joined and left: %v", burst, err)
		}
	})
}

// guest is a participant of another dialect.
type guest struct {
	*bridge.Session
	camera bridge.PublicationID
}

// roundTrip sends Ask and reads until the response arrives.
func (c Clients) roundTrip(ws *websocket.Conn) error {
	asked := make(chan error, 1)
	go func() { asked <- ws.WriteMessage(websocket.TextMessage, []byte(c.Ask)) }()
	for {
		_, data, err := ws.ReadMessage()
		if err != nil {
			return err
		}
		if bytes.Contains(data, []byte(c.Answer)) {
			return <-asked
		}
	}
}
