package mix

import (
	"math"
	"slices"
)

// Audio levels are in -dBov (RFC 6464): a higher number is quieter.
const (
	silentLevel = 127
	faintLevel  = 90 // not worth mixing
	quietLevel  = 50 // not speech
)

const (
	// holdTime is how long a voice that is speaking keeps its place at least, and how long a silent one keeps it.
	holdTime = 1000 * millisecond
	// takeoverMargin is how much louder an input must be than the voice that it replaces, in dB.
	takeoverMargin = 6
	// loudnessDecay is how fast the loudness falls after a peak, in dB per frame.
	loudnessDecay = 0.5
)

// voice is an input's part in the selection of the loudest.
type voice struct {
	level      uint8   // of the current frame
	loudness   float32 // recent peak, in dB above silentLevel
	soundUntil int64   // holdTime after the last frame that was not faint
	selected   bool
	selectedAt int64
}

func (v *voice) recordLevel(now int64, level uint8) {
	v.level, v.loudness = level, max(float32(silentLevel-level), v.loudness-loudnessDecay)
	if level < faintLevel {
		v.soundUntil = now + holdTime
	}
}

// levelOf returns the audio level of samples (RFC 6465, appendix A).
func levelOf(pcm []float32) uint8 {
	var energy float64
	for _, s := range pcm {
		energy += float64(s) * float64(s)
	}
	if !(energy > 0) {
		return silentLevel
	}
	return uint8(min(max(math.Round(-10*math.Log10(energy/float64(len(pcm)))), 0), silentLevel))
}

// markWanted finds the inputs that at least one listener may hear. Other inputs must not displace them.
func (m *Mixer) markWanted() {
	m.stale = false
	for _, in := range m.inputs {
		in.wanted = slices.ContainsFunc(m.listeners, func(l *Listener) bool { return l.hears(in) })
	}
}

// selectVoices updates m.voices.
func (m *Mixer) selectVoices(now int64) {
	m.voices = slices.DeleteFunc(m.voices, func(in *Input) bool {
		in.selected = in.wanted && now < in.soundUntil
		return !in.selected
	})
	for range m.cfg.Voices {
		in := m.loudestCandidate()
		if in == nil {
			return
		}
		if len(m.voices) == m.cfg.Voices {
			i := m.weakestVoice(now)
			if i < 0 || in.loudness < m.voices[i].loudness+takeoverMargin {
				return
			}
			m.voices[i].selected = false
			m.voices = slices.Delete(m.voices, i, i+1)
		}
		in.selected, in.selectedAt = true, now
		m.voices = append(m.voices, in)
	}
}

// loudestCandidate returns the loudest input that has audio and is not selected, or nil.
func (m *Mixer) loudestCandidate() *Input {
	var best *Input
	for _, in := range m.inputs {
		if in.wanted && in.started && !in.selected && in.level < faintLevel && (best == nil || in.loudness > best.loudness) {
			best = in
		}
	}
	return best
}

// weakestVoice returns the index of the quietest voice that may be replaced, or -1.
func (m *Mixer) weakestVoice(now int64) int {
	weakest := -1
	for i, in := range m.voices {
		held := now-in.selectedAt < holdTime && in.loudness > silentLevel-quietLevel
		if !held && (weakest < 0 || in.loudness < m.voices[weakest].loudness) {
			weakest = i
		}
	}
	return weakest
}
