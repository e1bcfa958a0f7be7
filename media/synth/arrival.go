package synth

import (
	"encoding/binary"
	"sync"
	"time"

	"github.com/pion/transport/v5"
)

// arrivals stores the kernel's receive timestamps of recent RTP packets. Without them, a load test with many
// clients on few processors would count its own queueing as server latency. It stays empty on systems without such
// timestamps.
type arrivals struct {
	mu   sync.Mutex
	last [1 << 12]arrival
}

type arrival struct {
	ssrc uint32
	seq  uint16
	at   time.Time
}

// slot returns the entry for a packet. SSRCs and initial sequence numbers are random, so collisions are rare.
func (a *arrivals) slot(ssrc uint32, seq uint16) *arrival {
	return &a.last[(uint32(seq)+ssrc)%uint32(len(a.last))]
}

// record stores the arrival time of a datagram, if it is RTP.
func (a *arrivals) record(b []byte, at time.Time) {
	const version, header = 2, 12
	if len(b) < header || b[0]>>6 != version || b[1] >= 192 && b[1] < 224 { // RTCP (RFC 5761, 4)
		return
	}
	seq, ssrc := binary.BigEndian.Uint16(b[2:]), binary.BigEndian.Uint32(b[8:])
	a.mu.Lock()
	*a.slot(ssrc, seq) = arrival{ssrc, seq, at}
	a.mu.Unlock()
}

// timeOf returns a packet's arrival time, or the current time if that is unknown.
func (a *arrivals) timeOf(ssrc uint32, seq uint16) time.Time {
	if a != nil {
		a.mu.Lock()
		is := *a.slot(ssrc, seq)
		a.mu.Unlock()
		if is.ssrc == ssrc && is.seq == seq && !is.at.IsZero() {
			return is.at
		}
	}
	return time.Now()
}

// stamped is a network whose UDP sockets note arrivals.
type stamped struct {
	transport.Net
	a *arrivals
}
