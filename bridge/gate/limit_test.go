package gate

import (
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
)

// At most one hash per CPU is computed concurrently, and every waiting call eventually runs.
func TestConcurrentHashesAreLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, held := make(semaphore, 2), make(chan struct{})
		var running, done atomic.Int32
		var all sync.WaitGroup
		for range 5 {
			all.Go(func() {
				s.run(func() {
					running.Add(1)
					<-held
					running.Add(-1)
				})
				done.Add(1)
			})
		}
		synctest.Wait()
		if n := running.Load(); n != 2 {
			t.Errorf("%d are running", n)
		}
		held <- struct{}{}
		synctest.Wait()
		if n, d := running.Load(), done.Load(); n != 2 || d != 1 {
			t.Errorf("%d are running, %d are done", n, d)
		}
		close(held)
		all.Wait()
		if d := done.Load(); d != 5 {
			t.Errorf("%d are done", d)
		}
	})
	if cap(hashSlots) < 1 {
		t.Error("the hash semaphore has no capacity")
	}
}
