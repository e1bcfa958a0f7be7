package mix

import (
	"errors"
	"slices"
	"time"
)

// opusMeter measures the level of Opus packets by decoding them.
type opusMeter struct {
	decoder decoder // nil before the first packet, and after a panic
	pcm     []float32
}

// measure returns the level of a packet in -dBov. An invalid packet is silent.
func (m *opusMeter) measure(payload []byte, duration int64) uint8 {
	if len(payload) <= maxDTXPayload || duration == 0 {
		return silentLevel
	}
	if m.decoder == nil {
		d, err := newOpusDecoder(narrowRate)
		if err != nil {
			return silentLevel
		}
		m.decoder = d
	}
	m.pcm = slices.Grow(m.pcm[:0], int(duration/narrowStep))[:duration/narrowStep]
	if err := decodePacket(m.decoder, payload, m.pcm); err != nil {
		if errors.Is(err, errPanic) {
			m.decoder = nil
		}
		return silentLevel
	}
	return levelOf(m.pcm)
}

// minSampleGap is the shortest time between two packets that a LevelSampler decodes.
const minSampleGap = 50 * time.Millisecond

// LevelSampler estimates the audio level of an Opus stream. It decodes only some packets, so its CPU time is bounded
// at any packet rate. The zero value is ready to use. It is not safe for concurrent use.
type LevelSampler struct {
	meter opusMeter
	level uint8
	next  time.Duration // when to decode again
}

// Level returns the level in -dBov of the stream at a packet. now is the arrival time on a monotonic clock that does
// not start below zero.
func (s *LevelSampler) Level(payload []byte, now time.Duration) uint8 {
	if now >= s.next {
		duration := opusDuration(payload)
		s.level = s.meter.measure(payload, duration)
		s.next = now + max(minSampleGap, time.Duration(2*duration/millisecond)*time.Millisecond)
	}
	return s.level
}
