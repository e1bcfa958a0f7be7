package bridge

import (
	"runtime"
	"sync"
	"time"
)

// maxWakeupWait is how long a reader waits for CPU time at most.
const maxWakeupWait = 20 * time.Second

// wakeupQueue wakes a room's readers for their moves and roster events, as fast as they get CPU time. Go's scheduler is
// fair, so a thousand runnable readers would delay every heartbeat, request and other meeting by seconds. The zero value
// is ready for use.
type wakeupQueue struct {
	mu      sync.Mutex
	waiting []wakeup
	running bool
}

type wakeup struct {
	wake  func()
	added time.Time
}

// add queues a call of wake. If the queue is idle, the caller runs it until it is empty.
func (q *wakeupQueue) add(wake func()) {
	q.mu.Lock()
	q.waiting = append(q.waiting, wakeup{wake, time.Now()})
	hasRunner := q.running
	q.running = true
	q.mu.Unlock()
	if hasRunner {
		return
	}
	for w, ok := q.next(); ok; w, ok = q.next() {
		w.wake()
		if time.Since(w.added) < maxWakeupWait {
			runtime.Gosched()
		}
	}
}

func (q *wakeupQueue) next() (w wakeup, ok bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.waiting) == 0 {
		q.waiting, q.running = nil, false
		return w, false
	}
	w, q.waiting = q.waiting[0], q.waiting[1:]
	return w, true
}
