package replay

import (
	"context"
	"slices"
	"time"

	"github.com/gorilla/websocket"

	"dragoman/dialects/transcript"
)

// pongTimeout is how long a server may take to answer a ping. After a timeout the connection is not pinged again.
const pongTimeout = 5 * time.Second

// isRecordedAction reports whether a step is an action of a recorded client.
func isRecordedAction(s *transcript.Step) bool {
	return s.T != 0 && !slices.Contains([]string{"hear", "fresh", "secret", "token", "ignore", "answer"}, transcript.StepKind(s))
}

// mediaTime is the recorded pause after an SDP exchange after which media is assumed to have been flowing. It is
// only used to interpret the recording; the replay waits for the actual media.
const mediaTime = 1000 // ms

// pace waits for media to flow where it did in the recording, because the server's messages depend on that and a
// replay is faster than real users. A new client always waits, because no frame reports the media of a participant
// who is alone in a room.
func (t *trial) pace(ctx context.Context, s *transcript.Step) {
	stage, ok := t.world.(Settler)
	if !ok || !isRecordedAction(s) {
		return
	}
	if t.negotiated > 0 && (s.T-t.negotiated > mediaTime || transcript.StepKind(s) == "dial") {
		t.waitForMedia(ctx, stage)
	}
	if containsSDP(s.Msg.V) {
		t.negotiated = s.T
	}
}

// waitForMedia handles incoming frames until the stage's media is flowing.
func (t *trial) waitForMedia(ctx context.Context, stage Settler) {
	limited, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	settled := make(chan struct{})
	go func() {
		defer close(settled)
		_ = stage.Settle(limited) // a failure shows up as a difference in later frames
	}()
	for {
		select {
		case ev := <-t.inbox:
			t.handleEvent(ctx, ev)
		case <-t.slow.C:
			t.reportProgress()
		case <-settled:
			return
		}
	}
}

// takeTurns waits until the server has read one client's message before another client acts. Not every message has
// a response, and nothing else keeps two connections in the recorded order. A pong proves that everything before
// its ping was read.
func (t *trial) takeTurns(ctx context.Context, s *transcript.Step) {
	if !isRecordedAction(s) {
		return
	}
	if e := t.unread; e != nil && e.who != s.Who {
		t.unread = nil
		if e.c.WebSocket != nil && !e.over && !e.noPongs {
			e.noPongs = !t.ping(ctx, e)
		}
	}
	if transcript.StepKind(s) == "send" {
		t.unread = t.trialConns[s.Who]
	}
}

// ping handles incoming frames until the pong arrives, and reports whether it did.
func (t *trial) ping(ctx context.Context, e *trialConn) bool {
	limited, cancel := context.WithTimeout(ctx, pongTimeout)
	defer cancel()
	if e.c.WebSocket.WriteControl(websocket.PingMessage, nil, time.Now().Add(pongTimeout)) != nil {
		return false
	}
	for !e.over {
		select {
		case ev := <-t.inbox:
			t.handleEvent(ctx, ev)
		case <-e.c.Ponged:
			return true
		case <-limited.Done():
			return false
		}
	}
	return false
}

// containsSDP reports whether a message contains a $sdp value.
func containsSDP(v any) (found bool) {
	transcript.ForEachObject(v, func(m map[string]any) {
		_, has := m["$sdp"]
		found = found || has
	})
	return found
}
