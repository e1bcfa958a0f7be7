package mix

import (
	"cmp"
	"slices"
	"time"
)

const (
	// selectionLead is how long before its audio a track is selected, so that its decoder has settled at the first word.
	selectionLead = 100 * time.Millisecond
	// selectedBonus keeps tracks with similar noise from replacing each other, in dB.
	selectedBonus = 3
)

// preselect marks the tracks that need no decoding, because their stored levels are not among the loudest.
func (m *mixdown) preselect(at time.Duration) {
	m.ranked = m.ranked[:0]
	for _, r := range m.playing {
		if r.updateExpected(at) {
			m.ranked = append(m.ranked, r)
		} else {
			r.skipped = false
		}
	}
	slices.SortStableFunc(m.ranked, func(a, b *trackReader) int { return cmp.Compare(b.score(), a.score()) })
	for rank, r := range m.ranked {
		r.skipped = rank >= mixdownVoices
	}
}

// updateExpected advances the expected loudness by one frame, and reports whether it is known.
func (r *trackReader) updateExpected(at time.Duration) bool {
	if r.level == nil {
		return false
	}
	r.expected -= loudnessDecay
	level, known := r.level(at)
	next, nextKnown := r.level(at + selectionLead)
	if !known || !nextKnown {
		return false
	}
	r.expected = max(r.expected, silentLevel-float32(min(level, next)))
	return true
}

func (r *trackReader) score() float32 {
	if r.skipped {
		return r.expected
	}
	return r.expected + selectedBonus
}
