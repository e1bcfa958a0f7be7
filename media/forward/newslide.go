package forward

import (
	"sync/atomic"
	"time"
)

// An encoder sends a new slide as one large frame, and refines it in the next seconds. That burst ends by itself, unlike the
// frames of a scrolled page or a film.

const (
	// slideTime is how long a slide raises the mean of a burstMeter.
	slideTime = int64(10 * time.Second)
	// minSlideGap is the shortest time between two slides. More frequent large frames are motion, such as steps of a mouse wheel.
	minSlideGap = int64(1500 * time.Millisecond)
	// refineFactor bounds a slide's refinements, as a multiple of its first frame. Chromium's reach 4.5.
	refineFactor = 6
)

// slideMeter detects the burst of a slide. The layer's lock guards it.
type slideMeter struct {
	ts        uint32 // of the slide's first frame
	at        int64  // when that frame was detected; 0: never
	size      int32  // its bytes
	remaining int32  // bytes that may still be refinements

	// The results, which viewers read without the lock.
	until      atomic.Int64 // the end of slideTime; 0: more than refinements has followed
	meanBefore atomic.Int32 // bit/s
}

// endsRest reports whether a frame is much larger than the previous one, and not small beside a key frame.
func endsRest(size, previous, key int) bool { return size > 4*previous && size > key/4 }

// addPacket records the newest packet, which frames already includes.
func (s *slideMeter) addPacket(p *packet, frames *burstMeter, key *keyFrame) {
	page := key.bytes
	if p.at < s.until.Load() { // beside the key frame of a blank screen, each refinement would be a slide
		page = max(page, int(s.size))
	}
	switch {
	case endsRest(int(frames.bytes), int(frames.previous), page):
		if s.ts != p.ts || s.at == 0 {
			s.startBurst(p, frames.mean.Load(), p.ts == key.ts)
		}
		s.size, s.remaining = frames.bytes, refineFactor*frames.bytes
	case s.remaining > 0:
		s.remaining -= int32(p.n)
		if s.remaining <= 0 {
			s.until.Store(0)
		}
	}
}

// startBurst records the start of a large frame. A key frame is no motion, since slow viewers request one after a slide.
func (s *slideMeter) startBurst(p *packet, mean int32, isKey bool) {
	if s.at != 0 && p.at-s.at < minSlideGap && !isKey {
		s.until.Store(0)
	} else {
		s.meanBefore.Store(mean)
		s.until.Store(p.at + slideTime)
	}
	s.ts, s.at = p.ts, p.at
}
