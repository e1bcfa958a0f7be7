package replay

import (
	"slices"

	"dragoman/dialects/transcript"
)

// maxArrived bounds the frames in Finding.Arrived.
const maxArrived = 8

// addFinding adds a finding for a step to the report. It returns false if the trial has halted.
func (t *trial) addFinding(s *transcript.Step, f Finding) bool {
	if t.halted {
		return false
	}
	f.Line, f.Who = s.Line, s.Who
	t.checked = t.checked || s.Dir == "<" && s.Line == t.line()
	if f.Kind == transcript.Additional && !f.Counts() && t.Strict {
		f.Minor = false
	}
	if t.meeting != nil {
		t.explain(s, &f)
	}
	t.redact(&f)
	if f.Problem == Refused {
		t.report.stopped = true
		t.report.addHints(&f)
	}
	t.report.Findings = append(t.report.Findings, f)
	if t.FailFast && t.fails(&f) {
		t.halt()
	}
	return true
}

// fails reports whether a finding is known to fail the transcript.
func (t *trial) fails(f *Finding) bool {
	return !t.Compared && f.Counts() && (t.Accept == nil || t.Accept(f) == "")
}

// halt ends the trial without further findings.
func (t *trial) halt() {
	t.halted = true
	if t.cancel != nil {
		t.cancel()
	}
}

// findUnexplained returns the latest frames of a connection that no step has consumed or is about to.
func (t *trial) findUnexplained(e *trialConn) (frames []*receivedFrame) {
	for _, x := range slices.Backward(e.waiting[max(0, len(e.waiting)-lookahead):]) {
		isRecent := x.n > min(e.consumed, e.beforeRequest)
		if len(frames) < maxArrived && isRecent && !t.isIgnored(e, x) && !t.expectedLater(e, x) {
			frames = append(frames, x)
		}
	}
	slices.Reverse(frames)
	return frames
}

func (t *trial) finishReport() {
	r := t.report
	slices.Sort(r.Optional)
	slices.Sort(r.Untried)
	r.Optional, r.Untried = slices.Compact(r.Optional), slices.Compact(r.Untried) // steps may share a line
	r.AcceptFindings(t.Accept)
}

// AcceptFindings marks the findings for which accept returns a reason, and judges the report again. accept may be nil.
func (r *Report) AcceptFindings(accept func(f *Finding) (reason string)) {
	mark := func() {
		for i := range r.Findings {
			if f := &r.Findings[i]; f.Counts() && accept != nil {
				f.Accepted = accept(f)
			}
		}
	}
	mark()
	r.reportUntried()
	mark()
	r.markFollowers()
}

// maxCauses bounds the findings that markFollowers compares each one with.
const maxCauses = 100

// markFollowers sets Finding.Follows.
func (r *Report) markFollowers() {
	var earlier []*Finding
	for i := range r.Findings {
		f := &r.Findings[i]
		if f.Follows = f.Counts() && slices.ContainsFunc(earlier, f.mayFollow); f.Counts() && len(earlier) < maxCauses {
			earlier = append(earlier, f)
		}
	}
}

// mayFollow reports whether an earlier finding explains this one. Only a leak explains a leak, and so for promotions.
func (f *Finding) mayFollow(earlier *Finding) bool {
	sameCause := f.Cause != "" && f.Cause == earlier.Cause
	switch {
	case f.Problem == Leak || f.Problem == Promotion:
		return f.Problem == earlier.Problem && sameCause
	case f.lateCause != "":
		return f.lateCause == earlier.lateCause
	case slices.Contains([]Problem{Refused, ExtraError, HangUp, Waiting}, earlier.Problem), earlier.setting:
		return true
	case earlier.Kind == transcript.Absent && len(earlier.Differences) == 0 && f.involves(earlier):
		return true
	}
	return sameCause || f.repeats(earlier)
}

// involves reports whether a finding of a meeting concerns the client or the subject of another one.
func (f *Finding) involves(other *Finding) bool {
	names := []string{transcript.ParticipantOf(other.Who), other.about}
	return f.Dialect != "" && (slices.Contains(names, transcript.ParticipantOf(f.Who)) || f.about != "" && slices.Contains(names, f.about))
}

// repeats reports whether a finding has the same symptom as another one.
func (f *Finding) repeats(other *Finding) bool {
	return f.Frame == other.Frame && f.Kind == other.Kind && f.Problem == other.Problem &&
		slices.EqualFunc(f.Differences, other.Differences, func(a, b transcript.Difference) bool { return a.Path == b.Path })
}
