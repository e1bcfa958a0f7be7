package capture

import (
	"cmp"
	"slices"
	"time"
)

const (
	// levelSlot is the period that one byte of an EventLevels describes.
	levelSlot = 200 * time.Millisecond
	// levelSlots is the most bytes of an EventLevels. After a crash, the mix has to decode all sources for that time.
	levelSlots = 300
	// unknownLevel marks a slot with a packet that has no usable level, and silentLevel one without audio.
	unknownLevel, silentLevel = 0, 127
)

// levelMeter collects the audio levels (RFC 6464) of a source, with which the mix selects sources without decoding them.
type levelMeter struct {
	start  time.Duration
	levels []byte // of the loudest packet of each slot, in -dBov
}

// addLevel records the level of a packet. Packets come in the order of their times.
func (s *source) addLevel(p audioPacket) {
	m := &s.levels
	if len(p.data) <= len(silentOpus) {
		return
	}
	if p.at >= m.start+levelSlots*levelSlot {
		s.noteLevels()
	}
	if len(m.levels) == 0 {
		m.start = p.at.Truncate(levelSlot)
	}
	for m.start+time.Duration(len(m.levels))*levelSlot <= p.at {
		m.levels = append(m.levels, silentLevel)
	}
	if p.level >= silentLevel { // the packet has audio, so the sender may not measure it
		p.level = unknownLevel
	}
	last := &m.levels[len(m.levels)-1]
	*last = min(*last, p.level)
}

// noteLevels writes the collected levels to the index, if any is known.
func (s *source) noteLevels() {
	m := &s.levels
	if slices.ContainsFunc(m.levels, func(level byte) bool { return level != unknownLevel && level != silentLevel }) {
		s.session.note(m.start, Event{Type: EventLevels, Source: s.number, Levels: m.levels})
	}
	m.levels = m.levels[:0]
}

// levelTrack is the EventLevels of one source, in order.
type levelTrack []Event

// levelAt implements mix.Track.Level.
func (t levelTrack) levelAt(at time.Duration) (level uint8, known bool) {
	next, _ := slices.BinarySearchFunc(t, at+1, func(e Event, at time.Duration) int { return cmp.Compare(e.at(), at) })
	if next == 0 {
		return 0, false
	}
	e := &t[next-1]
	if slot := int((at - e.at()) / levelSlot); slot < len(e.Levels) {
		level = e.Levels[slot]
	}
	return level, level != unknownLevel
}
