// Package mix mixes the audio of many RTP streams into one stream for each listener.
//
// A [Mixer] has one goroutine and a 20 ms clock. [Input.Write] only copies a packet, so it can be called from the
// forwarding loop; the mixer's goroutine reorders, decodes, mixes and encodes. The package does not depend on the
// engine. Its audio is mono. [Mixdown] mixes stored tracks instead, in stereo.
package mix

import (
	"cmp"
	"fmt"
	"slices"
	"sync"
	"time"
)

const (
	// FrameDuration is the duration of every output frame.
	FrameDuration = 20 * time.Millisecond
	// PreSkip is the delay of the Opus encoder in samples at 48 kHz, for the header of an Ogg file (RFC 7845, 4.2).
	PreSkip = 312
	// MaxVoices is the upper limit of Config.Voices.
	MaxVoices = 32

	// clockRate is the rate of the mixer's clock. All int64 times in this package are ticks of it.
	clockRate   = 48000
	millisecond = clockRate / 1000
	frameTicks  = 20 * millisecond

	// maxBacklog is the number of overdue frames that a mixer still mixes after a stall.
	maxBacklog = 10
)

// Config configures a Mixer.
type Config struct {
	Rate    int // sample rate in Hz: 8000, 16000 or 48000 (default)
	Bitrate int // of Opus output in bit/s; default 16000 at 8 kHz and otherwise 32000
	Voices  int // how many of the loudest inputs are mixed; default 4

	// Spread lets several cores serve many listeners that get the same frame. It calls step until that reports false, from
	// any number of goroutines, and returns when all calls have. Each passes its own value for Frame.Out. It may be nil.
	Spread func(listeners int, step func(out any) bool)
}

// Stats holds the counters of a mixer.
type Stats struct {
	Inputs, Listeners int

	Frames    uint64 // ticks of the 20 ms clock that were mixed
	Skipped   uint64 // frames that a mixer left out after a stall
	Decoded   uint64 // packets
	Encoded   uint64 // Opus frames; listeners with the same mix share one
	Concealed uint64 // gaps of up to 20 ms that were filled by concealment or FEC
	Late      uint64 // packets that arrived after their playout time
	Overflow  uint64 // packets dropped at a full buffer
	Invalid   uint64 // packets with an unsupported codec or a payload that cannot be decoded
	Adjusted  uint64 // changes of an input's playout time, for jitter or clock drift
	Failures  uint64 // panics of a codec and errors of an encoder; the codec is replaced
}

// Mixer mixes inputs for listeners. Its methods are safe for concurrent use.
type Mixer struct {
	cfg   Config
	step  int64 // ticks per sample
	size  int   // samples per frame
	start time.Time
	stop  chan struct{}
	done  chan struct{}
	once  sync.Once

	mu        sync.Mutex // guards the fields below and the state of inputs and listeners; held while mixing
	next      int64      // index of the next frame
	inputs    []*Input
	listeners []*Listener
	voices    []*Input // the inputs that are mixed
	stale     bool     // Input.wanted has to be recomputed
	grouped   []*Input // the voices to which Listener.voices refers
	groups    []group
	delivery  delivery
	decoders  pool[decoder]
	encoders  pool[encoder]
	busy      []*sharedEncoder // used for the previous frame
	scratch   []float32        // one decoded packet
	out       output
	stats     Stats
}

// New creates a mixer and starts its goroutine, which runs until Close.
func New(cfg Config) (*Mixer, error) {
	m, err := newMixer(cfg)
	if err != nil {
		return nil, err
	}
	go m.run()
	return m, nil
}

