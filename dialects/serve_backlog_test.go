package dialects_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"dragoman/dialects"
)

// A client's pongs wait behind its requests, none of which is slow by itself.
func TestBacklogOutlastsThePongTimeout(t *testing.T) {
	const frames, each = 500, 200 * time.Millisecond
	s := &testHandler{frame: func(context.Context, *dialects.Conn, dialects.Frame) error {
		time.Sleep(each) // virtual time
		return nil
	}}
	inBubble(t, s, func(t *testing.T, n *node) {
		n.o.Limits = dialects.Limits{Burst: frames, Ping: 10 * time.Second, Pong: 30 * time.Second, Join: -1}
		p := n.dialWithoutReading()
		p.ws.SetPingHandler(func(string) error { return nil })
		go p.read()
		for range frames {
			p.send(strings.Repeat("x", 100))
		}
		wait(frames * each)
		if got := s.frameCount(); got != frames {
			t.Errorf("%d of %d frames were handled", got, frames)
		}
		p.closed() // without a backlog, the timeout applies
	})
}
