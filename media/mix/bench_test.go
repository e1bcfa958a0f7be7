package mix

import (
	"fmt"
	"math"
	"testing"
	"time"
)

// speech resembles a voice: harmonics of a varying pitch, in syllables.
func speech(at float64) (s float64) {
	phase := 2 * math.Pi * (140*at + 3*math.Sin(5*at))
	for h := 1.0; h < 20; h++ {
		s += math.Sin(h*phase) / h
	}
	return s * 0.05 * (1.2 + math.Sin(25*at))
}

// meeting returns a function that mixes one frame of a meeting in which all participants speak. The first listeners
// are participants, who do not hear themselves.
func meeting(t testing.TB, cfg Config, participants, listeners int, out Codec) func() {
	t.Helper()
	m, err := newMixer(cfg)
	if err != nil {
		t.Fatal(err)
	}
	src, packets := newSender(t, Opus, speech), make([]Packet, 50)
	for i := range packets {
		packets[i] = src.next()
	}
	for range participants {
		m.AddInput()
	}
	for i := range listeners {
		l, err := m.AddListener(ListenerConfig{Codec: out, All: true, Write: func(Frame) {}})
		if err != nil {
			t.Fatal(err)
		}
		l.SetAudible(m.inputs[i], false)
	}
	frame := 0
	next := func() {
		p := packets[frame%len(packets)]
		h := header{arrived: int64(frame) * frameTicks, timestamp: uint32(frame * frameTicks), seq: uint16(frame), level: p.Level, hasLevel: true}
		for _, in := range m.inputs {
			in.ring.push(h, p.Payload)
		}
		frame++
		m.mixUntil(time.Duration(frame) * FrameDuration)
	}
	for range 100 {
		next()
	}
	return next
}

// BenchmarkMix reports the share of a core that a mixer uses while everyone speaks.
func BenchmarkMix(b *testing.B) {
	for _, c := range []struct {
		name                    string
		cfg                     Config
		participants, listeners int
		out                     Codec
	}{
		{"one listener", Config{}, 10, 1, Opus},
		{"opus", Config{}, 100, 100, Opus},
		{"pcma", Config{Rate: 8000}, 100, 100, PCMA},
	} {
		b.Run(fmt.Sprintf("%s/participants=%d", c.name, c.participants), func(b *testing.B) {
			next := meeting(b, c.cfg, c.participants, c.listeners, c.out)
			b.ReportAllocs()
			for b.Loop() {
				next()
			}
			b.ReportMetric(float64(b.Elapsed())/float64(b.N)/float64(FrameDuration), "cores")
		})
	}
}

// BenchmarkWrite measures the work that is done in the forwarding loop.
func BenchmarkWrite(b *testing.B) {
	m, err := newMixer(Config{})
	if err != nil {
		b.Fatal(err)
	}
	in, p, buf := m.AddInput(), Packet{Payload: make([]byte, 80)}, make([]byte, 80)
	b.ReportAllocs()
	for b.Loop() {
		in.Write(p)
		in.ring.pop(buf[:0])
	}
}
