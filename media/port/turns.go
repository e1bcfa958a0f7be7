package port

import (
	"time"
	_ "unsafe" // for go:linkname
)

// yield begins a new turn on the same thread. runtime.Gosched wakes another one each time, which
// costs as much as forwarding ten packets. Go keeps this function for callers like us
// (go.dev/issue/67401).
//
//go:linkname yield runtime.goyield
func yield()

const (
	// longestTurn is after how long a loop has to yield to Go's scheduler. It waits in the kernel,
	// which the scheduler takes for one long turn. After 10 ms of that (forcePreemptNS) a monitor
	// thread takes the turn away, and then wakes fifty times in a row to look for more.
	longestTurn = int64(9500 * time.Microsecond)
	// shortestTurn is after how long it yields if it is awake anyway, so as not to be woken for it.
	shortestTurn = int64(time.Millisecond)
	// denseGap is the longest time between reads with which packets wake a loop often enough, if
	// there was no longer one for denseAfter. A read with a time limit costs a system call more.
	denseGap   = int64(6 * time.Millisecond)
	denseAfter = int64(100 * time.Millisecond)
	// idleAfter is after how long without a packet a loop waits without a limit.
	idleAfter = int64(300 * time.Millisecond)
)

// turns says when a loop yields to the scheduler, and how long it may wait for packets so as not
// to miss that. Times are in nanoseconds.
type turns struct {
	now     int64 // when the last read ended
	yielded int64
	heard   int64 // when the last packet came; 0: never
	paused  int64 // when a packet last came after more than denseGap
}

// over takes a read of n packets, and reports whether the loop has to yield.
func (t *turns) over(now int64, n int) bool {
	if t.now = now; n > 0 {
		if now-t.heard > denseGap {
			t.paused = now
		}
		t.heard = now
	}
	if now-t.yielded < shortestTurn {
		return false
	}
	t.yielded = now
	return true
}

// wait returns how long the next read may wait; 0: until a packet comes.
func (t *turns) wait() time.Duration {
	if t.heard-t.paused > denseAfter || t.now-t.heard > idleAfter {
		return 0
	}
	return time.Duration(t.yielded + longestTurn - t.now)
}
