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
		var long turn
		var all sync.WaitGroup
		all.Go(func() { runSteps(t, &q, &long, time.Hour) })
		all.Go(func() {
			time.Sleep(150 * time.Second) // virtual time
			if remaining, runs := q.estimate(&long); runs || remaining != time.Hour {
				t.Errorf("the long one has %v left, and runs: %t", remaining, runs)
			}
		})
		time.Sleep(90 * time.Second) // virtual time
		if took := runSteps(t, &q, &turn{}, 2*time.Minute); took != 150*time.Second {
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
					runSteps(t, &q, &turn{}, time.Minute)
				}
			})
		}
		synctest.Wait()
		if took := runSteps(t, &q, &turn{}, time.Hour); took > (agingDivisor+1)*time.Hour {
			t.Errorf("the long one took %v", took)
		}
		all.Wait()
	})
}
