package port

import "time"

const (
	// readGap is the interval between paced reads. With the kernel's timer slack, a packet waits less than 1 ms.
	readGap = int64(900 * time.Microsecond)
	// paceWindow is the time over which arrivals are counted.
	paceWindow = int64(100 * time.Millisecond)
	// pacedFrom is the number of arrivals in a window from which reads are paced: about two for each read.
	pacedFrom = 200
)

// readPace lets packets accumulate in the socket while they would wake the loop very often. A wakeup costs about as
// much as forwarding an audio packet. Times are in nanoseconds.
type readPace struct {
	since    int64 // start of the window
	arrivals int
	on       bool
}

// pause records a read, and returns the time from the end of its handling until the next read.
func (p *readPace) pause(in *inbox, read, handled int64) time.Duration {
	if passed := read - p.since; passed >= paceWindow {
		*p = readPace{since: read, on: p.arrivals >= pacedFrom && passed < 2*paceWindow}
	}
	for i := range in.n {
		if in.size[i] < smallPacket { // large packets come in bursts, which need only one wakeup
			p.arrivals++
		}
	}
	if !p.on || in.n == 0 || in.n == inboxSize {
		return 0
	}
	return time.Duration(max(read+readGap-handled, 0))
}
