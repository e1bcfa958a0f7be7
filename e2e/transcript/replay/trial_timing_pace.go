package replay

import (
	"context"
	"fmt"
	"time"

	"dragoman/dialects/transcript"
)

const (
	// waitRounding bounds the difference between the "for" of a recorded wait and the pause that it stands for.
	waitRounding = time.Second
	// maxRecordedTime keeps an invalid "t" from overflowing a Duration.
	maxRecordedTime = 365 * 24 * 3600 * 1000 // ms
)

// pacing is the state of Options.Pace. Actions are due at fixed times, so a slow response does not delay the later ones.
type pacing struct {
	start    time.Time
	due      []time.Duration // by step, from start
	reported time.Time       // of the last progress line
}

// PacedTime returns how long a script takes with Options.Pace, if the server responds immediately.
func PacedTime(s *transcript.Script) time.Duration {
	due := findDueTimes(s.Steps)
	return due[len(due)-1]
}

// findDueTimes returns the time at which each step is due, and then the end. It starts at the first recorded action.
// A pause that was added or extended manually delays all later steps.
func findDueTimes(steps []transcript.Step) []time.Duration {
	due := make([]time.Duration, len(steps)+1)
	var now, waits time.Duration // waits is the sum of the recorded waits since the last action
	var last float64             // the recorded time of that action
	for i := 0; i <= len(steps); i++ {
		s := &transcript.Step{T: last, Do: "close"} // stands for the end
		if i < len(steps) {
			s = &steps[i]
		}
		switch {
		case s.T == 0 && s.Do == "nothing":
			now += orDefault(s.For, defaultQuietTime)
		case s.T == 0 && s.Do == "wait":
			now += time.Duration(s.For)
		case s.Do == "wait":
			waits += time.Duration(s.For)
		case isRecordedAction(s) || i == len(steps):
			var pause time.Duration
			if last > 0 {
				pause = milliseconds(min(max(0, s.T-last), maxRecordedTime))
			}
			if waits > pause+waitRounding {
				pause = waits
			}
			now, waits, last = now+pause, 0, max(last, s.T)
		}
		due[i] = now
	}
	return due
}

// keepPace delays a recorded action until it is due.
func (t *trial) keepPace(ctx context.Context, s *transcript.Step) {
	p := &t.timing.pacing
	if !t.Pace {
		return
	}
	if p.due == nil {
		*p = pacing{start: time.Now(), due: findDueTimes(t.script.Steps), reported: time.Now()}
	}
	switch {
	case s.Do == "wait" && t.at == len(t.script.Steps)-1 && s.T > 0:
		t.pauseUntil(ctx, s, p.start.Add(p.due[t.at+1]))
	case s.Do != "wait" && isRecordedAction(s):
		t.pauseUntil(ctx, s, p.start.Add(p.due[t.at]))
		t.report.Timings.Behind = max(t.report.Timings.Behind, time.Since(p.start)-p.due[t.at])
	}
}

// pauseUntil handles events until a time. The clients send their keep-alives and accept calls meanwhile.
func (t *trial) pauseUntil(ctx context.Context, s *transcript.Step, end time.Time) {
	for p := &t.timing.pacing; ctx.Err() == nil && time.Now().Before(end); {
		t.startStep() // a recorded pause is no slow step
		left := time.Until(end)
		if t.Progress != nil && time.Since(p.reported) >= nextProgress {
			p.reported = time.Now()
			t.Progress(fmt.Sprintf("line %d, step %d of %d: due in %s", s.Line, t.at+1, len(t.script.Steps), left.Round(100*time.Millisecond)))
		}
		if left = min(left, firstProgress/2); t.meeting != nil {
			t.pause(ctx, left)
		} else {
			t.receiveUntil(ctx, left, func() bool { return false })
		}
	}
}
