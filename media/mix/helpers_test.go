package mix

import (
	"math"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

// signal returns the amplitude at a time in seconds.
type signal func(at float64) float64

func tone(hz, amplitude float64) signal {
	return func(at float64) float64 { return amplitude * math.Sin(2*math.Pi*hz*at) }
}

// sender encodes a signal into consecutive packets.
type sender struct {
	codec   Codec
	signal  signal
	samples int // per packet
	rate    int
	noLevel bool
	encoder encoder
	g722    *G722Coder
	seq     uint16
	sent    int // samples
}

// firstTimestamp makes timestamps wrap early in each test.
const firstTimestamp = math.MaxUint32 - 5000

func newSender(t testing.TB, c Codec, s signal) *sender {
	t.Helper()
	if c != Opus {
		return &sender{codec: c, signal: s, samples: c.SampleRate() / 50, rate: c.SampleRate(), g722: NewG722Coder(), seq: 65500}
	}
	e, err := newOpusEncoder(clockRate, 32000, mixComplexity)
	if err != nil {
		t.Fatal(err)
	}
	return &sender{codec: c, signal: s, samples: 960, rate: clockRate, encoder: e, seq: 65500}
}

func (s *sender) next() Packet {
	pcm, ints := make([]float32, s.samples), make([]int16, s.samples)
	for i := range pcm {
		pcm[i] = float32(s.signal(float64(s.sent+i) / float64(s.rate)))
		ints[i] = int16(pcm[i] * math.MaxInt16)
	}
	p := Packet{Codec: s.codec, Seq: s.seq, Timestamp: firstTimestamp + uint32(s.sent), Level: levelOf(pcm), HasLevel: !s.noLevel}
	switch s.codec {
	case Opus:
		p.Payload = make([]byte, maxPayload)
		n, _ := s.encoder.encode(pcm, p.Payload) // an empty packet fails the test
		p.Payload = p.Payload[:n]
	case G722:
		p.Payload, p.Timestamp = s.g722.Encode(nil, ints), firstTimestamp+uint32(s.sent/2)
	default:
		p.Payload = appendG711(nil, s.codec, ints)
	}
	s.seq, s.sent = s.seq+1, s.sent+s.samples
	return p
}

// withMixer runs a test in virtual time. The test's clock is 1 ms behind the mixer's ticks, so their order is fixed.
func withMixer(t *testing.T, cfg Config, test func(*testing.T, *Mixer)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		m, err := New(cfg)
		if err != nil {
			t.Fatal(err)
		}
		defer m.Close()
		time.Sleep(time.Millisecond) // virtual time
		test(t, m)
	})
}

// play calls step every 20 ms.
func play(m *Mixer, frames int, step func(i int)) {
	for i := range frames {
		step(i)
		m.Stats()                 // its lock orders the test's earlier reads before the mixer's next writes
		time.Sleep(FrameDuration) // virtual time
	}
	synctest.Wait()
}

// addTone adds an input and returns it with a function that writes its next packet.
func addTone(t *testing.T, m *Mixer, c Codec, hz, amplitude float64) (*Input, func()) {
	t.Helper()
	in, s := m.AddInput(), newSender(t, c, tone(hz, amplitude))
	return in, func() { in.Write(s.next()) }
}

// sink decodes what a listener receives.
type sink struct {
	*Listener
	rate   int
	frames []Frame // without their slices
	pcm    []float32
}

func listen(t *testing.T, m *Mixer, c Codec, all bool) *sink {
	t.Helper()
	s := &sink{rate: m.cfg.Rate}
	var d decoder = newWaveDecoder(c, s.rate)
	var err error
	if c == Opus {
		if d, err = newOpusDecoder(s.rate); err != nil {
			t.Fatal(err)
		}
	}
	pcm := make([]float32, m.size)
	s.Listener, err = m.AddListener(ListenerConfig{Codec: c, All: all, Write: func(f Frame) {
		if c == PCM {
			for i, v := range f.PCM {
				pcm[i] = float32(v) / math.MaxInt16
			}
		} else if err := d.decode(f.Payload, pcm); err != nil || c.duration(f.Payload) != frameTicks {
			t.Errorf("frame %d has %d ticks, error %v", f.Index, c.duration(f.Payload), err)
		}
		f.Payload, f.PCM = nil, nil
		s.frames, s.pcm = append(s.frames, f), append(s.pcm, pcm...)
	}})
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// amplitude measures a frequency in the last 200 ms.
func (s *sink) amplitude(hz float64) float64 {
	pcm := s.pcm[len(s.pcm)-s.rate/5:]
	var re, im float64
	for i, v := range pcm {
		sin, cos := math.Sincos(2 * math.Pi * hz * float64(i) / float64(s.rate))
		re, im = re+float64(v)*cos, im+float64(v)*sin
	}
	return 2 * math.Hypot(re, im) / float64(len(pcm))
}

// expect checks which of the frequencies are in the last 200 ms.
func (s *sink) expect(t *testing.T, all []float64, want ...float64) {
	t.Helper()
	for _, hz := range all {
		if a := s.amplitude(hz); slices.Contains(want, hz) && a < 0.02 || !slices.Contains(want, hz) && a > 0.005 {
			t.Errorf("%v Hz has the amplitude %.3f; want only %v", hz, a, want)
		}
	}
}

// onsets returns the times at which audio starts after at least 100 ms of silence.
func (s *sink) onsets() (times []time.Time) {
	last := -s.rate
	for i, v := range s.pcm {
		if v > 0.05 || v < -0.05 {
			if i-last > s.rate/10 {
				times = append(times, s.frames[0].Time.Add(time.Duration(i)*time.Second/time.Duration(s.rate)))
			}
			last = i
		}
	}
	return times
}
