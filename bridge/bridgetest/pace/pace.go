// Package pace fits tests to the machine that runs them. What depends on how fast it is comes
// from here: how long to wait for something before a test fails, how long a connection may
// take, how many pictures a second a synthetic camera sends. So a slow or busy machine takes
// longer, and fails nothing.
package pace

import (
	"runtime"
	"slices"
	"sync"
	"time"
)

// Patience is how long a test waits for what happens at once on a machine that has nothing
// else to do. It ends tests that fail; one that passes never waits for so long.
func Patience() time.Duration { return Stretch(time.Minute) }

// Stretch returns a time that is as long for this machine as d is for a fast one that is idle.
func Stretch(d time.Duration) time.Duration { return time.Duration(float64(d) * slowness()) }

// Thin returns how many of n things a second are no more work for this machine than n are for a
// fast one that is idle, and at least one.
func Thin(n int) int { return max(int(float64(n)/slowness()), 1) }

// slowness is how many times as long as on a fast, idle machine work takes here, from 1 to 4: a
// test that hangs must end. It is measured once, when the process begins to ask: with the race
// detector, and with what else runs.
var slowness = sync.OnceValue(func() float64 {
	const (
		rounds = 5
		quick  = 3 * time.Millisecond // a round on such a machine
	)
	var took []time.Duration
	for range rounds {
		begin := time.Now()
		var all sync.WaitGroup
		for range processors {
			all.Go(work)
		}
		all.Wait()
		took = append(took, time.Since(begin))
	}
	slices.Sort(took)
	return min(max(float64(took[rounds/2])/float64(quick), 1), 4)
})

// processors is read before a media port adds the threads of its loops.
var processors = runtime.GOMAXPROCS(0)

// work touches memory, which is what the race detector makes slow.
func work() {
	numbers := make([]uint32, 1<<15)
	x := uint32(1)
	for i := range numbers {
		x ^= x << 13
		x ^= x >> 17
		x ^= x << 5
		numbers[i] = x
	}
	slices.Sort(numbers)
}
