package media

import (
	"log/slog"
	"sync"
	"time"

	"github.com/pion/rtp"

	"dragoman/bridge"
	"dragoman/media/mix"
	"dragoman/media/port"
)

// mixers holds the node's audio mixers: one for each mixerKey that has a listener.
type mixers struct {
	log       *slog.Logger
	newOutlet func(OutletConfig) (*Outlet, error)
	spread    func(listeners int, step func(out any) bool) // see mix.Config

	mu  sync.Mutex // guards all and the roomMixers; taken after a peer's lock
	all map[mixerKey]*roomMixer
}

type mixerKey struct {
	room bridge.RoomID
	rate int
	of   bridge.ParticipantID // see mixListener
}

// roomMixer is a mixer with the publications that its listeners hear.
type roomMixer struct {
	*mix.Mixer
	key       mixerKey
	inputs    map[bridge.PublicationID]*mixInput
	listeners int
}

// mixInput feeds a publication's audio to a mixer. Its outlet obeys the gate and creates demand on other nodes.
type mixInput struct {
	*mix.Input
	outlet    *Outlet
	listeners int
}

// listenersPerCore is the least number of listeners for which a mixer wakes another core.
const listenersPerCore = 128

// spreadMix implements mix.Config.Spread. The packets are sent in batches, and by idle workers of the port too.
func (e *Engine) spreadMix(listeners int, step func(out any) bool) {
	e.port.Together(func(out *port.Batch) { e.port.Spread(out, listeners/listenersPerCore-1, step) })
}

// acquire returns a mixer and counts a listener. The lock is held.
func (ms *mixers) acquire(key mixerKey) (*roomMixer, error) {
	r := ms.all[key]
	if r == nil {
		m, err := mix.New(mix.Config{Rate: key.rate, Spread: ms.spread})
		if err != nil {
			return nil, err
		}
		r = &roomMixer{Mixer: m, key: key, inputs: map[bridge.PublicationID]*mixInput{}}
		ms.all[key] = r
	}
	r.listeners++
	return r, nil
}

// release undoes acquire. The lock is held.
func (ms *mixers) release(r *roomMixer) {
	if r.listeners--; r.listeners > 0 {
		return
	}
	delete(ms.all, r.key)
	r.Close()
	if n := r.Stats().Failures; n > 0 {
		ms.log.Warn("audio codec failed in a mixer; those frames were silent", "room", r.key.room, "frames", n)
	}
}

// acquireInput returns a publication's input and counts a listener. The lock is held.
func (ms *mixers) acquireInput(r *roomMixer, id bridge.PublicationID) (*mixInput, error) {
	in := r.inputs[id]
	if in == nil {
		in = &mixInput{Input: r.AddInput()}
		var err error
		in.outlet, err = ms.newOutlet(OutletConfig{Publication: id, Track: bridge.Audio, Room: r.key.room, Selective: true, Write: in.writeRTP})
		if err != nil {
			in.Close()
			return nil, err
		}
		r.inputs[id] = in
	}
	in.listeners++
	return in, nil
}

// releaseInput undoes acquireInput. The lock is held.
func (r *roomMixer) releaseInput(id bridge.PublicationID) {
	in := r.inputs[id]
	if in.listeners--; in.listeners == 0 {
		delete(r.inputs, id)
		in.outlet.Close()
		in.Close()
	}
}

func (in *mixInput) writeRTP(h *rtp.Header, payload []byte, level uint8, hasLevel bool) error {
	in.Write(mix.Packet{
		Codec: mix.CodecOf(h.PayloadType), Seq: h.SequenceNumber, Timestamp: h.Timestamp, Payload: payload,
		Level: level, HasLevel: hasLevel,
	})
	return nil
}

// mixListener is a peer's mix. It stores what the peer hears while the peer changes mixers or has none. The peer's
// lock guards it.
type mixListener struct {
	mixers  *mixers
	prompts *mix.Player // may be nil
	// of is the participant whose tracks are mixed, so that they compete only with each other. Zero: the whole room.
	of bridge.ParticipantID
	// write receives each frame; see mix.ListenerConfig. skipped is the number of frames since the previous one.
	write func(c mix.Codec, f mix.Frame, skipped int64)

	heard    map[bridge.PublicationID]bool // true: the current mixer counts this listener for the input
	codec    mix.Codec
	mixer    *roomMixer // nil while stopped
	listener *mix.Listener
	last     time.Time // of the previous frame; used only by writeFrame
}

func newMixListener(ms *mixers, prompts *mix.Player, write func(mix.Codec, mix.Frame, int64)) *mixListener {
	return &mixListener{mixers: ms, prompts: prompts, write: write, heard: map[bridge.PublicationID]bool{}}
}

// start joins the mixer of a room, in place of the current one.
func (l *mixListener) start(room bridge.RoomID, c mix.Codec) error {
	if l.mixer != nil && l.mixer.key.room == room && l.codec == c {
		return nil
	}
	l.stop()
	key := mixerKey{room, c.SampleRate(), l.of}
	l.mixers.mu.Lock()
	defer l.mixers.mu.Unlock()
	r, err := l.mixers.acquire(key)
	if err != nil {
		return err
	}
	l.listener, err = r.AddListener(mix.ListenerConfig{Codec: c, Prompts: l.prompts, Write: func(f mix.Frame) { l.writeFrame(c, f) }})
	if err != nil {
		l.mixers.release(r)
		return err
	}
	l.mixer, l.codec = r, c
	for id := range l.heard {
		if err := l.addInput(id); err != nil {
			return err
		}
	}
	return nil
}

// stop leaves the mixer. write is not called after it returns.
func (l *mixListener) stop() {
	if l.mixer == nil {
		return
	}
	l.listener.Close()
	l.mixers.mu.Lock()
	defer l.mixers.mu.Unlock()
	for id, counted := range l.heard {
		if l.heard[id] = false; counted {
			l.mixer.releaseInput(id)
		}
	}
	l.mixers.release(l.mixer)
	l.mixer, l.listener = nil, nil
}

// setHeard adds a publication to the mix or removes it. Encrypted audio cannot be decoded and is left out.
func (l *mixListener) setHeard(id bridge.PublicationID, on bool) error {
	counted, was := l.heard[id]
	if on == was || id.IsZero() || id.Encrypted() {
		return nil
	}
	if delete(l.heard, id); on {
		l.heard[id] = false
	}
	if l.mixer == nil {
		return nil
	}
	l.mixers.mu.Lock()
	defer l.mixers.mu.Unlock()
	if on {
		return l.addInput(id)
	}
	if counted {
		l.listener.SetAudible(l.mixer.inputs[id].Input, false)
		l.mixer.releaseInput(id)
	}
	return nil
}

// addInput makes a publication audible in the current mixer. The lock of mixers is held.
func (l *mixListener) addInput(id bridge.PublicationID) error {
	in, err := l.mixers.acquireInput(l.mixer, id)
	if err != nil {
		return err
	}
	l.heard[id] = true
	l.listener.SetAudible(in.Input, true)
	return nil
}

func (l *mixListener) writeFrame(c mix.Codec, f mix.Frame) {
	var skipped int64
	if !l.last.IsZero() {
		skipped = max(int64(f.Time.Sub(l.last).Round(mix.FrameDuration)/mix.FrameDuration)-1, 0)
	}
	l.last = f.Time
	l.write(c, f, skipped)
}
