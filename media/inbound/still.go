package inbound

import (
	"time"

	"dragoman/media/layer"
)

const (
	stillGap     = 10 * time.Second       // between two stills of a link; each may overflow its queue
	stillLength  = 500 * time.Millisecond // a still costs this much of its video, because the server stops late
	stillTimeout = 3 * time.Second
)

// still is the state of a link's stills. The paused streams take turns.
type still struct {
	stream   *Stream       // resumed for a still, or nil
	from     time.Duration // the start of the latest still, or when no stream was paused
	measures bool          // the stream stays resumed until its bitrate is known
	budget   int           // at the start of the latest still
	checked  time.Duration // the start of the latest such still
}

// updateStill starts or ends a still.
func (l *Link) updateStill(now time.Duration) {
	st := &l.still
	if s := st.stream; s != nil {
		// A camera's key frame has left the server before the pause takes effect. That of a screen may take longer.
		isSent := s.frameAt > st.from || s.packetAt > st.from && s.sub.Priority != layer.Screen
		if isSent && !st.measures || now-st.from > stillTimeout {
			st.stream = nil
		}
		return
	}
	next, gap := l.findNextStill(now)
	switch {
	case next == nil || l.Budget() == 0:
		st.from = now
	case now-st.from >= gap && !l.estimator.Probing(now):
		st.stream, st.from = next, now
		next.stillAt = now
		st.budget = l.Budget()
		st.measures = now-st.checked > rateMemory && !next.rates.isMeasured(now, next.sub.Layers[0].RID)
		if st.measures { // the publisher may send less by now
			st.checked = now
		}
	}
}

// findNextStill returns the paused stream with the oldest still, or nil, and the time between two stills. Without
// moving video, the probes depend on stills, which may then exceed their rate.
func (l *Link) findNextStill(now time.Duration) (next *Stream, gap time.Duration) {
	rate, moves := 0, false
	for _, s := range l.streams {
		if !s.sub.Starved() {
			moves = moves || !s.cfg.Audio && now-s.frameAt < stillLength
			continue
		}
		rate += s.sub.StillRate()
		if next == nil || s.stillAt < next.stillAt {
			next = s
		}
	}
	if !moves && l.still.budget > 0 && 4*l.Budget() > 5*l.still.budget { // the probes succeed, and need more packets
		return next, cacheTime / 2
	}
	if next == nil || !moves {
		return next, stillGap
	}
	return next, max(stillGap, stillLength*time.Duration(next.sub.Layers[0].Bitrate)/time.Duration(rate))
}
