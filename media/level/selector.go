package level

import (
	"math"
	"sync/atomic"
	"time"
)

const (
	// peakHold is how long a voice keeps the score of a packet. It exceeds the 400 ms between the packets of DTX.
	peakHold = 500 * time.Millisecond
	// decayStep is the time in which a score falls by 1 dB after peakHold.
	decayStep = 33 * time.Millisecond
	// margin is by how many dB a packet must exceed the lowest score to take its slot. It keeps microphones with
	// similar noise from displacing each other.
	margin = 3
	// abandoned is the time without a packet after which a slot is free. DTX sends a packet every 400 ms.
	abandoned = time.Second
	// noiseFloor is the loudness, in dB above Silence, up to which a voice counts as room noise: -58 dBov. Speech is
	// near -26 dBov.
	noiseFloor = int(Silence) - 58
	// masking is by how many dB a speaker must exceed room noise to make it inaudible.
	masking = 25
)

// A Selector chooses the loudest voices of a room. It has one slot for each selected voice. The score of a slot is
// the recent peak of its voice, so a speaker stays selected between words. Another voice is judged by its current
// packet alone, so a new speaker is selected without delay. It is safe for concurrent use and takes no lock.
type Selector struct {
	slots   []atomic.Pointer[Voice]
	crowded atomic.Bool
}

// NewSelector returns a Selector for n voices.
func NewSelector(n int) *Selector { return &Selector{slots: make([]atomic.Pointer[Voice], n)} }

// SetVoices sets the number of voices. If there are more than slots, a slot's voice is not selected while it is only
// room noise behind a speaker.
func (s *Selector) SetVoices(n int) { s.crowded.Store(n > len(s.slots)) }

// masks reports whether a score is room noise that a speaker makes inaudible.
func (s *Selector) masks(score int, now time.Duration) bool {
	if score > noiseFloor || !s.crowded.Load() {
		return false
	}
	for i := range s.slots {
		if v := s.slots[i].Load(); v != nil && v.score(now) >= max(score+masking, noiseFloor) {
			return true
		}
	}
	return false
}

// A Voice is a microphone that competes for the slots of a Selector.
type Voice struct {
	selector *Selector
	peak     atomic.Int64 // the time of the peak in ms, shifted left by 8 bits, and its dB above Silence
	last     atomic.Int64 // the latest selected packet, in the same form
}

// NewVoice returns a voice that is not selected.
func (s *Selector) NewVoice() *Voice { return &Voice{selector: s} }

// Packet records a packet's arrival time and level (RFC 6464, without the voice flag), and reports whether the
// voice is selected. It does not allocate.
func (v *Voice) Packet(now time.Duration, level uint8) bool {
	loudness := int(Silence) - int(level)
	slots := v.selector.slots
	for i := range slots {
		if slots[i].Load() != v {
			continue
		}
		score := v.score(now)
		if loudness >= score {
			v.peak.Store(pack(now, loudness))
		}
		v.last.Store(pack(now, loudness))
		return !v.selector.masks(max(score, loudness), now)
	}
	for {
		slot, holder, score := v.selector.findWeakest(now)
		if loudness-margin < score {
			return false
		}
		v.peak.Store(pack(now, loudness))
		v.last.Store(pack(now, loudness))
		if slot.CompareAndSwap(holder, v) {
			return !v.selector.masks(loudness, now)
		}
	}
}

// Release frees the voice's slot, if it has one. The next packet competes again.
func (v *Voice) Release() {
	for i := range v.selector.slots {
		v.selector.slots[i].CompareAndSwap(v, nil)
	}
}

// findWeakest returns the slot with the lowest score, and its voice, which is nil for an empty slot.
func (s *Selector) findWeakest(now time.Duration) (slot *atomic.Pointer[Voice], holder *Voice, score int) {
	score = math.MaxInt
	for i := range s.slots {
		v := s.slots[i].Load()
		if v == nil {
			return &s.slots[i], nil, math.MinInt
		}
		if own := v.score(now); own < score {
			slot, holder, score = &s.slots[i], v, own
		}
	}
	return slot, holder, score
}

func pack(now time.Duration, loudness int) int64 { return now.Milliseconds()<<8 | int64(loudness) }

// ageOf returns the age of a packed packet.
func ageOf(packed int64, now time.Duration) time.Duration {
	return now - time.Duration(packed>>8)*time.Millisecond
}

// decay returns the score of a packed packet.
func decay(packed int64, now time.Duration) int {
	return int(packed&0xff) - int(max(ageOf(packed, now)-peakHold, 0)/decayStep)
}

// score returns the decayed peak in dB above Silence, or math.MinInt if the voice has stopped sending. The latest
// packet is a floor, because with DTX the peak would decay far below it before the next packet.
func (v *Voice) score(now time.Duration) int {
	last := v.last.Load()
	if ageOf(last, now) > abandoned {
		return math.MinInt
	}
	return max(decay(v.peak.Load(), now), decay(last, now))
}
