package playback

import (
	"slices"
	"time"
)

// ReadFrames is the expression that returns the Frames that a page has decoded since the previous call.
const ReadFrames = "playbackProbe.readFrames()"

// SlidePeriod is the time for which playbackProbe.createSlides shows each slide. Slides change at its multiples in Unix time.
const SlidePeriod = 5 * time.Second

// Frame is a decoded video frame. Times are Unix milliseconds.
type Frame struct {
	Track string
	At    int64
	Slide int64 // when the sender first showed the frame's slide; 0: the frame is no slide
}

// Frames lists frames in the order of their arrival.
type Frames []Frame

// LongestGap returns the longest part of a period without a frame.
func (frames Frames) LongestGap(from, to time.Time) (longest time.Duration) {
	for _, f := range frames {
		if at := time.UnixMilli(f.At); at.After(from) && at.Before(to) {
			longest = max(longest, at.Sub(from))
			from = at
		}
	}
	return max(longest, to.Sub(from))
}

// NewSlides returns the first frame of each slide.
func (frames Frames) NewSlides() (first Frames) {
	var newest int64
	for _, f := range frames {
		if f.Slide > newest {
			newest = f.Slide
			first = append(first, f)
		}
	}
	return first
}

// LagsBehind returns, in ascending order, how much later than a reference the frames showed each slide of a period, or a
// newer one. A slide that has not arrived counts until the period's end.
func (frames Frames) LagsBehind(reference Frames, from, to time.Time) (lags []time.Duration) {
	for _, r := range reference.NewSlides() {
		shown, arrived := time.UnixMilli(r.At), to
		if shown.Before(from) || shown.After(to) {
			continue
		}
		if i := slices.IndexFunc(frames, func(f Frame) bool { return f.Slide >= r.Slide }); i >= 0 {
			arrived = time.UnixMilli(frames[i].At)
		}
		lags = append(lags, arrived.Sub(shown))
	}
	slices.Sort(lags)
	return lags
}

// Cameras returns the frames of each track that has no slides.
func (frames Frames) Cameras() map[string]Frames {
	tracks := map[string]Frames{}
	for _, f := range frames {
		tracks[f.Track] = append(tracks[f.Track], f)
	}
	for _, f := range frames.NewSlides() {
		delete(tracks, f.Track)
	}
	return tracks
}

// CountSlides returns how many of the slides that started in a period have arrived, and their highest latency.
func (frames Frames) CountSlides(from, to time.Time) (arrived int, latency time.Duration) {
	for _, f := range frames.NewSlides() {
		if shown := time.UnixMilli(f.Slide); !shown.Before(from) && shown.Before(to) {
			arrived++
			latency = max(latency, time.UnixMilli(f.At).Sub(shown))
		}
	}
	return arrived, latency
}
