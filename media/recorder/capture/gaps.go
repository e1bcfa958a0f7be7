package capture

import (
	"slices"
	"time"
)

// gapDistance is the distance up to which gaps of one kind count as one. It bounds their number.
const gapDistance = 10 * time.Second

// Gap is a period in which media is missing.
type Gap struct {
	Start  time.Time     `json:"start"`
	Length time.Duration `json:"length"`
	Track  string        `json:"track,omitempty"` // "audio" or "video" of a source; empty: no capture was running
}

// findGaps returns the gaps within the clips, and those between parts.
func findGaps(clips []clip) (gaps []Gap) {
	for i, c := range clips {
		for _, e := range c.part.Events {
			from, to := max(e.at(), c.from), min(e.at()+time.Duration(e.Length)*time.Millisecond, c.to)
			if e.Type == EventGap && from <= to {
				gaps = appendGap(gaps, Gap{c.part.Start.Add(from), to - from, e.Track})
			}
		}
		if i+1 == len(clips) || c.part == clips[i+1].part || c.to < c.part.Duration-audioFrame { // a pause or an overlap follows
			continue
		}
		if missed := clips[i+1].part.begin.Sub(c.part.begin) - c.to; missed >= minAudioGap {
			gaps = append(gaps, Gap{Start: c.part.Start.Add(c.to), Length: missed})
		}
	}
	return gaps
}

func appendGap(gaps []Gap, g Gap) []Gap {
	for i, last := range slices.Backward(gaps) {
		if offset := g.Start.Sub(last.Start); last.Track == g.Track && offset <= last.Length+gapDistance {
			gaps[i].Length = max(last.Length, offset+g.Length)
			return gaps
		}
	}
	return append(gaps, g)
}
