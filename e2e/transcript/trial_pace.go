package transcript

import (
	"context"
	"slices"
	"time"

	"github.com/gorilla/websocket"
)

// ponging is how long a server may take to answer a ping. One that does not is not asked again.
const ponging = 5 * time.Second

// acted reports whether a step is something that a recorded client did.
func (s *Step) acted() bool {
	return s.T != 0 && !slices.Contains([]string{"hear", "fresh", "secret", "ignore", "answer"}, s.kind())
}

// mediaTime is the recorded pause after a negotiation from which on its media count as having
// been up. It only tells how to read the recording; the replay waits for the media themselves.
const mediaTime = 1000 // ms

// pace waits for the media where the recorded clients had them: what a server tells depends on
// that, and a script is played faster than people act. A newcomer always waits, because no frame
// tells of the media of somebody who is alone in a room.
func (t *trial) pace(ctx context.Context, s *Step) {
	stage, ok := t.world.(Settler)
	if !ok || !s.acted() {
		return
	}
	if t.negotiated > 0 && (s.T-t.negotiated > mediaTime || s.kind() == "dial") {
		t.settle(ctx, stage)
	}
	if describes(s.Msg.V) {
		t.negotiated = s.T
	}
}

// settle takes frames until the media of the stage are up.
func (t *trial) settle(ctx context.Context, stage Settler) {
	limited, cancel := context.WithTimeout(ctx, answer)
	defer cancel()
	settled := make(chan struct{})
	go func() {
		defer close(settled)
		_ = stage.Settle(limited) // what does not come up shows in what the server says then
	}()
	for {
		select {
		case ev := <-t.inbox:
			t.take(ctx, ev)
		case <-settled:
			return
		}
	}
}

// takeTurns lets the server read what one client has said before another one acts: not every
// message has an answer, and nothing else keeps two connections in the recorded order. A pong tells
// that all before its ping was read.
func (t *trial) takeTurns(ctx context.Context, s *Step) {
	if !s.acted() {
		return
	}
	if e := t.unread; e != nil && e.who != s.Who {
		t.unread = nil
		if e.c.web != nil && !e.over && !e.noPongs {
			e.noPongs = !t.ping(ctx, e)
		}
	}
	if s.kind() == "send" {
		t.unread = t.ears[s.Who]
	}
}

// ping takes frames until the pong has come, and reports whether it has.
func (t *trial) ping(ctx context.Context, e *ear) bool {
	limited, cancel := context.WithTimeout(ctx, ponging)
	defer cancel()
	if e.c.web.WriteControl(websocket.PingMessage, nil, time.Now().Add(ponging)) != nil {
		return false
	}
	for !e.over {
		select {
		case ev := <-t.inbox:
			t.take(ctx, ev)
		case <-e.c.ponged:
			return true
		case <-limited.Done():
			return false
		}
	}
	return false
}

// describes reports whether a message has a session description in it.
func describes(v any) bool {
	switch v := v.(type) {
	case []any:
		return slices.ContainsFunc(v, describes)
	case map[string]any:
		for k, x := range v {
			if k == "$sdp" || describes(x) {
				return true
			}
		}
	}
	return false
}
