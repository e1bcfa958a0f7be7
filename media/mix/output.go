package mix

import (
	"math"
	"slices"
	"time"
)

// limiterKnee is the amplitude up to which the limiter is linear.
const limiterKnee = 0.75

// opusSilence is a CELT frame of 20 ms with the silence flag (RFC 6716, 4.3).
var opusSilence = []byte{0xf8, 0xff, 0xfe}

// group is the listeners that get the same frame.
type group struct {
	voices  uint32  // bit i stands for Mixer.voices[i]
	prompts *Player // nil unless a prompt is playing
	codec   Codec
	encoder *sharedEncoder
}

func (g *group) silent() bool { return g.voices == 0 && g.prompts == nil }

// sharedEncoder is the Opus encoder of a group. A listener that changes encoders hears a slight discontinuity,
// so an encoder stays with the majority of its listeners.
type sharedEncoder struct {
	encoder      // nil after a failure
	claimed bool // by a group, for the current frame
}

// output holds the buffers for one group's frame.
type output struct {
	sum     []float32
	pcm     []int16
	payload []byte
	votes   []int // by group
}

func newOutput(size int) output {
	return output{sum: make([]float32, size), pcm: make([]int16, size), payload: make([]byte, maxPayload)}
}

// deliverFrame mixes and encodes the current frame once for each group, and passes it to the listeners.
func (m *Mixer) deliverFrame() {
	m.groupListeners()
	m.assignEncoders()
	for i := range m.groups {
		m.deliverGroup(i, m.mixGroup(&m.groups[i]))
	}
}

func (m *Mixer) groupListeners() {
	m.groups = m.groups[:0]
	sameVoices := slices.Equal(m.grouped, m.voices)
	clear(m.grouped)
	m.grouped = append(m.grouped[:0], m.voices...)
	for _, l := range m.listeners {
		if !sameVoices || !l.isCurrent {
			l.selectVoices(m.voices)
		}
		g := group{codec: l.cfg.Codec, voices: l.voices}
		if p := l.cfg.Prompts; p != nil && p.playing() {
			g.prompts = p
		}
		if l.group = slices.Index(m.groups, g); l.group < 0 {
			l.group, m.groups = len(m.groups), append(m.groups, g)
		}
	}
}

// assignEncoders gives each encoder of the previous frame to the group that has most of its listeners, or returns
// it to the pool.
func (m *Mixer) assignEncoders() {
	for _, e := range m.busy {
		votes := append(m.out.votes[:0], make([]int, len(m.groups))...)
		m.out.votes = votes
		best := -1
		for _, l := range m.listeners {
			if g := &m.groups[l.group]; l.encoder == e && g.encoder == nil && !g.silent() {
				if votes[l.group]++; best < 0 || votes[l.group] > votes[best] {
					best = l.group
				}
			}
		}
		switch e.claimed = best >= 0 && e.encoder != nil; {
		case e.claimed:
			m.groups[best].encoder = e
		case e.encoder != nil:
			m.encoders.put(e.encoder)
		}
	}
	m.busy = slices.DeleteFunc(m.busy, func(e *sharedEncoder) bool { return !e.claimed })
}

func (m *Mixer) mixGroup(g *group) Frame {
	o := &m.out
	clear(o.sum)
	if g.prompts != nil {
		g.prompts.addFrame(o.sum, m.cfg.Rate)
	}
	for i, in := range m.voices {
		if g.voices&(1<<i) != 0 {
			for j, s := range in.frame {
				o.sum[j] += s
			}
		}
	}
	for i, s := range o.sum {
		o.sum[i] = limit(s)
		o.pcm[i] = int16(o.sum[i] * math.MaxInt16)
	}
	f := Frame{Index: m.next, Time: m.start.Add(time.Duration(m.next) * FrameDuration), PCM: o.pcm, Level: levelOf(o.sum)}
	if g.voices != 0 {
		f.Tone = frameTone(o.sum)
	}
	switch {
	case g.codec == Opus:
		f.Payload = m.encodeGroup(g)
	case g.codec.isG711():
		f.Payload = appendG711(o.payload[:0], g.codec, o.pcm)
	}
	return f
}

// encodeGroup returns the group's Opus frame, or silence if the encoder fails.
func (m *Mixer) encodeGroup(g *group) []byte {
	if g.silent() {
		return opusSilence
	}
	if g.encoder == nil {
		e, err := m.encoders.get()
		if err != nil {
			m.stats.Failures++
			return opusSilence
		}
		g.encoder = &sharedEncoder{encoder: e}
		m.busy = append(m.busy, g.encoder)
	}
	n, err := encodeFrame(g.encoder.encoder, m.out.sum, m.out.payload)
	if err != nil {
		m.stats.Failures++
		g.encoder.encoder = nil
		return opusSilence
	}
	m.stats.Encoded++
	return m.out.payload[:n]
}

// limit maps a sample into the range from -1 to 1. Above the knee, the curve approaches full scale smoothly.
func limit(s float32) float32 {
	const headroom = 1 - limiterKnee
	switch {
	case s > limiterKnee:
		return 1 - headroom*headroom/(s-limiterKnee+headroom)
	case s < -limiterKnee:
		return -limit(-s)
	case math.IsNaN(float64(s)):
		return 0
	}
	return s
}
