package mix

import (
	"cmp"
	"slices"
)

const (
	minBuffer    = 60 * millisecond
	maxBuffer    = 200 * millisecond
	bufferMargin = 20 * millisecond // added to the measured jitter

	// transitWindow is the length of each of the two windows in which transit times are measured.
	transitWindow = 2000 * millisecond
	// maxQueued is the capacity of a jitter buffer: a stall of 4 s, in packets of 10 ms.
	maxQueued = 400
)

// packet is a packet in a jitter buffer. start and end are on the input's timeline, which is the unwrapped RTP
// timestamp at 48 kHz.
type packet struct {
	header
	start, end int64
	payload    []byte
}

// jitterBuffer orders packets by timestamp.
type jitterBuffer struct {
	packets []packet
	spare   [][]byte // payload buffers for reuse
}

// takeSpare returns an empty payload buffer.
func (b *jitterBuffer) takeSpare() []byte {
	n := len(b.spare)
	if n == 0 {
		return nil
	}
	buf := b.spare[n-1]
	b.spare = b.spare[:n-1]
	return buf[:0]
}

// insert adds a packet, or reports false if the buffer has one with the same timestamp.
func (b *jitterBuffer) insert(p packet) bool {
	i, found := slices.BinarySearchFunc(b.packets, p.start, func(q packet, start int64) int { return cmp.Compare(q.start, start) })
	if !found {
		b.packets = slices.Insert(b.packets, i, p)
	}
	return !found
}

func (b *jitterBuffer) removeFirst() {
	b.spare = append(b.spare, b.packets[0].payload)
	b.packets = slices.Delete(b.packets, 0, 1)
}

// removeFrom removes the packets that start at or after a time.
func (b *jitterBuffer) removeFrom(start int64) {
	for n := len(b.packets) - 1; n >= 0 && b.packets[n].start >= start; n-- {
		b.spare, b.packets = append(b.spare, b.packets[n].payload), b.packets[:n]
	}
}

// transitRange tracks the recent minimum and maximum of the transit time: the mixer's clock minus the input's
// timeline. The minimum follows clock drift, and the difference is the jitter.
type transitRange struct {
	known     bool
	since     int64    // start of the current window
	low, high [2]int64 // of the current and the previous window
}

func (t *transitRange) observe(now, transit int64) {
	switch age := now - t.since; {
	case !t.known || age > 2*transitWindow:
		*t = transitRange{known: true, since: now, low: [2]int64{transit, transit}, high: [2]int64{transit, transit}}
	case age > transitWindow:
		t.since, t.low, t.high = now, [2]int64{transit, t.low[0]}, [2]int64{transit, t.high[0]}
	default:
		t.low[0], t.high[0] = min(t.low[0], transit), max(t.high[0], transit)
	}
}

func (t *transitRange) minimum() int64 { return min(t.low[0], t.low[1]) }

// buffer returns the length of the jitter buffer that covers the measured jitter.
func (t *transitRange) buffer() int64 {
	return min(max(max(t.high[0], t.high[1])-t.minimum()+bufferMargin, minBuffer), maxBuffer)
}
