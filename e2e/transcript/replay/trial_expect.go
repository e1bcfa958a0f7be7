package replay

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"dragoman/dialects/transcript"
	"dragoman/dialects/transcript/quirks"
)

// expectFrame waits for the frame that a step expects. If none matches, it reports the differences from the
// closest frame.
func (t *trial) expectFrame(ctx context.Context, e *trialConn, s *transcript.Step) {
	if e = t.redialUntilSorted(ctx, e, s); e == nil {
		return
	}
	if want := e.quirks.Frame(resolve(stepPattern(s), t.vars)); e.view != nil && want.State != "" {
		t.expectState(ctx, e, s, want.State)
	} else {
		t.expectKind(ctx, e, s, want.Kind)
	}
}

// expectKind is expectFrame for a frame of a known quirks.Frame.Kind.
func (t *trial) expectKind(ctx context.Context, e *trialConn, s *transcript.Step, kind string) {
	within := t.timeout(s, kind)
	begin, seen, near := time.Now(), 0, -1
	for ctx.Err() == nil {
		if i := t.findMatch(e, s, seen); i >= 0 {
			t.consumeFrame(e, s, i)
			return
		}
		if t.isSuperseded(e, s) {
			t.addFinding(s, Finding{Kind: transcript.Absent, Frame: t.expectedName(s), Want: transcript.Show(stepPattern(s)), Got: "superseded by a later state update", Minor: true})
			t.markOptional(s)
			return
		}
		if seen != len(e.waiting) || near < 0 {
			near = t.findClosest(e, s)
		}
		seen = len(e.waiting)
		wait := within - time.Since(begin)
		if near >= 0 { // an exact match may still arrive
			wait = min(wait, shortTimeout-time.Since(begin))
		}
		if wait <= 0 || e.over {
			break
		}
		t.receiveUntil(ctx, wait, func() bool { return len(e.waiting) != seen || e.over })
	}
	if near >= 0 {
		t.consumeFrame(e, s, near)
		return
	}
	t.missingKinds[kind] = true
	t.reportMissing(e, s, within)
}

// reportMissing reports a frame that did not arrive in time. The finding changes to Late if it arrives later.
func (t *trial) reportMissing(e *trialConn, s *transcript.Step, within time.Duration) {
	t.checkConnections(s, time.Since(t.stepStart))
	f := Finding{Kind: transcript.Absent, Frame: t.expectedName(s), Want: transcript.Show(stepPattern(s))}
	if i := t.findRefusal(e); i >= 0 && !quirks.Refuses(s.Msg.V) { // not every dialect's errors name their request
		f.Problem, f.Got, f.frames, e.refused = Refused, e.waiting[i].String(), []*receivedFrame{e.waiting[i]}, true
		e.waiting = slices.Delete(e.waiting, i, i+1)
		t.addFinding(s, f)
		return
	}
	f.Got = fmt.Sprintf("nothing within %s", within.Round(100*time.Millisecond))
	if e.over {
		code, reason := e.c.CloseCode()
		f.Got = fmt.Sprintf("the connection was closed, code %d %q", code, reason)
	}
	f.frames = t.findUnexplained(e)
	t.reportRefusalsOfOthers(e)
	if i := len(t.report.Findings); t.addFinding(s, f) {
		e.overdue = append(e.overdue, overdueStep{s, i, time.Now()})
		e.cutOff = e.cutOff || e.over && t.fails(&t.report.Findings[i])
		t.noteMiss(e, &t.report.Findings[i])
	}
}

// reportRefusalsOfOthers reports the errors that other clients have received, because they explain a frame that e lacks.
func (t *trial) reportRefusalsOfOthers(e *trialConn) {
	for _, who := range slices.Sorted(maps.Keys(t.trialConns)) {
		other := t.trialConns[who]
		i, request := t.findRefusal(other), requestBefore(t.script, &Finding{Who: who, Line: t.line()})
		if other == e || i < 0 || request == nil || other.waiting[i].n <= other.beforeRequest {
			continue
		}
		x := other.waiting[i]
		other.waiting = slices.Delete(other.waiting, i, i+1)
		t.addFinding(request, Finding{Kind: transcript.Additional, Problem: ExtraError, Frame: x.name(), Got: x.String(), frames: []*receivedFrame{x}})
	}
}

// isSuperseded reports whether the server skipped the state update that a step expects, and a later update has
// already arrived.
func (t *trial) isSuperseded(e *trialConn, s *transcript.Step) bool {
	state := e.quirks.Frame(resolve(stepPattern(s), t.vars)).State
	if state == "" || len(e.waiting) == 0 {
		return false
	}
	arrived := slices.ContainsFunc(t.upcomingFrames(e), func(later *transcript.Step) bool {
		return later.Msg.Set && e.quirks.Frame(resolve(later.Msg.V, t.vars)).State == state && t.findMatch(e, later, 0) >= 0
	})
	// Only a recording tolerates another intermediate state in place of the expected one.
	differs := func(x *receivedFrame) bool { return x.State == state && !t.expectedLater(e, x) }
	return arrived && (s.T > 0 || !slices.ContainsFunc(e.waiting, differs))
}

// expectedName returns the name of the frame that a step expects.
func (t *trial) expectedName(s *transcript.Step) string {
	f := t.quirksOf(s.Who).Frame(resolve(stepPattern(s), t.vars))
	return frameName(f, s.Binary != nil)
}

