package replay

import (
	"context"
	"maps"
	"net/http"
	"slices"
	"time"

	"dragoman/dialects/transcript"
	"dragoman/dialects/transcript/quirks"
)

// A client that is not where the recording has it would make each later step wait for its timeout.

// timeoutAfterMiss replaces the timeout of a client that has already missed a message.
const timeoutAfterMiss = 3 * time.Second

// showsWaiting reports whether a message, or a pattern, tells its client that it is in the waiting room.
func showsWaiting(d *quirks.Dialect, msg any) bool {
	const label = "notice.waiting.label"
	return d.Frame(msg).StartsWaiting() || markerKind(msg) == label || quirks.ExpectedNotice(msg) == label
}

// checkWaiting stops the replay if a client has to wait, but did not in the recording. No step would admit it.
func (t *trial) checkWaiting(e *trialConn, x *receivedFrame) {
	if !showsWaiting(e.quirks, x.value) {
		return
	}
	name := transcript.ParticipantOf(e.who)
	waited := slices.ContainsFunc(t.script.Steps, func(s transcript.Step) bool {
		return s.Dir == "<" && transcript.ParticipantOf(s.Who) == name && showsWaiting(e.quirks, s.Msg.V)
	})
	rest := t.script.Steps[min(t.at, len(t.script.Steps)):]
	next := slices.IndexFunc(rest, func(s transcript.Step) bool { return s.Who == e.who && s.Dir == "<" })
	if waited || next < 0 || e.joinedAt > 0 && rest[next].T-e.joinedAt > raceTime {
		return
	}
	t.reportWaiting(&rest[next], x.String(), x)
}

// checkAdmission is checkWaiting for the dialects that send a waiting client nothing. If the response to a join is slow, it
// asks the admin API.
func (t *trial) checkAdmission(ctx context.Context, e *trialConn, s *transcript.Step) {
	dialect := e.dialled.Dialect
	isOutside := func(c *trialConn) bool { return c.dialled.Dialect == dialect && len(c.states) == 0 && !c.over }
	isSilent := slices.Contains([]string{"ahoy", "nkmedia", "spreed"}, dialect)
	if !t.meeting.temporary || !isSilent || !isOutside(e) || !t.joinsNow(e) {
		return
	}
	if t.await(ctx, e, shortTimeout, func() bool { return len(e.waiting) > 0 }) {
		return
	}
	outside := slices.DeleteFunc(slices.Collect(maps.Values(t.trialConns)), func(c *trialConn) bool { return !isOutside(c) || t.hasItsResponse(c) })
	if t.countWaiting(ctx, dialect) >= max(1, len(outside)) && isOutside(e) {
		t.reportWaiting(s, "nothing; the admin API lists the client in the waiting room")
	}
}

// hasItsResponse reports whether a client's latest request has been answered. Ahoy creates a room on a connection that never joins.
func (t *trial) hasItsResponse(e *trialConn) bool {
	for i := t.at - 1; i >= 0; i-- {
		switch s := &t.script.Steps[i]; {
		case s.Who != e.who:
		case isRequest(s):
			return false
		case s.Dir == "<" && e.quirks.Frame(resolve(s.Msg.V, t.vars)).IsResponse():
			return true
		}
	}
	return false
}

// joinsNow reports whether, in the recording, a client's own ID or a state followed its latest request without a user's action.
func (t *trial) joinsNow(e *trialConn) bool {
	steps, first := t.script.Steps, t.at
	for first > 0 && (steps[first].Who != e.who || !isRequest(&steps[first])) {
		first--
	}
	for i := first + 1; i < len(steps) && steps[i].T-steps[first].T < raceTime; i++ {
		s := &steps[i]
		switch own, _ := e.quirks.Roster(s.Msg.V); {
		case s.Who == e.who && s.Dir == "<" && (own != nil || subjectOf(s.Msg.V) != ""):
			return true
		case t.isDeliberate(s), t.textOf(s) != "":
			return false
		}
	}
	return false
}

// countWaiting returns the number of a dialect's clients in the waiting room, or 0 if the admin API does not respond.
func (t *trial) countWaiting(ctx context.Context, dialect string) (n int) {
	var room struct {
		Participants []struct {
			Dialect string
			Waiting bool
		}
	}
	if t.Admin.Do(ctx, http.MethodGet, "/api/v1/rooms/"+t.Values[transcript.RoomVariable], nil, &room) != nil {
		return 0
	}
	for _, p := range room.Participants {
		if p.Waiting && p.Dialect == dialect {
			n++
		}
	}
	return n
}

func (t *trial) reportWaiting(s *transcript.Step, got string, frames ...*receivedFrame) {
	t.addFinding(s, Finding{
		Kind: transcript.Changed, Problem: Waiting, Frame: t.expectedName(s), Want: transcript.Show(stepPattern(s)), Got: got, frames: frames,
	})
	t.halt()
}

// noteMiss shortens the later waits of a meeting's client that has missed a message. If the client should have
// joined, but has had no state at all, the replay stops.
func (t *trial) noteMiss(e *trialConn, f *Finding) {
	if t.meeting == nil || t.keep || !t.fails(f) {
		return
	}
	e.missed = true
	isState := func(x *receivedFrame) bool { return x.State != "" }
	if len(e.states) == 0 && !slices.ContainsFunc(e.waiting, isState) && e.dialled.Resumes == "" && t.joinsNow(e) {
		t.halt()
	}
}

// awaitState is await for the message of a step. The server sends the first states of a client in response to its join, so
// one that differs in more than its media will hardly be corrected. The wait is then short, unless the step sets its own.
func (t *trial) awaitState(ctx context.Context, e *trialConn, s *transcript.Step, within time.Duration, holds func() bool) bool {
	subject := e.quirks.Frame(resolve(s.Msg.V, t.vars)).State
	isFirst := subject != "" && e.states[subject] == nil && (e.joinedAt == 0 || s.T-e.joinedAt < overlapTime)
	if !isFirst || s.Within != 0 || t.meeting.untilExpiry(s) > 0 {
		return t.await(ctx, e, within, holds)
	}
	held := false
	differs := func() bool {
		return slices.ContainsFunc(e.waiting, func(x *receivedFrame) bool { return x.State == subject }) && !t.differsInMedia(e, s)
	}
	if !t.await(ctx, e, within, func() bool { held = holds(); return held || differs() }) || held {
		return held
	}
	t.flush(ctx, e)
	return t.await(ctx, e, shortTimeout, holds)
}
