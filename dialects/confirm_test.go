package dialects_test

import (
	"bufio"
	"context"
	"net"
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/dialects"
)

func TestPongConfirmsReceipt(t *testing.T) {
	for name, tt := range map[string]struct {
		echoes, want int32 // pongs after the first echoes have no payload
	}{
		"with payloads":                        {echoes: 2, want: 2},
		"never with a payload":                 {echoes: 0, want: 2},
		"unsolicited, by a client that echoes": {echoes: 1, want: 1},
	} {
		t.Run(name, func(t *testing.T) {
			var receipts, pings atomic.Int32
			s := &testHandler{open: func(_ context.Context, c *dialects.Conn) error {
				return c.AfterReceipt(func(context.Context) error {
					receipts.Add(1)
					return c.AfterReceipt(func(context.Context) error {
						receipts.Add(1)
						return nil
					})
				})
			}}
			inBubble(t, s, func(t *testing.T, n *node) {
				ws := n.dialWithoutReading().ws
				sendPong := ws.PingHandler()
				ws.SetPingHandler(func(payload string) error {
					if pings.Add(1) > tt.echoes {
						payload = ""
					}
					return sendPong(payload)
				})
				go ws.ReadMessage()
				wait(time.Second)
				if got := receipts.Load(); got != tt.want {
					t.Errorf("%d receipts, want %d", got, tt.want)
				}
			})
		})
	}
}

// writeCounter counts the writes to the connection that it hijacks.
type writeCounter struct {
	http.ResponseWriter
	writes *atomic.Int32
}

type countedConn struct {
	net.Conn
	writes *atomic.Int32
}

func (w writeCounter) Hijack() (net.Conn, *bufio.ReadWriter, error) {
	c, buffers, err := http.NewResponseController(w.ResponseWriter).Hijack()
	return countedConn{c, w.writes}, buffers, err
}

func (c countedConn) Write(b []byte) (int, error) {
	c.writes.Add(1)
	return c.Conn.Write(b)
}

func TestChatAndItsPingAreOneWrite(t *testing.T) {
	s := &testHandler{
		open: func(ctx context.Context, c *dialects.Conn) error {
			_, err := c.Join(ctx, bridge.JoinRequest{Room: "r", Name: "reader", Shows: bridge.ConfirmsChat})
			return err
		},
		event: func(_ context.Context, c *dialects.Conn, _ *bridge.Session, e bridge.Event) error {
			if said, ok := e.(bridge.Said); ok {
				return c.Write([]byte(said.Text))
			}
			return nil
		},
	}
	inBubble(t, s, func(t *testing.T, n *node) {
		var writes, pings atomic.Int32
		n.wrap = func(w http.ResponseWriter) http.ResponseWriter { return writeCounter{w, &writes} }
		sender, p := n.member(), n.dialWithoutReading()
		sendPong := p.ws.PingHandler()
		p.ws.SetPingHandler(func(payload string) error {
			pings.Add(1)
			return sendPong(payload)
		})
		go p.read()
		wait(time.Millisecond)
		for range 3 {
			writes.Store(0)
			pings.Store(0)
			if err := sender.Do(t.Context(), bridge.Say{ID: bridge.NewMessageID(), Text: "hello"}); err != nil {
				t.Fatal(err)
			}
			if wait(time.Millisecond); writes.Load() != 1 || pings.Load() != 1 {
				t.Errorf("%d writes with %d pings, want one of each", writes.Load(), pings.Load())
			}
		}
	})
}
