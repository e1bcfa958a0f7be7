package replay

import (
	"fmt"
	"slices"
	"time"

	"dragoman/dialects/transcript"
	"dragoman/dialects/transcript/quirks"
)

// problemOf returns the harm that an unexpected frame does, or "".
func (t *trial) problemOf(e *trialConn, x *receivedFrame) Problem {
	switch {
	case t.leakedText(e, x) != "":
		return Leak
	case quirks.Refuses(x.value):
		return ExtraError
	case e.quirks.HangsUp(x.value):
		whileLeaving := !e.leaving.IsZero() && !x.At.Before(e.leaving)
		if x.implied || t.isExplainedDeparture(e, x) || whileLeaving {
			return ""
		}
		return HangUp
	case t.isPromotion(e, x):
		return Promotion
	case t.isDuplicate(e, x):
		return Duplicate
	}
	return ""
}

// isDuplicate reports whether an unexpected frame repeats an expected one.
func (t *trial) isDuplicate(e *trialConn, x *receivedFrame) bool {
	switch content := t.contentKey(e, x); {
	case content == "":
	case e.contents[content]:
		return !t.isRepeatedLine(e, x)
	case t.meeting != nil && !t.meeting.hasSaid(e.who, e.quirks.Chat(x.value)): // see checkChat
	case e.quirks.Chat(x.value) != "" && e.last != nil && e.last.n > x.n: // the recording did not end before this frame
		for _, other := range t.trialConns {
			if other.contents[content] {
				return true
			}
		}
	}
	return false
}

// contentKey identifies a frame and its duplicates. It is empty if duplicates are harmless.
func (t *trial) contentKey(e *trialConn, x *receivedFrame) string {
	if content := e.quirks.Content(x.value); content != nil {
		return transcript.KeyOf(transcript.Stringify(content))
	}
	return ""
}

// noteExpected stores what the checks for problems need to know of a frame that a step has consumed.
func (t *trial) noteExpected(e *trialConn, x *receivedFrame) {
	e.contents[t.contentKey(e, x)] = true
	_, announced := e.quirks.Roster(x.value)
	t.roster.addKnown(announced)
	if e.quirks.HangsUp(x.value) {
		t.flows.excuse("audio", "video")
	}
	for _, y := range e.waiting {
		unrelated := y.At.Before(t.teardownStart) && !x.At.Before(t.teardownStart)
		y.implied = y.implied || y.n == x.n-1 && !unrelated && quirks.Implies(x.value, y.value)
	}
}

// noteTeardown marks the connections whose recording ends so soon after a client's hang-up that it may lack the
// resulting events.
func (t *trial) noteTeardown(s *transcript.Step) {
	if t.teardownStart.IsZero() || s.T-t.tornDown > mediaTime {
		t.teardownStart = time.Now()
	}
	t.tornDown = s.T
	soon := t.script.Steps[t.at:]
	end := slices.IndexFunc(soon, func(later transcript.Step) bool { return later.T-s.T > mediaTime })
	for who, e := range t.trialConns {
		closes := func(later transcript.Step) bool {
			return later.Who == who && (later.Do == "close" || later.Do == "closed")
		}
		active := e.leaving.IsZero() && !e.over
		if active && (end < 0 || slices.ContainsFunc(soon[:end], closes)) {
			e.leaving = time.Now()
		}
	}
}

// isRefusal reports whether a frame is an error, although its step expects none. A handwritten pattern may leave
// that open.
func isRefusal(s *transcript.Step, x *receivedFrame, diffs []transcript.Difference) bool {
	return s.Msg.Set && quirks.Refuses(x.value) && !quirks.Refuses(s.Msg.V) && (s.T > 0 || hasMajorDiff(diffs))
}

// findRefusal returns the index of an unexpected error that is newer than all consumed frames, or -1.
func (t *trial) findRefusal(e *trialConn) int {
	return slices.IndexFunc(e.waiting, func(x *receivedFrame) bool {
		isNew := !x.idle && (e.last == nil || x.n > e.last.n)
		return isNew && quirks.Refuses(x.value) && !t.expectedLater(e, x)
	})
}

// reportClose reports that the server has closed a connection which the script still uses.
func (t *trial) reportClose(e *trialConn) {
	// The tap may have stopped between a kick and its close.
	removedLast := t.meeting != nil && !e.leaving.IsZero() && t.meeting.departed[transcript.ParticipantOf(e.who)]
	expected := e.c.Over || e.c.ignored || e.replaced || removedLast
	if !e.over || expected {
		return
	}
	e.hungUp = true
	code, reason := e.c.CloseCode()
	f := Finding{Kind: transcript.Additional, Problem: HangUp, Frame: "close", Got: fmt.Sprintf("the server closes, code %d %q", code, reason)}
	if e.cutOff {
		f.lateCause = f.Got
	}
	t.addFinding(&transcript.Step{Who: e.who, Line: t.line()}, f)
}

// timeout returns how long a step waits for a kind of frame. It is short if the frame is unlikely to arrive.
func (t *trial) timeout(s *transcript.Step, kind string) time.Duration {
	broken := false
	for _, e := range t.trialConns {
		broken = broken || e.refused || e.hungUp
	}
	within := orDefault(s.Within, tryTimeout)
	likelyMissing := t.missingKinds[kind] || broken && len(t.missingKinds) > 0
	if t.mediaDown || likelyMissing {
		return min(within, shortTimeout)
	}
	if e := t.trialConns[s.Who]; e != nil && e.missed && s.Within == 0 {
		return min(within, timeoutAfterMiss)
	}
	return within
}
