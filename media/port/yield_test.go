package port

import (
	"testing"
	"time"
)

// play simulates a loop that reads one packet per step for a second, and then none. It returns the longest time
// slice and the number of reads with a timeout, both after a warm-up, and how long the loop keeps waking after the
// last packet.
func play(step time.Duration) (longest time.Duration, limited int, wakes time.Duration) {
	const settled = 200 * time.Millisecond
	var t yieldTimer
	var now, yielded time.Duration
	for next := step; ; {
		n, wait := 1, t.readTimeout()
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
		if t.shouldYield(int64(now), n) {
			if yielded > settled {
				longest = max(longest, now-yielded)
			}
			yielded = now
		}
	}
}

// At any packet rate, no time slice reaches the 10 ms after which Go preempts it.
func TestTimeSlicesAreShort(t *testing.T) {
	for _, step := range []time.Duration{100 * time.Microsecond, time.Millisecond, 7 * time.Millisecond, 20 * time.Millisecond, 67 * time.Millisecond} {
		longest, limited, wakes := play(step)
		if longest == 0 || longest >= 10*time.Millisecond {
			t.Errorf("a packet every %s: the longest time slice is %s", step, longest)
		}
		if dense := int64(step) < denseGap; dense != (limited == 0) {
			t.Errorf("a packet every %s: %d reads have a time limit", step, limited)
		}
		if int64(wakes) > idleAfter+maxSlice {
			t.Errorf("a packet every %s: the loop wakes for %s after the last one", step, wakes)
		}
	}
}
