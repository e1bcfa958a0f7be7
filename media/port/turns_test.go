package port

import (
	"testing"
	"time"
)

// play lets a loop read a packet at each of so many steps for a second, and then nothing. It
// returns the longest turn after the first steps, how many reads had a time limit by then, and
// for how long the loop goes on waking after the last packet.
func play(step time.Duration) (longest time.Duration, limited int, wakes time.Duration) {
	const settled = 200 * time.Millisecond
	var t turns
	var now, yielded time.Duration
	for next := step; ; {
		n, wait := 1, t.wait()
		switch {
		case wait > 0 && (now+wait < next || next > time.Second):
			now, n = now+wait, 0
		case next > time.Second:
			return longest, limited, now - (next - step)
		default:
			now, next = next, next+step
		}
		if wait > 0 && now > settled {
			limited++
		}
		if t.over(int64(now), n) {
			if yielded > settled {
				longest = max(longest, now-yielded)
			}
			yielded = now
		}
	}
}

// However seldom media comes, no turn is as long as the 10 ms after which Go takes it away.
func TestTurnsAreShort(t *testing.T) {
	for _, step := range []time.Duration{100 * time.Microsecond, time.Millisecond, 7 * time.Millisecond, 20 * time.Millisecond, 67 * time.Millisecond} {
		longest, limited, wakes := play(step)
		if longest == 0 || longest >= 10*time.Millisecond {
			t.Errorf("a packet every %s: the longest turn is %s", step, longest)
		}
		if dense := int64(step) < denseGap; dense != (limited == 0) {
			t.Errorf("a packet every %s: %d reads have a time limit", step, limited)
		}
		if int64(wakes) > idleAfter+longestTurn {
			t.Errorf("a packet every %s: the loop wakes for %s after the last one", step, wakes)
		}
	}
}
