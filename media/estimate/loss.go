package estimate

import "time"

const (
	sample     = 64          // minimum number of packets in a loss sample
	sampleTime = time.Second // minimum duration of a sample, unless it has very many packets
	eased      = 0.6         // loss that persists at this fraction of the congested rate is not congestion
	severeLoss = 0.2         // more loss than this needs no second sample
)

// losses measures loss from TWCC feedback. A sample with over 10 % loss counts as congestion only if the previous
// one did too, since a single sample can be chance.
type losses struct {
	counted, lost int
	bytes         int
	left          span
	past
}

// past holds the results of earlier samples.
type past struct {
	part    float64 // fraction lost in the last sample
	eased   bool    // the last sample was sent well below cutFrom, without queueing
	cutFrom float64 // highest send rate of the congested samples, in bit/s
	natural float64 // rate-independent loss, as on a radio link; at most lossy
}

// add records whether a packet was received.
func (l *losses) add(left time.Duration, size int, received bool) {
	l.left.add(left, l.counted == 0)
	l.counted++
	l.bytes += size
	if !received {
		l.lost++
	}
}

// evaluate returns the send rate in bit/s and the fraction lost if there is congestion. Otherwise sent is 0 and
// part is the recent loss. calm means that no queue is detected.
func (l *losses) evaluate(calm bool) (sent, part float64) {
	enough := l.counted >= sample && l.left.last-l.left.first >= sampleTime || l.counted >= 4*sample
	if !enough {
		return 0, l.part
	}
	sent, part = l.left.rate(l.bytes), float64(l.lost)/float64(l.counted)
	before := l.part
	wasEased := l.eased
	l.part, l.eased = part, calm && sent < eased*l.cutFrom
	*l = losses{past: l.past}
	switch both := min(part, before); {
	case max(part, before) < clean:
		l.cutFrom, l.natural = 0, 0
	case l.eased && wasEased:
		l.natural = max(l.natural, min(both, lossy))
	}
	if part > severeLoss+l.natural || min(part, before) > lossy+l.natural {
		l.cutFrom = max(l.cutFrom, sent)
		return sent, part
	}
	return 0, part
}
