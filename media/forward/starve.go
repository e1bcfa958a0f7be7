package forward

import "time"

// On a poor uplink, a browser gives its highest layer only the bandwidth that the others leave, and drops most of its frames. Such a
// starved layer counts as stopped. A layer that is meant to have a low frame rate differs in that it has the higher bitrate.

const (
	// compareGap is the interval over which the layers of a source are compared.
	compareGap = int64(time.Second)
	// starvedIntervals is how many intervals in a row show starvation. A layer that starts or pauses looks starved in one.
	starvedIntervals = 2
)

// throughput counts a layer's frames and bytes in the current interval.
type throughput struct {
	frames, bytes int
	ts            uint32 // of the latest frame; some H.264 encoders set the marker bit on each slice
}

func (t *throughput) add(h *Header) {
	t.bytes += len(h.Payload)
	if h.Marker && len(h.Payload) > 0 && (t.frames == 0 || h.TS != t.ts) {
		t.frames, t.ts = t.frames+1, h.TS
	}
}

func (t throughput) isStarvedBeside(lower throughput) bool {
	return t.frames > 0 && 2*t.frames < lower.frames && t.bytes < lower.bytes
}

// markStarved ends the current interval if it is due, and sets starvedAt of the layers that are starved.
func (s *Source) markStarved(now int64) {
	if now-s.comparedAt.Load() < compareGap {
		return
	}
	s.comparedAt.Store(now)
	var lower throughput
	for _, l := range s.ownLayers() {
		lower = l.endInterval(lower, now)
	}
}

// endInterval compares the layer with the next lower one, and returns its own throughput.
func (l *Layer) endInterval(lower throughput, now int64) (own throughput) {
	l.mu.Lock()
	defer l.mu.Unlock()
	own, l.interval = l.interval, throughput{}
	if !own.isStarvedBeside(lower) {
		l.starved = 0
		return own
	}
	l.starved++
	if l.starved >= starvedIntervals {
		l.starvedAt.Store(now)
	}
	return own
}
