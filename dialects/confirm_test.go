package dialects_test

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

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
