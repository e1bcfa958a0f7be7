package pace

import (
	"sync"
	"time"
)

// WatchStalls watches this process until the returned function is first called. That returns the
// longest time for which a goroutine that wanted to run did not: what has a deadline in real time,
// as the repair of sound has, cannot be asked of a process that stands still.
func WatchStalls() (longest func() time.Duration) {
	const gap = 20 * time.Millisecond
	stop, result := make(chan struct{}), make(chan time.Duration)
	go func() {
		var most time.Duration
		for {
			begin := time.Now()
			select {
			case <-time.After(gap):
				most = max(most, time.Since(begin)-gap)
			case <-stop:
				result <- max(most, time.Since(begin)-gap)
				return
			}
		}
	}()
	return sync.OnceValue(func() time.Duration {
		close(stop)
		return <-result
	})
}
