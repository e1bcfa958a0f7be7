package capture

import (
	"time"

	"dragoman/media/frames"
)

const (
	// minPreroll covers the frames that a decoder discards after a recovery point, because they are displayed before it.
	minPreroll = 250 * time.Millisecond
	// longPreroll is the preroll above which it is reduced again, because each shot decodes it.
	longPreroll = 8 * time.Second
	// spareFiles is the part of maxFiles that recovery points leave for new tracks and codecs.
	spareFiles = 10
)

// prerollMeter measures how long before a time a decoder has to seek, so that it has a complete frame by then. The recovery
// points of the last moments are too late for that. An EventPreroll holds from its time on.
type prerollMeter struct {
	recovering bool
	from       time.Duration // the display time of the earliest such recovery point
	offset     time.Duration // the largest of a recovery point
	checked    time.Duration // the time up to which noted suffices
	noted      time.Duration
}

// needsNewDecoder reports whether a frame has to start a file. A decoder that continues at a recovery point would mix it
// with the frames from before the interruption, and may misjudge the order of the next ones.
func (s *source) needsNewDecoder(v *frames.Frame) bool {
	return v.Resumes && s.file.size != [3]int{} && s.files < maxFiles-spareFiles
}

// noteSize writes an EventSize for the first complete frame of a file, and after a change.
func (s *source) noteSize(v *frames.Frame) {
	if f := s.file; f.size != f.notedSize && v.At >= f.nextNote && !v.Incomplete {
		f.notedSize, f.nextNote = f.size, v.At+noteInterval
		s.session.note(v.At+v.Offset, Event{Type: EventSize, Source: s.number, Width: f.size[0], Height: f.size[1], DisplayWidth: f.size[2]})
	}
}

// meterFrame passes a written frame to the prerollMeter.
func (s *source) meterFrame(v *frames.Frame) {
	m := &s.file.preroll
	s.notePreroll(v.At)
	if v.Reordered {
		return
	}
	m.recovering, m.from = v.RecoveryPoint || v.Recovery > 0, v.At+v.Offset-v.Recovery
	if v.RecoveryPoint {
		m.offset = max(m.offset, v.Offset)
	}
	if m.noted > longPreroll && v.Recovery+m.offset < longPreroll/4 { // a stall has ended
		s.writePreroll(v.At+v.Offset, longPreroll/2)
	}
	s.notePreroll(v.At)
}

// notePreroll makes the index's preroll suffice up to a time. Doubling bounds the number of events.
func (s *source) notePreroll(until time.Duration) {
	if s.file == nil {
		return
	}
	m := &s.file.preroll
	if need := max(until-m.from, 0) + m.offset + minPreroll; m.recovering && need > m.noted {
		s.writePreroll(m.checked, max(need, 2*m.noted))
	}
	m.checked = until
}

func (s *source) writePreroll(at, length time.Duration) {
	s.file.preroll.noted = length
	s.session.note(max(at, s.file.start), Event{Type: EventPreroll, Source: s.number, File: s.file.out.name, Length: length.Milliseconds()})
}

// findSeekOffset returns the offset in a file to which a decoder seeks, to have the frame of another offset.
func (x *Index) findSeekOffset(v video, offset time.Duration) time.Duration {
	var preroll time.Duration
	for i := range x.Events {
		switch e := &x.Events[i]; {
		case e.Source != v.source || e.at() > v.start+offset:
		case e.Type == EventPreroll && e.File == v.file:
			preroll = time.Duration(e.Length) * time.Millisecond
		case e.Type == EventFile && e.at() > v.start: // the last frame stays until the next file has a complete one
			offset = e.at() - v.start
		}
	}
	return offset - preroll
}
