package forward

import (
	"slices"
	"sync/atomic"
)

// Bursts describes how unevenly a layer's packets arrive. The zero value means that this is not known.
type Bursts struct {
	Frame     int  // size of the largest frame, in bits
	Mean      int  // bit/s over about 10 s, without the burst of Slide
	Sustained int  // the bit/s to which the layer has fallen for a second of that time
	Slide     bool // the latest burst in that time is a new slide with its refinements
}

// burstWindow is the number of bitrate measurements that Bursts covers.
const burstWindow = 16

// burstMeter measures Bursts. The layer's lock guards it.
type burstMeter struct {
	ts       uint32 // of the newest frame
	bytes    int32  // of that frame
	previous int32  // bytes of the frame before it

	rates [burstWindow]int32 // bit/s
	count int                // measurements so far

	// The results, which viewers read without the lock.
	largest   atomic.Int32 // bytes
	mean      atomic.Int32
	sustained atomic.Int32
}

func (m *burstMeter) addPacket(p *packet) {
	if p.ts != m.ts {
		m.previous = m.bytes
		m.ts, m.bytes = p.ts, 0
	}
	m.bytes = min(m.bytes+int32(p.n), ringDeep*slotSize)
	if m.bytes > m.largest.Load() {
		m.largest.Store(m.bytes)
	}
}

// addRate records the bytes that arrived in passed nanoseconds.
func (m *burstMeter) addRate(bytes uint64, passed int64) {
	m.rates[m.count%burstWindow] = int32(min(float64(bytes)*8e9/float64(passed), Unlimited))
	m.count++
	sorted := m.rates
	slices.Sort(sorted[:])
	mean := 0
	for _, rate := range sorted {
		mean += int(rate) / min(m.count, burstWindow)
	}
	m.mean.Store(int32(mean))
	m.sustained.Store(sorted[1])
}

// measureFrame adds a stored packet to the size of its video frame. The lock is held.
func (l *Layer) measureFrame(p *packet) {
	if l.Codec == Sound || p.n == 0 {
		return
	}
	if !p.late {
		l.bursts.addPacket(p)
		l.slide.addPacket(p, &l.bursts, &l.key)
	}
	if l.bursts.bytes > ringVideo/2*pacedSize {
		l.ring.reserve(2*int(l.bursts.bytes)/pacedSize, p.at)
	}
	if p.ts == l.key.ts {
		l.key.bytes += int(p.n)
	}
}

// reserveBacklog keeps the packets from a sequence number on in the ring, and as many before them for retransmissions.
func (l *Layer) reserveBacklog(from uint64, now int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if p := l.ring.get(from); p != nil && now-p.at > minRetention/2 {
		l.ring.reserve(ringDeep, now)
	} else if from != 0 && from <= l.high {
		l.ring.reserve(2*int(min(l.high-from, ringDeep)), now)
	}
}

func (l *Layer) readBursts() Bursts {
	m := &l.bursts
	if l.Bitrate() == 0 {
		return Bursts{}
	}
	b := Bursts{Frame: 8 * int(m.largest.Load()), Mean: int(m.mean.Load()), Sustained: int(m.sustained.Load())}
	b.Slide = l.Last() < l.slide.until.Load()
	if b.Slide {
		b.Mean = max(min(b.Mean, int(l.slide.meanBefore.Load())), b.Sustained, 1) // 0 would mean unknown
	}
	return b
}

// unsent describes the packets of a layer that a paced subscription has yet to send. Sizes are in bytes.
type unsent struct {
	key keyFrame // the layer's latest

	// The first frame. Padding before it counts as a frame of size 0.
	ts   uint32
	at   int64  // when its first packet arrived
	end  uint64 // its last packet; 0: it is incomplete
	size int

	total, largest int   // all frames, and the largest one
	toLastSlide    int   // up to the end of the last frame for which isSlide holds; 0: there is none
	blockedAt      int64 // arrival of the first packet after a missing one; 0: none is missing
}

// isSlide reports whether a frame probably shows new content, given its size and those of the previous frame and of a
// key frame. The frames that refine a slide become smaller.
func isSlide(size, previous, key int) bool {
	return size > key*9/10 || previous > 0 && endsRest(size, previous, key)
}

// findUnsent describes the packets from a sequence number on, within a limit.
func (l *Layer) findUnsent(from uint64, limit Limit) unsent {
	l.mu.Lock()
	defer l.mu.Unlock()
	u := unsent{key: l.key}
	first := l.ring.get(from)
	if first != nil {
		u.ts, u.at = first.ts, first.at
		u.end = l.findFrameEnd(first)
	}
	var frames burstMeter
	high, oldest := l.span()
	hasGap := from < oldest
	for seq := max(from, oldest); seq <= high; seq++ {
		p := l.ring.get(seq)
		if p == nil {
			hasGap = true
			continue
		}
		if hasGap && u.blockedAt == 0 {
			u.blockedAt = p.at
		}
		if p.n > 0 && !limit.drops(&p.picture.desc) {
			frames.addPacket(p)
			u.total += HeaderSize + int(p.n)
		}
		if isSlide(int(frames.bytes), int(frames.previous), l.key.bytes) {
			u.toLastSlide = u.total
		}
		if seq == u.end {
			u.size = u.total
		}
	}
	u.largest = int(frames.largest.Load())
	return u
}

// findFrameEnd returns the last packet of the frame that continues with first, or 0 if a packet is missing. The lock
// is held.
func (l *Layer) findFrameEnd(first *packet) uint64 {
	if first.n == 0 {
		return first.seq
	}
	for p := first; p != nil; p = l.ring.get(p.seq + 1) {
		switch {
		case p.n == 0:
		case p.ts != first.ts:
			return p.seq - 1
		case p.marker:
			return p.seq
		}
	}
	return 0
}
