package output

import (
	"time"

	"dragoman/media/live"
)

const (
	// minSegment keeps a segment below its target duration plus half a second, which RFC 8216 rounds away.
	minSegment = 400 * time.Millisecond
	// boundarySlack lets a key frame that is slightly early start a segment.
	boundarySlack = 25 * time.Millisecond
	// maxOverrun is how long a segment waits for a key frame. Later frames are dropped.
	maxOverrun = 10 * time.Second
)

// segment is a sequence of frames that starts with a key frame.
type segment struct {
	frames     []live.Frame
	start, end time.Duration
	followsGap bool // frames before it were dropped
}

// segmenter cuts frames into segments. It cuts on multiples of the duration, where the regular key frames are, so an
// additional key frame does not shift the following segments.
type segmenter struct {
	format   live.Format
	duration time.Duration

	open         segment
	boundary     time.Duration // at which the open segment ends
	hasRequested bool          // a key frame for the next segment
	hasOverrun   bool
	last, step   time.Duration // the time of the leading track's last frame, and its distance from the previous one
}

// pushResult is the effect of a frame on a segmenter.
type pushResult struct {
	complete  segment // has no frames unless the frame has ended a segment
	needsKey  bool
	isDropped bool
}

func (s *segmenter) push(f live.Frame) (r pushResult) {
	isOpen := len(s.open.frames) > 0
	isLeading := isVideo(f) == s.format.Video
	if isLeading && (!isOpen || s.hasOverrun || f.Time >= s.boundary-boundarySlack) {
		if isEntry(s.format, f) {
			r.complete = s.cut(f.Time)
			isOpen = true
		} else if !s.hasRequested && f.Time >= s.boundary {
			s.hasRequested, r.needsKey = true, true
		}
	}
	switch {
	case !isOpen:
	case s.hasOverrun || f.Time > s.boundary+maxOverrun:
		s.hasOverrun, r.isDropped = true, true
	default:
		s.open.frames = append(s.open.frames, f)
		if isLeading {
			s.last, s.step = f.Time, min(f.Time-s.last, 100*time.Millisecond)
		}
	}
	return r
}

// cut returns the open segment, and opens one that starts at t.
func (s *segmenter) cut(t time.Duration) segment {
	complete := s.flush()
	followsGap := len(complete.frames) > 0 && (s.hasOverrun || t > s.boundary+maxOverrun)
	if !followsGap {
		complete.end = t
	}
	s.open = segment{start: t, followsGap: followsGap}
	s.boundary = (t + minSegment).Truncate(s.duration) + s.duration
	s.hasRequested, s.hasOverrun = false, false
	return complete
}

// flush returns the open segment, which ends after its last frame.
func (s *segmenter) flush() segment {
	complete := s.open
	complete.end = s.last + max(s.step, time.Millisecond)
	s.open = segment{}
	return complete
}
