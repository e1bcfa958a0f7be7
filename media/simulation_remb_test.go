package media

import (
	"cmp"
	"time"

	"github.com/pion/rtcp"
)

// simREMB is a receiver's estimator, modelled on draft-ietf-rmcat-gcc-02, section 5. Like the real one, it reacts only to
// a growing delay.
type simREMB struct {
	rate       float64 // bit/s
	bytes      [5]int  // in the last intervals of 100 ms
	intervals  int
	delay      time.Duration // the minimum in this interval; 0: no packet has arrived
	before     time.Duration
	rising     int // intervals in a row
	reportedAt int64

	highest            uint16
	expected, received int
}

func (r *simREMB) addPacket(p simPacket) {
	delay := time.Duration(p.arrives - p.left)
	if r.delay == 0 && r.before == 0 {
		r.highest = p.seq - 1
	}
	r.delay = min(cmp.Or(r.delay, delay), delay)
	r.bytes[r.intervals%len(r.bytes)] += p.size
	if step := int(int16(p.seq - r.highest)); step > 0 {
		r.highest = p.seq
		r.expected += step
		r.received++
	}
}

// report ends an interval. It returns a REMB and a receiver report every second, and a REMB after a decrease.
func (r *simREMB) report(now int64) (packets []rtcp.Packet) {
	was := r.rate
	if r.delay > 0 {
		r.updateRate()
	}
	r.intervals++
	r.bytes[r.intervals%len(r.bytes)] = 0
	isDue := now-r.reportedAt >= int64(time.Second)
	if isDue {
		lost := 255 * (r.expected - r.received) / max(r.expected, 1)
		packets = append(packets, &rtcp.ReceiverReport{Reports: []rtcp.ReceptionReport{{SSRC: simVideoSSRC, FractionLost: uint8(lost)}}})
		r.reportedAt, r.expected, r.received = now, 0, 0
	}
	if r.rate > 0 && (isDue || r.rate < 0.97*was) {
		packets = append(packets, &rtcp.ReceiverEstimatedMaximumBitrate{Bitrate: float32(r.rate), SSRCs: []uint32{simVideoSSRC}})
	}
	return packets
}

func (r *simREMB) updateRate() {
	const threshold = 10 * time.Millisecond
	received := 0.0
	for _, n := range r.bytes {
		received += 16 * float64(n)
	}
	r.rising++
	if r.delay < r.before+threshold {
		r.rising = 0
	}
	switch {
	case r.intervals < 2*len(r.bytes):
	case r.rising >= 3:
		r.rate = min(cmp.Or(r.rate, received), 0.85*received)
	case r.rate == 0:
		r.rate = 1.5 * received
	case r.delay > r.before-threshold && r.rate < 1.5*received+10_000:
		r.rate *= 1.008
	}
	r.before, r.delay = r.delay, 0
}
