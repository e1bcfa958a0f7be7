package mix

import (
	"errors"
	"slices"
	"time"
)

// Frame is 20 ms of a listener's mix. Its slices are shared with other listeners and valid only during the call.
type Frame struct {
	// Index counts the mixer's frames. It rises by one, silence included, except that a live mixer skips frames after
	// a stall. An RTP timestamp is Index times 960 for Opus, at any sample rate, and Index times 160 otherwise.
	Index int64
	// Time is the mixer's start plus Index times FrameDuration.
	Time    time.Time
	Payload []byte  // in the listener's codec; nil for PCM
	PCM     []int16 // at the mixer's rate
	Level   uint8   // in -dBov (RFC 6464)
	Tone    byte    // the DTMF key that the inputs resemble, or 0
	Out     any     // see Config.Spread; may be nil
}

// ListenerConfig configures a Listener.
type ListenerConfig struct {
	Codec Codec // G.711 and G.722 require a mixer with their SampleRate
	// All makes every input audible, also future ones, unless SetAudible excludes it. Otherwise the listener hears
	// only the inputs that SetAudible names.
	All bool
	// Prompts adds recorded audio that only this listener hears. It may be nil.
	Prompts *Player
	// Write receives each frame, in the mixer's goroutine or one of Config.Spread. It must not block or call a method of
	// this package, except Input.Write.
	Write func(Frame)
}

// Listener receives a mix of the inputs that it may hear. Its methods are safe for concurrent use.
type Listener struct {
	mixer *Mixer
	cfg   ListenerConfig

	// The mixer's lock guards the fields below.
	exceptions map[*Input]struct{} // inputs for which cfg.All is reversed
	voices     uint32              // as in group; cached while isCurrent is set
	isCurrent  bool
	group      int            // index into the mixer's groups, for the current frame
	encoder    *sharedEncoder // of the previous frame
	g722       *G722Coder     // not shared, because the decoder's state must equal the encoder's
}

// AddListener adds a listener. It receives every frame from now on.
func (m *Mixer) AddListener(cfg ListenerConfig) (*Listener, error) {
	switch {
	case cfg.Write == nil || cfg.Codec > PCM:
		return nil, errors.New("a listener requires a supported codec and a Write function")
	case cfg.Codec.isWave() && m.cfg.Rate != cfg.Codec.SampleRate():
		return nil, errors.New("a G.711 listener requires a mixer of 8000 Hz, and a G.722 listener one of 16000 Hz")
	}
	l := &Listener{mixer: m, cfg: cfg, exceptions: map[*Input]struct{}{}}
	if cfg.Codec == G722 {
		l.g722 = NewG722Coder()
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.listeners, m.stale = append(m.listeners, l), true
	return l, nil
}

// SetAudible sets whether the listener hears an input. A participant's own input is left out this way (mix-minus).
// The change applies from the next frame, and so also to audio that is already buffered.
func (l *Listener) SetAudible(in *Input, on bool) {
	l.mixer.mu.Lock()
	defer l.mixer.mu.Unlock()
	l.isCurrent = false
	if l.mixer.stale = true; on == l.cfg.All || in.removed {
		delete(l.exceptions, in)
		return
	}
	l.exceptions[in] = struct{}{}
}

// Close removes the listener. Write is not called after Close returns. It is idempotent.
func (l *Listener) Close() {
	m := l.mixer
	m.mu.Lock()
	defer m.mu.Unlock()
	m.listeners, m.stale = slices.DeleteFunc(m.listeners, func(o *Listener) bool { return o == l }), true
}

func (l *Listener) selectVoices(voices []*Input) {
	l.voices, l.isCurrent = 0, true
	for i, in := range voices {
		if l.hears(in) {
			l.voices |= 1 << i
		}
	}
}

func (l *Listener) hears(in *Input) bool {
	_, exception := l.exceptions[in]
	return exception != l.cfg.All
}
