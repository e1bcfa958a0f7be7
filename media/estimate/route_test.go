package estimate

import (
	"testing"
	"time"
)

// deliver reports 100 packets a second for d, each with the given one-way delay, and returns the time at the end.
func deliver(c *Connection, now, d time.Duration, delay func(elapsed time.Duration) time.Duration) time.Duration {
	for elapsed := time.Duration(0); elapsed < d; elapsed += 10 * ms {
		now += 10 * ms
		c.AddResults(now, []Result{{Left: now - 400*ms, Arrived: now + delay(elapsed), Size: 1000}})
	}
	return now
}

func TestConstantDelayHoldsNoVideoBack(t *testing.T) {
	for name, test := range map[string]struct {
		delay          func(elapsed time.Duration) time.Duration
		queued, isHeld bool
	}{
		"a longer route":           {func(time.Duration) time.Duration { return 150 * ms }, false, false},
		"a queue that has settled": {func(e time.Duration) time.Duration { return min(e/4, 150*ms) }, false, true},
		"a queue that grows":       {func(e time.Duration) time.Duration { return 150*ms + e/20 }, true, true},
	} {
		b, c := New(), new(Connection)
		b.Add(c)
		now := deliver(c, start, 2*time.Second, func(time.Duration) time.Duration { return 0 })
		now = deliver(c, now, 3*time.Second, test.delay)
		if queued, isHeld := b.State(now).Queued, b.isHeldByQueue(now); queued != test.queued || isHeld != test.isHeld {
			t.Errorf("%s: video is paced: %t; the estimate may not grow: %t", name, queued, isHeld)
		}
	}
}