// consumeFrame assigns a frame to a step and reports any differences.
func (t *trial) consumeFrame(e *trialConn, s *transcript.Step, i int) {
	x := e.waiting[i]
	e.waiting = slices.Delete(e.waiting, i, i+1)
	diffs := t.compare(s, x)
	if v, ok := x.payloadFor(s); ok && s.Binary == nil {
		defined := len(t.vars)
		diffs = ignoreUploadChoice(s, transcript.MatchAndBind(stepPattern(s), v, t.vars, x.At))
		if len(t.vars) > defined {
			t.noteIssued(e.who, v)
		}
		t.report.storeReceived(s, v)
	}
	x.line, t.checked = s.Line, true
	e.consumed = max(e.consumed, x.n)
	t.noteExpected(e, x)
	e.refused = isRefusal(s, x, diffs)
	frames := []*receivedFrame{x}
	switch kind, minor := classifyDiffs(diffs); {
	case e.refused && minor:
		t.addFinding(s, Finding{Kind: transcript.Changed, Problem: Refused, Frame: x.name(), Got: x.String(), frames: frames})
	case e.refused:
		t.addFinding(s, Finding{Kind: kind, Problem: Refused, Frame: x.name(), Got: x.String(), Differences: diffs, frames: frames})
	case len(diffs) > 0:
		t.addFinding(s, Finding{Kind: kind, Frame: x.name(), Differences: diffs, Minor: minor, frames: frames})
	}
	if !s.Free && t.meeting == nil {
		t.checkOrder(e, s, x)
	}
}

// checkOrder reports a frame that arrived before one that it should have followed.
func (t *trial) checkOrder(e *trialConn, s *transcript.Step, x *receivedFrame) {
	before, minor := e.lines[x.Line], false
	if before == nil || before.n < x.n {
		// In a recording, the order of unrelated frames counts only after Learn has confirmed it, or with Strict.
		before, minor = e.last, s.T > 0 && t.script.Learned == 0 && !t.Strict
	}
	if before != nil && before.n > x.n {
		t.addFinding(s, Finding{
			Kind: transcript.Reordered, Frame: x.name(), Minor: minor, Want: fmt.Sprintf("after %s of line %d", before.name(), before.line), Got: "before it",
			frames: []*receivedFrame{x},
		})
	}
	if l := e.lines[x.Line]; l == nil || l.n < x.n {
		e.lines[x.Line] = x
	}
	if e.last == nil || e.last.n < x.n {
		e.last = x
	}
}

// expectNothing reports any frame or close during the step's duration. It also covers the frames that the latest request
// has caused while other clients played their steps.
func (t *trial) expectNothing(ctx context.Context, e *trialConn, s *transcript.Step) {
	during := e.count
	isUnwanted := func(x *receivedFrame) bool {
		isEarly := x.n > e.beforeRequest && x.n > e.consumed && !t.expectedLater(e, x)
		return !x.idle && (x.n > during || isEarly)
	}
	t.receiveUntil(ctx, orDefault(s.For, defaultQuietTime), func() bool { return e.over })
	if e.over {
		code, reason := e.c.CloseCode()
		t.addFinding(s, Finding{Kind: transcript.Changed, Frame: "close", Want: "nothing", Got: fmt.Sprintf("the server closes, code %d %q", code, reason)})
	}
	e.waiting = slices.DeleteFunc(e.waiting, func(x *receivedFrame) bool {
		unwanted := isUnwanted(x)
		if unwanted {
			t.addFinding(s, Finding{Kind: transcript.Additional, Frame: x.name(), Want: "nothing", Got: x.String(), frames: []*receivedFrame{x}})
		}
		return unwanted
	})
}

// noteRequest stores which frames have preceded a client's action.
func (t *trial) noteRequest(ctx context.Context, s *transcript.Step) {
	if !isRequest(s) {
		return
	}
	if t.precedesNothing() { // the frames of earlier requests may be in flight
		for _, e := range t.trialConns {
			if !e.c.ignored { // a stalled client reads no pong
				t.flush(ctx, e)
			}
		}
		t.receiveUntil(ctx, settleTime, func() bool { return false })
	}
	for _, e := range t.trialConns {
		e.beforeRequest = e.count
	}
}

// settleTime is the time that a server gets to send the events of a request that it has read.
const settleTime = 100 * time.Millisecond

func isRequest(s *transcript.Step) bool {
	return s.Dir == ">" || s.Do == "http" || s.Do == "dial" || s.Do == "close"
}

// precedesNothing reports whether a "nothing" step covers the frames that follow the current request.
func (t *trial) precedesNothing() bool {
	rest := t.script.Steps[t.at+1:]
	i := slices.IndexFunc(rest, func(s transcript.Step) bool { return isRequest(&s) || s.Do == "nothing" })
	return i >= 0 && rest[i].Do == "nothing"
}

// closed waits for the server to close the connection.
func (t *trial) closed(ctx context.Context, e *trialConn, s *transcript.Step) {
	t.receiveUntil(ctx, orDefault(s.Within, tryTimeout)+t.meeting.untilExpiry(s), func() bool { return e.over })
	if !e.over {
		t.addFinding(s, Finding{Kind: transcript.Absent, Frame: "close", Want: "the server closes the connection", Got: "the connection is still open"})
		return
	}
	t.reportRemaining(e)
	t.recordResult(s, t.checkClose(e.c, s))
}
