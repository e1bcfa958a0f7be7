package bridge

import (
	"runtime"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
)

func TestWakeupsRunInOrderOnOneCaller(t *testing.T) {
	var (
		q     wakeupQueue
		order []int
	)
	q.add(func() {
		for i := 1; i <= 3; i++ {
			q.add(func() { order = append(order, i) })
		}
		order = append(order, 0) // the calls above have not run the queue
	})
	q.add(func() { order = append(order, 4) })
	if !slices.Equal(order, []int{0, 1, 2, 3, 4}) || q.waiting != nil {
		t.Errorf("the order is %v, and %d wakeups remain", order, len(q.waiting))
	}
}

// On one core, a woken reader runs only if the queue yields.
func TestWakeupsWaitForTheirReaders(t *testing.T) {
	const readers = 100
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	synctest.Test(t, func(t *testing.T) {
		var (
			q              wakeupQueue
			mu             sync.Mutex
			runnable, most int
		)
		count := func(change int) {
			mu.Lock()
			defer mu.Unlock()
			runnable += change
			most = max(most, runnable)
		}
		q.add(func() {
			for range readers {
				q.add(func() {
					count(1)
					go count(-1)
				})
			}
		})
		synctest.Wait()
		if most > readers/5 || runnable != 0 {
			t.Errorf("%d readers were runnable together, and %d have not run", most, runnable)
		}
	})
}
