package replay

import (
	"cmp"
	"context"
	"slices"

	"dragoman/dialects/transcript"
)

// Each step is checked, optional or untried. A replay with an untried step fails.

// skipWithoutConnection accounts for a step whose client has no open connection. e is nil if it has never had one.
func (t *trial) skipWithoutConnection(e *trialConn, s *transcript.Step) {
	if e == nil {
		t.markUntried(s, "the step was not played, because the server has refused the client's connection")
		return
	}
	e.hungUp = !e.c.Over && t.meeting == nil // in a meeting, a kick overtakes the client's last requests
	// A recording has the frames that were in flight at a close. The server's close is checked by itself, and may
	// overtake a step that expects nothing.
	isRecorded, isOvertaken := s.T != 0, !e.c.Over && s.Do != "nothing" && s.Do != "media"
	isCutOff := !e.c.Over && slices.ContainsFunc(e.overdue, func(o overdueStep) bool { return t.fails(&t.report.Findings[o.finding]) })
	if isCutOff || !isRecorded && !isOvertaken {
		t.markUntried(s, "the step was not played, because the client's connection is closed")
		return
	}
	t.markOptional(s)
}

// markUntried notes a step that could not be played.
func (t *trial) markUntried(s *transcript.Step, reason string) {
	t.checked = true
	t.report.untriedReason = cmp.Or(t.report.untriedReason, reason)
	t.report.Untried = append(t.report.Untried, s.Line)
}

// markOptional notes a step that the timing of this run has made pointless.
func (t *trial) markOptional(s *transcript.Step) {
	t.checked = true
	t.report.Optional = append(t.report.Optional, s.Line)
}

// markIfUnchecked counts an expectation that has ended without a frame and without a finding.
func (t *trial) markIfUnchecked(ctx context.Context, s *transcript.Step) {
	switch {
	case t.checked:
	case ctx.Err() != nil:
		t.markUntried(s, reasonStopped)
	default:
		t.markOptional(s)
	}
}

const reasonStopped = "the step was not played, because the replay has stopped"

// markRemaining notes the steps after the current one.
func (t *trial) markRemaining() {
	for i := t.at + 1; i < len(t.script.Steps); i++ {
		t.markUntried(&t.script.Steps[i], reasonStopped)
	}
}

// reportUntried adds a finding for the first untried step, unless the replay fails anyway.
func (r *Report) reportUntried() {
	if len(r.Untried) == 0 || !r.Same() || slices.ContainsFunc(r.Findings, func(f Finding) bool { return f.Problem == Unplayed }) {
		return
	}
	f := Finding{
		Kind: transcript.Absent, Problem: Unplayed, Line: r.Untried[0], Frame: unplayedFrame,
		Got: cmp.Or(r.untriedReason, "the step was not played, because of an earlier difference"),
	}
	if s := stepAt(r.Script, f.Line); s != nil {
		f.Who = s.Who
	}
	r.Findings = append(r.Findings, f)
}

// unplayedFrame is the Finding.Frame of an untried step. It differs from every message type, so that the acceptance of a
// missing frame does not cover the steps that depend on it.
const unplayedFrame = "step"
