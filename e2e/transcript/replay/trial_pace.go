package replay

import (
	"context"
	"net/http"
	"path"
	"slices"
	"time"

	"github.com/gorilla/websocket"

	"dragoman/dialects/transcript"
)

// pongTimeout is how long a server may take to answer a ping. After a timeout the connection is not pinged again.
const pongTimeout = 5 * time.Second

// isRecordedAction reports whether a step is an action of a recorded client.
func isRecordedAction(s *transcript.Step) bool {
	return s.T != 0 && !slices.Contains([]string{"hear", "fresh", "let", "secret", "token", "ignore", "answer"}, transcript.StepKind(s))
}

// mediaTime is the recorded pause after an SDP exchange after which media is assumed to have been flowing. It is
// only used to interpret the recording; the replay waits for the actual media.
const mediaTime = 1000 // ms

// pace waits for media to flow where it did in the recording, because the server's messages depend on that and a
// replay is faster than real users. A new client always waits, because no frame reports the media of a participant
// who is alone in a room. A hang-up always waits, because the media cannot be checked afterwards.
func (t *trial) pace(ctx context.Context, s *transcript.Step) {
	if !isRecordedAction(s) {
		return
	}
	switch {
	case t.meeting != nil:
		t.awaitCalls(ctx, s)
		t.awaitSilences(ctx, s)
		t.awaitUnmutes(ctx, s)
		t.followClocks(ctx, s)
		t.paceMeeting(s)
		return
	case t.isTeardown(s):
		t.waitForMedia(ctx, s, s.Do != "close" || !t.answerFollows())
		t.checkFlowsBefore(ctx, s)
		if t.tornDown == 0 || s.T-t.tornDown > mediaTime { // an earlier hang-up of the server must not pass for a result of this one
			t.flushBefore(ctx, s)
		}
		t.noteTeardown(s)
	case t.negotiated > 0 && (s.T-t.negotiated > mediaTime || s.Do == "dial"):
		t.waitForMedia(ctx, s, !t.answerFollows())
		t.settle(ctx, s)
		fallthrough
	default:
		t.checkFlowsBefore(ctx, s)
	}
	t.noteAction(s)
}

// paceMeeting is pace for a meeting, whose media steps do the waiting.
func (t *trial) paceMeeting(s *transcript.Step) {
	if t.isTeardown(s) || s.Hangs != "" {
		t.noteTeardown(s)
	}
	if s.Do == "close" || s.Do == "closed" {
		t.meeting.departed[transcript.ParticipantOf(s.Who)] = true
	}
	if !isMediaCheck(s) {
		t.meeting.acted = time.Now()
	}
}

// noteAction stores the recorded times from which pace measures pauses.
func (t *trial) noteAction(s *transcript.Step) {
	// A replayed mute that has not waited may precede the first packet, so its unmute must not wait either.
	stopsEarly := t.negotiated > 0 && s.T-t.negotiated <= mediaTime && len(t.quirks.MayStop(s.Msg.V)) > 0
	if stopsEarly || containsSDP(s.Msg.V) {
		t.negotiated = s.T
	}
	if s.Do != "wait" {
		t.acted = s.T
	}
}

// isTeardown reports whether a step closes peer connections.
func (t *trial) isTeardown(s *transcript.Step) bool {
	if s.Do == "http" {
		return s.Method == http.MethodDelete || slices.Contains([]string{"RemoveParticipant", "DeleteRoom"}, path.Base(s.Path))
	}
	return s.Do == "close" || s.Dir == ">" && t.quirksOf(s.Who).TearsDown(s.Msg.V)
}

// waitForMedia waits for the peer connections, and if packets is set for their media, as far as the world reports them.
func (t *trial) waitForMedia(ctx context.Context, s *transcript.Step, packets bool) {
	if m, ok := t.world.(Monitor); ok {
		t.awaitMedia(ctx, m, s, packets)
	} else if t.negotiated > 0 {
		t.settle(ctx, s)
	}
}

// settle handles incoming frames until the server receives the stage's media.
func (t *trial) settle(ctx context.Context, s *transcript.Step) {
	stage, ok := t.world.(Settler)
	if !ok || t.mediaDown {
		return
	}
	limited, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	settled := make(chan error, 1)
	go func() { settled <- stage.Settle(limited) }()
	for {
		select {
		case ev := <-t.inbox:
			t.handleEvent(ctx, ev)
		case <-t.slow.C:
			t.reportProgress()
		case err := <-settled:
			if _, exact := stage.(Monitor); err != nil && !exact { // a Monitor also accepts a server without receiver reports
				t.mediaDown = true
				t.addFinding(s, Finding{Kind: transcript.Absent, Problem: NoMedia, Frame: "media", Got: err.Error()})
			}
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
		t.flush(ctx, e)
	}
	if transcript.StepKind(s) == "send" {
		t.unread = t.trialConns[s.Who]
	}
}

// flush waits until the server has read a client's messages and the client has received the server's.
func (t *trial) flush(ctx context.Context, e *trialConn) {
	isOpen := e != nil && e.c.WebSocket != nil && !e.over
	if isOpen && !e.noPongs {
		e.noPongs = !t.ping(ctx, e)
	}
}

// flushBefore flushes the connections before a step. It omits a client that closes right after a request, because the
// server may have been about to close too.
func (t *trial) flushBefore(ctx context.Context, s *transcript.Step) {
	for who, e := range t.trialConns {
		if who != s.Who || s.Do != "close" || s.T-t.acted > mediaTime {
			t.flush(ctx, e)
		}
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
