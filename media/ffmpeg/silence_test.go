package ffmpeg

import (
	"testing"
	"time"
)

// steadyChild takes the same CPU time between all checks.
type steadyChild struct {
	Process
	activity Activity
	step     time.Duration
}

func (c *steadyChild) Activity() Activity {
	c.activity.CPUTime += c.step
	return c.activity
}

func TestSilenceMeter(t *testing.T) {
	busy := Activity{Busy: true, CPUTime: time.Hour}
	for name, c := range map[string]struct {
		child steadyChild
		want  time.Duration // until it hangs; an hour: never
	}{
		"asleep":            {steadyChild{}, maxSilence},
		"in a loop":         {steadyChild{activity: busy, step: CheckInterval}, maxSilence + CheckInterval},
		"in a loop, slowly": {steadyChild{activity: busy, step: CheckInterval / 10}, 10*maxSilence + CheckInterval},
		"starved":           {steadyChild{activity: busy}, time.Hour},
	} {
		var m SilenceMeter
		var elapsed time.Duration
		for !IsHang(m.Measure(&c.child, 1), true) && elapsed < time.Hour {
			elapsed += CheckInterval
		}
		if elapsed != c.want || m.Measure(&c.child, 2) != 0 {
			t.Errorf("%s: a hang after %v, want %v; or the output has not ended it", name, elapsed, c.want)
		}
	}
}