func newMixer(cfg Config) (*Mixer, error) {
	cfg.Rate, cfg.Voices = cmp.Or(cfg.Rate, clockRate), cmp.Or(cfg.Voices, 4)
	if cfg.Rate == narrowRate {
		cfg.Bitrate = cmp.Or(cfg.Bitrate, 16000)
	}
	cfg.Bitrate = cmp.Or(cfg.Bitrate, 32000)
	switch {
	case cfg.Rate != narrowRate && cfg.Rate != wideRate && cfg.Rate != clockRate:
		return nil, fmt.Errorf("invalid sample rate %d; expected 8000, 16000 or 48000", cfg.Rate)
	case cfg.Bitrate < 6000 || cfg.Bitrate > 256000:
		return nil, fmt.Errorf("invalid bitrate %d; expected 6000 to 256000", cfg.Bitrate)
	case cfg.Voices < 1 || cfg.Voices > MaxVoices:
		return nil, fmt.Errorf("invalid number of voices %d; expected 1 to %d", cfg.Voices, MaxVoices)
	}
	step := clockRate / cfg.Rate
	m := &Mixer{
		cfg: cfg, step: int64(step), size: frameTicks / step, start: time.Now(),
		stop: make(chan struct{}), done: make(chan struct{}), scratch: make([]float32, maxPacketTicks/step),
	}
	m.out, m.delivery.step = newOutput(m.size), m.delivery.writeNext
	m.decoders.create = func() (decoder, error) { return newOpusDecoder(cfg.Rate) }
	m.encoders.create = func() (encoder, error) { return newOpusEncoder(cfg.Rate, cfg.Bitrate, mixComplexity) }
	return m, nil
}

// Close stops the mixer. No listener is called after Close returns. It is idempotent.
func (m *Mixer) Close() {
	m.once.Do(func() { close(m.stop) })
	<-m.done
}

// Stats returns the mixer's counters.
func (m *Mixer) Stats() Stats {
	m.mu.Lock()
	defer m.mu.Unlock()
	s := m.stats
	s.Inputs, s.Listeners = len(m.inputs), len(m.listeners)
	return s
}

func (m *Mixer) run() {
	defer close(m.done)
	ticker := time.NewTicker(FrameDuration)
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C:
			m.mixUntil(time.Since(m.start))
		case <-m.stop:
			return
		}
	}
}

// mixUntil mixes all frames that end by the given time since the start.
func (m *Mixer) mixUntil(end time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, in := range m.inputs {
		in.drainRing()
	}
	due := int64(end / FrameDuration)
	if behind := due - m.next; behind > maxBacklog {
		m.stats.Skipped += uint64(behind - 1)
		m.next = due - 1
	}
	for ; m.next < due; m.next++ {
		m.mixFrame(m.next * frameTicks)
	}
}

// mixFrame mixes and delivers the frame that starts at now.
func (m *Mixer) mixFrame(now int64) {
	m.stats.Frames++
	if m.stale {
		m.markWanted()
	}
	for _, in := range m.inputs {
		in.prepareFrame(now)
	}
	m.selectVoices(now)
	for _, in := range m.inputs {
		in.finishFrame()
	}
	m.deliverFrame()
	m.inputs = slices.DeleteFunc(m.inputs, m.removeIfFinished)
}

// removeIfFinished releases an input that is closed and has played all its audio.
func (m *Mixer) removeIfFinished(in *Input) bool {
	if !in.closed || !in.ring.empty() || len(in.buffer.packets) > 0 || len(in.pcm) > 0 {
		return false
	}
	in.removed = true
	in.releaseDecoder()
	m.voices = slices.DeleteFunc(m.voices, func(v *Input) bool { return v == in })
	for _, l := range m.listeners {
		delete(l.exceptions, in)
	}
	return true
}

// ticksAt converts a time to the mixer's clock.
func (m *Mixer) ticksAt(t time.Time) int64 {
	return t.Sub(m.start).Microseconds() * millisecond / 1000
}

// samples converts ticks to a number of samples.
func (m *Mixer) samples(ticks int64) int64 { return ticks / m.step }

// ticks is the inverse of samples.
func (m *Mixer) ticks(samples int64) int64 { return samples * m.step }
