package capture

import (
	"cmp"
	"slices"
	"time"
)

// The frame rates of a composition without a requested one. Each divides the next.
const (
	stillRate   = 5
	reducedRate = 15
	fullRate    = 30
)

// largeGrid is the number of tiles from which a grid has reducedRate.
const largeGrid = 5

// rateWindow is the period over which the frame rate of a screen is measured.
const rateWindow = 2 * time.Second

// rateMeter measures the frame rate of a screen.
type rateMeter struct {
	start  time.Duration // of the window
	frames int           // in the window
	noted  int           // the rate of the last EventRate
}

// countFrame counts a frame of a screen.
func (s *source) countFrame(at time.Duration) {
	if at >= s.rate.start+rateWindow {
		s.noteRate(at)
	}
	if s.rate.frames++; s.rate.frames == 1 {
		s.rate.start = at
	}
}

// noteRate ends the window at a time, and writes an EventRate for its start if the rate has changed.
func (s *source) noteRate(end time.Duration) {
	m := &s.rate
	if m.frames == 0 {
		return
	}
	const tolerance = 2 // frames, for jitter
	rate := fullRate
	for _, lower := range []int{reducedRate, stillRate} {
		if float64(m.frames-tolerance) <= float64(lower)*min(end-m.start, rateWindow).Seconds() {
			rate = lower
		}
	}
	if m.frames = 0; rate != m.noted {
		m.noted = rate
		s.session.note(m.start, Event{Type: EventRate, Source: s.number, Rate: rate})
	}
}

// highestRate returns the highest frame rate of a screen during a period, or fullRate if the index has none.
func (x *Index) highestRate(source int, from, to time.Duration) (rate int) {
	for i := range x.Events {
		if e := &x.Events[i]; e.Type == EventRate && e.Source == source && e.at() < to {
			if e.at() <= from || e.Rate > rate {
				rate = e.Rate
			}
		}
	}
	if rate != stillRate && rate != reducedRate {
		return fullRate
	}
	return rate
}

// reduceRate lowers the frame rate of a piece that shows slides, a large grid or no video, because encoding costs time per frame.
func (p *piece) reduceRate(tiles []tile) {
	for _, t := range tiles {
		if t.Screen {
			p.screenRate = max(p.screenRate, p.part.highestRate(t.Video.source, p.from, p.to))
		}
	}
	switch {
	case !slices.ContainsFunc(tiles, func(t tile) bool { return !t.Screen && t.Video.file != "" }):
		p.rate = max(p.screenRate, stillRate)
	case p.screenRate != 0: // the cameras are thumbnails
		p.rate = max(p.screenRate, reducedRate)
	case len(tiles) >= largeGrid && tiles[0].Box.W == tiles[len(tiles)-1].Box.W:
		p.rate = reducedRate
	}
}

// tileRate returns how often per second a tile is drawn.
func (p *piece) tileRate(t tile) int {
	switch {
	case t.Video.file == "":
		return 1
	case t.Screen:
		return cmp.Or(p.screenRate, p.rate)
	}
	return p.rate
}
