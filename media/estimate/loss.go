package estimate

import "time"

const (
	sample     = 64          // packets that a loss rate is taken of, at least …
	sampleTime = time.Second // … and of how long, unless there are very many
	eased      = 0.6         // of what was too much: if that is lost as well, sending less does not help
	blatant    = 0.2         // more loss than this needs no second sample
)

// losses finds out how much is lost of what is numbered. A sample that has lost more
// than a tenth is congestion if the one before has, too: chance alone does that now
// and then.
type losses struct {
	counted, lost int
	bytes         int
	left          span
	past
}

// past is what earlier samples have shown.
type past struct {
	part    float64 // lost of the last one
	eased   bool    // the last one was of much less than cutFrom, and nothing queued
	cutFrom float64 // the most that was sent, in bit/s, of those that were congestion
	natural float64 // the part that is lost however little is sent, as by radio; at most lossy
}

// add takes what became of a packet.
func (l *losses) add(left time.Duration, size int, received bool) {
	l.left.add(left, l.counted == 0)
	l.counted++
	l.bytes += size
	if !received {
		l.lost++
	}
}

// judge returns, if there is congestion, what was sent in bit/s and the part that was
// lost; otherwise sent is 0, and part is what was lost lately. calm says that nothing queues.
func (l *losses) judge(calm bool) (sent, part float64) {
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
	if part > blatant+l.natural || min(part, before) > lossy+l.natural {
		l.cutFrom = max(l.cutFrom, sent)
		return sent, part
	}
	return 0, part
}
