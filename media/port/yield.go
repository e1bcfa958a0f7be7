package port

import (
	"time"
	_ "unsafe" // for go:linkname
)

// yield starts a new time slice on the same thread. runtime.Gosched would wake another thread each time, which
// costs as much as forwarding ten packets. The Go runtime keeps this function available to linkname
// (go.dev/issue/67401).
//
//go:linkname yield runtime.goyield
func yield()

const (
	// maxSlice is the longest time between a loop's yields. The scheduler counts blocking in the kernel as one
	// long time slice. After 10 ms (forcePreemptNS), sysmon retakes the P and then wakes fifty times in a row to
	// look for more.
	maxSlice = int64(9500 * time.Microsecond)
	// minSlice is the time after which a loop that is awake anyway yields, to avoid a wakeup just for that.
	minSlice = int64(time.Millisecond)
	// If reads have been at most denseGap apart for denseAfter, packets wake the loop often enough and reads need
	// no timeout, which would cost an extra system call.
	denseGap   = int64(6 * time.Millisecond)
	denseAfter = int64(100 * time.Millisecond)
	// idleAfter is the time without packets after which a loop blocks without a timeout.
	idleAfter = int64(300 * time.Millisecond)
)

// yieldTimer decides when a loop yields to the scheduler, and sets read timeouts so that it can do so in time.
// Times are in nanoseconds.
type yieldTimer struct {
	now     int64 // when the last read ended
	yielded int64
	heard   int64 // when the last packet came; 0: never
	paused  int64 // when a packet last came after more than denseGap
}

// shouldYield records a read of n packets, and reports whether the loop has to yield.
func (t *yieldTimer) shouldYield(now int64, n int) bool {
	if t.now = now; n > 0 {
		if now-t.heard > denseGap {
			t.paused = now
		}
		t.heard = now
	}
	if now-t.yielded < minSlice {
		return false
	}
	t.yielded = now
	return true
}

// readTimeout returns the timeout for the next read; 0 means none.
func (t *yieldTimer) readTimeout() time.Duration {
	if t.heard-t.paused > denseAfter || t.now-t.heard > idleAfter {
		return 0
	}
	return time.Duration(t.yielded + maxSlice - t.now)
}
