package mix

import (
	"bytes"
	"testing"
	"time"
)

func fault() error { panic("codec fault") } //nolint:forbidigo // the mixer must recover from it

// faultyCodec panics whenever it is used.
type faultyCodec struct{}

func (faultyCodec) decode([]byte, []float32) error        { return fault() }
func (faultyCodec) conceal([]byte, []float32) error       { return fault() }
func (faultyCodec) encode([]float32, []byte) (int, error) { return 0, fault() }
func (faultyCodec) reset()                                {}

func TestCodecPanicAffectsOneFrame(t *testing.T) {
	withMixer(t, Config{}, func(t *testing.T, m *Mixer) {
		m.mu.Lock()
		m.decoders.put(faultyCodec{})
		m.encoders.put(faultyCodec{})
		m.mu.Unlock()
		s := listen(t, m, Opus, true)
		_, a := addTone(t, m, Opus, 440, 0.2)
		_, b := addTone(t, m, Opus, 700, 0.2)
		play(m, 20, func(int) { a(); b() })
		s.expect(t, []float64{440, 700}, 440, 700)
		if st := m.Stats(); st.Failures != 2 || len(s.frames) != 20 {
			t.Errorf("%d frames, %+v", len(s.frames), st)
		}
	})
}

func TestInvalidPacketsAndFloods(t *testing.T) {
	withMixer(t, Config{Rate: 8000}, func(t *testing.T, m *Mixer) {
		s, bad := listen(t, m, PCM, true), m.AddInput()
		_, good := addTone(t, m, PCMU, 440, 0.2)
		bad.Write(Packet{Codec: CodecOf(18), Payload: []byte{1}})
		bad.Write(Packet{Payload: []byte{0xfb}})
		bad.Write(Packet{Payload: []byte{0xfb, 63}})
		bad.Write(Packet{Payload: make([]byte, maxPayload+1)})
		play(m, 20, func(i int) {
			good()
			for j := range 200 {
				bad.Write(Packet{Codec: PCMU, Timestamp: uint32(200*i + j), Payload: []byte{0xff}})
			}
		})
		s.expect(t, []float64{440}, 440)
		if st := m.Stats(); st.Invalid != 4 || st.Overflow == 0 || len(bad.buffer.packets) > maxQueued {
			t.Errorf("%+v", st)
		}
	})
}

func TestInvalidConfig(t *testing.T) {
	for _, cfg := range []Config{{Rate: 44100}, {Bitrate: 1}, {Voices: 33}, {Voices: -1}} {
		if _, err := New(cfg); err == nil {
			t.Errorf("%+v was accepted", cfg)
		}
	}
	withMixer(t, Config{}, func(t *testing.T, m *Mixer) {
		for _, cfg := range []ListenerConfig{{}, {Codec: PCMU, Write: func(Frame) {}}, {Codec: Unsupported, Write: func(Frame) {}}} {
			if _, err := m.AddListener(cfg); err == nil {
				t.Errorf("%+v was accepted", cfg)
			}
		}
	})
}

func TestStall(t *testing.T) {
	m, err := newMixer(Config{})
	if err != nil {
		t.Fatal(err)
	}
	s := listen(t, m, PCM, true)
	m.mixUntil(2 * time.Second)
	if len(s.frames) != 1 || s.frames[0].Index != 99 {
		t.Errorf("%d frames after a stall; want the last one", len(s.frames))
	}
}

func TestRingWraps(t *testing.T) {
	var r ring
	for i := range 100 {
		want := bytes.Repeat([]byte{byte(i), 1, 2}, 333)
		if !r.push(header{seq: uint16(i)}, want) {
			t.Fatal("the ring is full")
		}
		if h, got := r.pop(nil); int(h.seq) != i || !bytes.Equal(got, want) {
			t.Fatalf("packet %d was changed", i)
		}
	}
}

// FuzzInput feeds a stream of packets. Each has a flags byte, steps of the sequence number and the timestamp, a length
// and a payload.
func FuzzInput(f *testing.F) {
	for _, c := range []Codec{Opus, PCMU} {
		for _, bitrate := range []int{8000, 24000, 80000} {
			src := newSender(f, c, tone(300, 0.4))
			if c == Opus {
				src.encoder, _ = newOpusEncoder(clockRate, bitrate, mixComplexity) // a nil encoder fails the test
			}
			var stream []byte
			for i := range 6 {
				p := src.next().Payload
				p = p[:min(len(p), 255)]
				stream = append(append(stream, byte(c), byte(1+i/4), byte(8+i/4*8), byte(len(p))), p...)
			}
			f.Add(stream, bitrate == 8000)
		}
	}
	f.Fuzz(func(t *testing.T, stream []byte, narrow bool) {
		cfg := Config{}
		if narrow {
			cfg.Rate = narrowRate
		}
		m, err := newMixer(cfg)
		if err != nil {
			t.Fatal(err)
		}
		s, in := listen(t, m, PCM, true), m.AddInput()
		var h header
		frames := 0
		for ; len(stream) > 4 && frames < 50; frames++ {
			n := min(int(stream[3]), len(stream)-4)
			h.codec, h.hasLevel, h.arrived = Codec(stream[0]&3), stream[0]&4 != 0, int64(frames)*frameTicks
			h.seq += uint16(int8(stream[1]))
			h.timestamp += uint32(int64(int8(stream[2]))*concealmentUnit/h.codec.ticksPerUnit()) << (stream[0] >> 3)
			in.ring.push(h, stream[4:4+n])
			stream = stream[4+n:]
			m.mixUntil(time.Duration(frames+1) * FrameDuration)
		}
		m.mixUntil(time.Duration(frames+maxBacklog) * FrameDuration)
		if st := m.Stats(); st.Failures != 0 || len(s.frames) != frames+maxBacklog {
			t.Errorf("%d frames, %+v", len(s.frames), st)
		}
	})
}
