package estimate

import (
	"math"
	"time"
)

const (
	sample     = 64                    // minimum number of packets in a loss sample
	sampleTime = time.Second           // minimum duration of a sample, unless it has very many packets
	eased      = 0.6                   // loss that persists at this fraction of the congested rate is not congestion
	unchanged  = 0.6                   // loss that keeps this fraction of its height at an eased rate does not depend on the rate
	maxNatural = 0.25                  // the highest loss that can count as rate-independent
	severeLoss = 0.2                   // more loss than this needs no second sample
	shortQueue = 25 * time.Millisecond // a shaper may drop packets at this delay, before a queue counts as congestion
	chance     = 0.1                   // probability below which loss and delay are taken to be related
)

// losses measures loss from TWCC feedback. A sample with over 10 % loss counts as congestion only if the previous
// one did too, since a single sample can be chance.
type losses struct {
	counted, lost        int
	delayed, lostDelayed int // the parts that met a shortQueue
	bytes                int
	left                 span
	past
}

// past holds the results of earlier samples.
type past struct {
	part    float64 // fraction lost in the last sample
	before  float64 // and in the one before it
	eased   bool    // the last sample was sent well below cutFrom, without queueing
	cutFrom float64 // highest send rate of the congested samples, in bit/s
	drops   int     // consecutive samples that lost packets in a queue; see isLossInQueue
	random  bool    // it lost several outside one
	natural float64 // rate-independent loss, as on a radio link

	// A sample with high loss, and how many in a row have had similar loss at a much lower rate; see compareLoss.
	highRate, highPart float64
	similar            int

	minTime time.Duration // of a sample with very many packets
}

// add records whether a packet was received.
func (l *losses) add(left time.Duration, size int, received, delayed bool) {
	l.left.add(left, l.counted == 0)
	l.counted++
	l.bytes += size
	if !received {
		l.lost++
	}
	if delayed {
		l.delayed++
	}
	if delayed && !received {
		l.lostDelayed++
	}
}

// evaluate returns the send rate in bit/s and the fraction lost if there is congestion. Otherwise sent is 0 and
// part is the recent loss. calm means that no queue is detected.
func (l *losses) evaluate(sound float64, calm bool) (sent, part float64) {
	passed := l.left.last - l.left.first
	enough := l.counted >= sample && passed >= sampleTime || l.counted >= 4*sample && passed >= l.minTime
	if !enough {
		return 0, l.part
	}
	sent, part = l.left.rate(l.bytes), float64(l.lost)/float64(l.counted)
	l.drops++
	if part <= clean || !l.isLossInQueue() {
		l.drops = 0
	}
	l.random = l.lost-l.lostDelayed >= max(2, l.lost/3)
	*l = losses{past: l.past}
	if l.addSample(sent, sound, part, calm) || l.isShaped() {
		return sent, part
	}
	return 0, part
}

// isLossInQueue reports whether most lost packets were delayed ones, and random loss would hardly have hit so many of those.
// It cannot require all: a lost packet has only the delay of its connection's previous packet, and other connections may have
// filled the queue since then.
func (l *losses) isLossInQueue() bool {
	delayed, others := float64(l.lostDelayed), float64(l.lost-l.lostDelayed)
	expected := float64(l.lost) * float64(l.delayed) / float64(l.counted)
	if delayed < others || delayed <= expected {
		return false
	}
	logChance := delayed * math.Log(expected/delayed) // the Chernoff bound of the binomial distribution
	if others > 0 {
		logChance += others * math.Log((float64(l.lost)-expected)/others)
	}
	return logChance < math.Log(chance)
}

// lastingPart returns the fraction that both of the last two samples have lost.
func (l *past) lastingPart() float64 { return min(l.part, l.before) }

// isShaped reports whether a short queue keeps dropping packets. Two samples may be due to key frames, except on a link.
func (l *past) isShaped() bool { return l.drops > 2 || l.drops > 1 && l.minTime > 0 }

// addSample records the fraction lost at a send rate, and reports whether it is congestion.
func (l *past) addSample(sent, sound, part float64, calm bool) bool {
	before := l.part
	l.before = before
	wasEased := l.eased
	l.part, l.eased = part, calm && sent < eased*l.cutFrom
	switch both := min(part, before); {
	case max(part, before) < clean:
		l.cutFrom, l.natural = 0, 0
	case l.eased && wasEased:
		l.natural = max(l.natural, min(both, lossy))
	}
	l.compareLoss(sent + sound)
	if part > severeLoss+l.natural || min(part, before) > lossy+l.natural {
		l.cutFrom = max(l.cutFrom, sent)
		return true
	}
	return false
}

// compareLoss recognizes rate-independent loss that exceeds lossy, or that comes with a higher delay. A bottleneck's loss would fall
// steeply with the rate, which includes the audio.
func (l *past) compareLoss(rate float64) {
	switch {
	case max(l.part, l.before) < clean:
		l.highRate, l.highPart, l.similar = 0, 0, 0
	case l.part <= losing:
		l.similar = 0
	case l.part > overflowLoss+l.natural || rate >= l.highRate || max(l.part, l.before) < unchanged*l.highPart:
		l.highRate, l.highPart, l.similar = rate, l.part, 0
	case rate >= nearCapacity*l.highRate*(1-l.highPart) || l.part < unchanged*l.highPart:
		l.similar = 0
	default:
		l.similar++
	}
	if l.similar >= 2 {
		l.natural = max(l.natural, min(l.lastingPart(), maxNatural))
	}
}
