package port

import "time"

const (
	// yieldEvery is how often a loop asks Go's scheduler for its turn. It waits in the kernel,
	// which the scheduler takes for one long turn. After 10 ms of that (forcePreemptNS) a monitor
	// thread takes the turn away, and then wakes fifty times in a row to look for more.
	yieldEvery = int64(8 * time.Millisecond)
	// denseGap is the mean time between reads below which packets wake a loop often enough.
	// A read with a time limit costs a system call more.
	denseGap = int64(500 * time.Microsecond)
	// idleAfter is after how long without a packet a loop waits without a limit.
	idleAfter = int64(100 * time.Millisecond)
)

// turns says when a loop yields to the scheduler, and how long it may wait for packets so as not
// to miss that. Times are in nanoseconds.
type turns struct {
	now     int64 // when the last read ended
	yielded int64
	heard   int64 // when the last packet came; 0: never
	gap     int64 // moving mean of the time between reads that brought packets
}

// over takes a read of n packets, and reports whether the loop has to yield.
func (t *turns) over(now int64, n int) bool {
	if t.now = now; n > 0 {
		const parts = 8
		t.gap += (min(now-t.heard, yieldEvery) - t.gap) / parts
		t.heard = now
	}
	if now-t.yielded < yieldEvery {
		return false
	}
	t.yielded = now
	return true
}

// wait returns how long the next read may wait; 0: until a packet comes.
func (t *turns) wait() time.Duration {
	if t.gap < denseGap || t.now-t.heard > idleAfter {
		return 0
	}
	return time.Duration(t.yielded + yieldEvery - t.now)
}
