package capture

import (
	"slices"
	"time"

	"dragoman/bridge"
	"dragoman/media/frames"
)

// session is the state of a capture. Only the capture's goroutine uses it.
type session struct {
	disk    *disk
	index   *output
	sources []*source
	count   int // of all sources so far
	speaker bridge.ParticipantID
	flushed time.Duration
	start   time.Time
	onLoss  func(LossReport) // may be nil
}

func newSession(d *disk, start time.Time, clockOffset *time.Duration) (*session, error) {
	s := &session{disk: d, index: d.open(IndexFile), start: start}
	if d.err != nil {
		return nil, d.err
	}
	e := Event{Type: EventStart, Version: indexVersion, Time: start.UTC()}
	if clockOffset != nil {
		e.StoreTime = e.Time.Add(*clockOffset)
	}
	s.note(0, e)
	if d.err != nil {
		return nil, s.close(0)
	}
	return s, nil
}

func (s *session) findSource(id bridge.PublicationID) *source {
	at := slices.IndexFunc(s.sources, func(src *source) bool { return src.info.Publication == id && src.removed == forever })
	if at < 0 {
		return nil
	}
	return s.sources[at]
}

func (s *session) setSource(info Source, inputs [2]*frames.Input, now time.Duration) {
	src := s.findSource(info.Publication)
	if src == nil {
		s.count++
		src = newSource(s, s.count)
		s.sources = append(s.sources, src)
	}
	src.setInputs(inputs)
	defer src.watchTracks(now)
	if src.info == info {
		return
	}
	src.info = info
	if info.Encrypted { // it gets no tile
		return
	}
	s.note(now, Event{
		Type: EventSource, Source: src.number, Publication: info.Publication, Participant: info.Participant, Name: info.Name,
		Screen: info.Kind == bridge.Screen, Audio: stateName(info.Audio), Video: stateName(info.Video),
	})
}

func (s *session) removeSource(id bridge.PublicationID, now time.Duration) {
	if src := s.findSource(id); src != nil {
		src.setInputs([2]*frames.Input{})
		src.removed = now
		s.note(now, Event{Type: EventRemove, Source: src.number})
	}
}

func (s *session) setSpeaker(id bridge.ParticipantID, now time.Duration) {
	if id != s.speaker && slices.ContainsFunc(s.sources, func(src *source) bool { return src.info.Participant == id && !src.info.Encrypted }) {
		s.speaker = id
		s.note(now, Event{Type: EventSpeaker, Participant: id})
	}
}

// advance reads the queues and writes the media that is older than delay.
func (s *session) advance(now time.Duration) {
	isOver := func(src *source) bool { return src.removed <= now-delay }
	for _, src := range s.sources {
		if isOver(src) {
			src.close()
		} else {
			src.advance(now)
		}
	}
	s.sources = slices.DeleteFunc(s.sources, isOver)
	if now-s.flushed < flushInterval {
		return
	}
	s.flushed = now
	for _, src := range s.sources {
		src.flush()
	}
}

// close writes the remaining media and completes all files.
func (s *session) close(now time.Duration) error {
	for _, src := range s.sources {
		src.setInputs([2]*frames.Input{})
		src.removed = min(src.removed, now)
		src.close()
	}
	end := Event{Type: EventEnd}
	if s.disk.err != nil {
		end.Reason = s.disk.err.Error()
	}
	s.note(now, end)
	s.index.close()
	return s.disk.err
}
