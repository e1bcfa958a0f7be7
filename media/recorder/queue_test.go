package recorder

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// runSteps runs a composition with steps of a minute, and returns how long it took.
func runSteps(t *testing.T, q *queue, place *turn, length time.Duration) time.Duration {
	defer q.leave(place)
	start := time.Now()
	for ; length > 0 && q.await(t.Context(), place, length) == nil; length -= time.Minute {
		time.Sleep(time.Minute) // virtual time
	}
	return time.Since(start)
}

func TestShortCompositionOvertakesLongOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var q queue
		long := turn{work: &work{}}
		var all sync.WaitGroup
		all.Go(func() { runSteps(t, &q, &long, time.Hour) })
		all.Go(func() {
			time.Sleep(150 * time.Second) // virtual time
			if wait, runs := q.estimateWait(long.work); runs || wait != 2*time.Minute {
				t.Errorf("the long one waits for %v, and runs: %t", wait, runs)
			}
		})
		time.Sleep(90 * time.Second) // virtual time
		if took := runSteps(t, &q, &turn{work: &work{}}, 2*time.Minute); took != 150*time.Second {
			t.Errorf("the short one took %v", took)
		}
		all.Wait()
	})
}

func TestLongCompositionDoesNotStarve(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var q queue
		var all sync.WaitGroup
		for range 2 {
			all.Go(func() {
				for range 500 {
					runSteps(t, &q, &turn{work: &work{}}, time.Minute)
				}
			})
		}
		synctest.Wait()
		if took := runSteps(t, &q, &turn{work: &work{}}, time.Hour); took > (agingDivisor+1)*time.Hour {
			t.Errorf("the long one took %v", took)
		}
		all.Wait()
	})
}

func TestWorkersShareTheSlots(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q, start := queue{slots: func() int { return 3 }}, time.Now()
		var all sync.WaitGroup
		for _, w := range []*work{{}, {}} {
			for range 3 {
				all.Go(func() { runSteps(t, &q, &turn{work: w}, 10*time.Minute) })
			}
			synctest.Wait()
		}
		if all.Wait(); time.Since(start) != 20*time.Minute {
			t.Errorf("an hour of work in three slots took %v", time.Since(start))
		}
	})
}
