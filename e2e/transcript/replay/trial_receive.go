package replay

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"dragoman/dialects/transcript"
	"dragoman/dialects/transcript/lkview"
	"dragoman/dialects/transcript/transport"
)

// event is a frame, or the end of a connection.
type event struct {
	e    *trialConn
	f    transport.Message
	open bool
	data any // a message of a data channel, instead of a frame
}

// receiveUntil handles events from all connections until enough returns true or d has passed.
func (t *trial) receiveUntil(ctx context.Context, d time.Duration, enough func() bool) {
	timer := time.NewTimer(d)
	defer timer.Stop()
	for !enough() {
		select {
		case ev := <-t.inbox:
			t.handleEvent(ctx, ev)
		case <-t.slow.C:
			t.reportProgress()
		case <-timer.C:
			return
		case <-ctx.Done():
			return
		}
	}
}

// handleEvent decodes a frame and queues it for the steps, or notes the close.
func (t *trial) handleEvent(ctx context.Context, ev event) {
	e := ev.e
	if !ev.open {
		e.over = true
		return
	}
	if ev.data != nil {
		t.queueFacts(ctx, e, &receivedFrame{Message: ev.f, value: map[string]any{"channel": ev.data}})
		return
	}
	e.count++
	e.c.logFrame("< " + ev.f.String())
	x := &receivedFrame{Message: ev.f, n: e.count}
	x.value, x.bad = t.decode(e.who, ev.f)
	if x.bad == nil && e.view != nil {
		t.handleViewFrame(ctx, e, x)
		return
	}
	if x.bad == nil {
		x.Frame = e.quirks.Frame(x.value)
		e.c.collectSDP(x.value)
		t.pairAnswer(e, x.value)
		if err := t.deliverAnswers(ctx, e.c, e.who); err != nil {
			t.addFinding(&transcript.Step{Who: e.who, Line: t.line()}, Finding{Kind: transcript.Changed, Frame: x.name(), Got: err.Error()})
		}
		t.deliverCandidates(e.who, x.value)
		t.reply(e, x)
	}
	t.deliver(ctx, e, x)
}

// deliver queues a frame or, in a meeting, the messages that it stands for.
func (t *trial) deliver(ctx context.Context, e *trialConn, x *receivedFrame) {
	if t.meeting != nil {
		t.queueFacts(ctx, e, x)
	} else {
		t.queueFrame(e, x)
	}
}

// queueFrame stores a frame until a step consumes it.
func (t *trial) queueFrame(e *trialConn, x *receivedFrame) {
	t.timeFrame(e, x)
	t.updateRoster(e, x)
	if e.c.ignored || t.matchOverdue(e, x) {
		return
	}
	x.idle = t.isIgnored(e, x) || t.meeting != nil && t.checkChat(e, x) || t.replacesOutdatedNotice(e, x)
	e.waiting = append(e.waiting, x)
	if len(e.waiting) > maxWaiting {
		t.reportUnexpected(e, e.waiting[0])
		e.waiting = e.waiting[1:]
	}
}

// line returns the line of the current step, or 0 after the last step.
func (t *trial) line() int {
	if t.at < len(t.script.Steps) {
		return t.script.Steps[t.at].Line
	}
	return 0
}

// reply sends the automatic response that an "answer" step defines for a frame.
func (t *trial) reply(e *trialConn, x *receivedFrame) {
	for i := range e.replies {
		s := &e.replies[i]
		if len(transcript.MatchDryRun(s.To.V, x.value, t.vars, x.At)) > 0 {
			continue
		}
		transcript.MatchAndBind(s.To.V, x.value, t.vars, x.At)
		t.recordResult(s, t.send(context.Background(), &transcript.Step{Line: s.Line, Who: s.Who, Dir: ">", Msg: s.Msg}))
		return
	}
}

func (t *trial) isIgnored(e *trialConn, x *receivedFrame) bool {
	return x.bad == nil && slices.ContainsFunc(e.ignorePatterns, func(p any) bool { return len(transcript.MatchDryRun(p, x.value, t.vars, x.At)) == 0 })
}

// matchOverdue reports whether a frame matches a step that timed out, and changes that finding to Late.
func (t *trial) matchOverdue(e *trialConn, x *receivedFrame) bool {
	for i, o := range e.overdue {
		if hasMajorDiff(t.compare(o.step, x)) {
			continue
		}
		f := &t.report.Findings[o.finding]
		f.Kind, f.Got = transcript.Late, fmt.Sprintf("arrived %s after the timeout", x.At.Sub(o.since).Round(time.Millisecond))
		if v, ok := x.payloadFor(o.step); ok && o.step.Binary == nil {
			transcript.MatchAndBind(stepPattern(o.step), v, t.vars, x.At)
		}
		e.overdue = slices.Delete(e.overdue, i, i+1)
		return true
	}
	return false
}

// reportUnexpected reports a frame that no step expected.
func (t *trial) reportUnexpected(e *trialConn, x *receivedFrame) {
	if x.idle {
		return
	}
	problem := t.problemOf(e, x)
	t.addFinding(&transcript.Step{Who: e.who, Line: t.line()}, Finding{
		Kind: transcript.Additional, Problem: problem, Frame: x.name(), Got: x.String(), Minor: problem == "",
		text: cmp.Or(t.leakedText(e, x), e.quirks.Chat(x.value)), about: lkview.Text(x.value, "name"), frames: []*receivedFrame{x},
	})
}

// reportRemaining reports all unconsumed frames of a connection. Of those that preceded a recorded "ignore" step, it
// reports only the harmful ones.
func (t *trial) reportRemaining(e *trialConn) {
	for _, x := range e.waiting {
		if !e.c.ignored || e.dialled.T > 0 && t.problemOf(e, x) != "" {
			t.reportUnexpected(e, x)
		}
	}
	e.waiting = nil
}
