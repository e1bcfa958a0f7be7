package replay

import (
	"fmt"
	"time"

	"dragoman/dialects/transcript"
)

const (
	firstProgress = 2 * time.Second // a step that takes this long is reported
	nextProgress  = 5 * time.Second // and again at this interval
)

// startStep restarts the timer of progress reports.
func (t *trial) startStep() {
	t.stepStart = time.Now()
	t.slow.Reset(firstProgress)
	t.keepAlive()
}

// reportProgress reports the step that the trial is waiting in.
func (t *trial) reportProgress() {
	t.slow.Reset(nextProgress)
	t.keepAlive()
	if t.Progress == nil {
		return
	}
	if t.at >= len(t.script.Steps) {
		t.Progress("after the last step: waiting for media")
		return
	}
	s := &t.script.Steps[t.at]
	var what string
	switch transcript.StepKind(s) {
	case "hear":
		what = s.Who + " waits for " + t.expectedName(s)
	case "wait", "nothing":
		what = "pausing"
	case "closed":
		what = s.Who + " waits for the connection to close"
	case "close":
		what = s.Who + " waits for media, or for the connection to close"
	default:
		what = "waiting for media"
	}
	if t.meeting != nil && t.meeting.pausing {
		what = "pausing while a poll, a timer or another clock is running"
	}
	t.Progress(fmt.Sprintf("line %d, step %d of %d: %s (%s)", s.Line, t.at+1, len(t.script.Steps), what, time.Since(t.stepStart).Round(time.Second)))
}

// checkComplete rejects a script whose recorder has marked it as incomplete.
func checkComplete(s *transcript.Script) error {
	for i := range s.Steps {
		switch step := &s.Steps[i]; {
		case step.Do != "incomplete":
		case s.Dialect == transcript.Meeting:
			return fmt.Errorf("the meeting cannot be replayed: %s; record it again, or delete all lines from %d on to replay its beginning", step.Note, step.Line)
		default:
			return fmt.Errorf("the recording cannot be replayed (%s): record again with all participants connected to the recorder, "+
				"or delete line %d to replay it anyway", step.Note, step.Line)
		}
	}
	return nil
}
