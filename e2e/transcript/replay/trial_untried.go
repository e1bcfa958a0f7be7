package replay

import (
	"cmp"

	"dragoman/dialects/transcript"
)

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
	if !t.report.Same() || !isRecorded && !isOvertaken {
		t.markUntried(s, "the step was not played, because the client's connection is closed")
		return
	}
	t.markOptional(s)
}

// markUntried notes a step that could not be played. The replay then fails.
func (t *trial) markUntried(s *transcript.Step, reason string) {
	t.untried = cmp.Or(t.untried, &Finding{Kind: transcript.Absent, Line: s.Line, Who: s.Who, Frame: stepTitle(s), Got: reason})
	t.report.Untried = append(t.report.Untried, s.Line)
}

// markOptional notes a step that the timing of this run has made pointless.
func (t *trial) markOptional(s *transcript.Step) {
	t.report.Optional = append(t.report.Optional, s.Line)
}
