package port

import "time"

const (
	// readGap is the interval between the reads of a loop that would otherwise wake more often. A wakeup costs as
	// much as forwarding an audio packet.
	readGap = int64(600 * time.Microsecond)
	// paceWindow is the time over which packets are counted.
	paceWindow = int64(100 * time.Millisecond)
	// pacedFrom is the number of packets in a window from which reads are paced: two for each read.
	pacedFrom = int(2 * paceWindow / readGap)
)

// readPace lets packets accumulate in the socket while they arrive very often.
type readPace struct {
	since   int64 // start of the window
	packets int
	on      bool
}

// delay records that n packets were read and then handled, and returns the time until the next read.
func (p *readPace) delay(read, handled int64, n int) time.Duration {
	if passed := read - p.since; passed >= paceWindow {
		*p = readPace{since: read, on: p.packets >= pacedFrom && passed < 2*paceWindow}
	}
	if p.packets += n; !p.on || n == 0 || n >= inboxSize/2 {
		return 0
	}
	return time.Duration(max(read+readGap-handled, 0))
}
