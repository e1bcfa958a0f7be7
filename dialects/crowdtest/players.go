package crowdtest

import (
	"bytes"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gorilla/websocket"

	"dragoman/bridge"
)

// Players checks that a client sees the number of an entry's players, and that it receives at most twice as many bytes
// while 1 000 players join as while ten do. It runs in virtual time.
func Players(t *testing.T, open func(tb testing.TB) Clients) {
	few, many := measurePlayers(t, open, 10), measurePlayers(t, open, 1000)
	t.Logf("%d bytes for 10 players, %d for 1000", few, many)
	if many > 2*few {
		t.Error("the client's signalling grows with the number of players")
	}
}

// measurePlayers returns the bytes that a client receives while players join at a rate of 25 a second, and afterwards.
func measurePlayers(t *testing.T, open func(tb testing.TB) Clients, players int) (size int) {
	synctest.Test(t, func(t *testing.T) {
		c := open(t)
		ws, err := c.Join(0)
		if err != nil {
			t.Fatal(err)
		}
		defer ws.Close()
		c.readPending(t, ws)
		var received []byte
		req := bridge.JoinRequest{Room: c.Room, Name: "Foyer", Dialect: "other", ListedAs: bridge.NewParticipantID()}
		const perSecond = 25
		for second := range 45 {
			for range min(perSecond, max(players-second*perSecond, 0)) {
				if _, err := c.Host.Join(t.Context(), req); err != nil {
					t.Fatal(err)
				}
			}
			<-time.After(time.Second) // virtual time
			received = append(received, c.readPending(t, ws)...)
		}
		if name := fmt.Sprintf("Foyer (%d)", players); !bytes.Contains(received, []byte(name)) {
			t.Errorf("the client has not received %q: %s", name, received)
		}
		size = len(received)
	})
	return size
}

// readPending returns the frames that precede the response to Ask.
func (c Clients) readPending(t *testing.T, ws *websocket.Conn) (frames []byte) {
	synctest.Wait()
	send := make(chan []byte, 16)
	defer close(send)
	go func() { // the connection has no buffer, so a write waits for the server, which may wait for the reader
		for frame := range send {
			_ = ws.WriteMessage(websocket.TextMessage, frame) // the read fails too
		}
	}()
	send <- []byte(c.Ask)
	for {
		_, data, err := ws.ReadMessage()
		if err != nil {
			t.Fatal(err)
		}
		if bytes.Contains(data, []byte(c.Answer)) {
			return frames
		}
		if frames = append(frames, data...); c.Reply == nil {
			continue
		}
		if reply := c.Reply(data); reply != nil {
			send <- reply
		}
	}
}
