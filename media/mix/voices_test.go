package mix

import (
	"math"
	"testing"
)

func TestLoudestFour(t *testing.T) {
	for _, noLevel := range []bool{false, true} {
		withMixer(t, Config{Rate: 8000}, func(t *testing.T, m *Mixer) {
			s, tones := listen(t, m, PCM, true), []float64{300, 500, 700, 900, 1100, 1300}
			amplitudes := []float64{0.03, 0.05, 0.1, 0.1, 0.1, 0.03}
			var inputs []*Input
			var senders []*sender
			for i, hz := range tones {
				src := newSender(t, PCMU, func(at float64) float64 { return tone(hz, amplitudes[i])(at) })
				src.noLevel = noLevel
				inputs, senders = append(inputs, m.AddInput()), append(senders, src)
			}
			step := func(int) {
				for i, in := range inputs {
					in.Write(senders[i].next())
				}
			}
			play(m, 20, step)
			s.expect(t, tones, 500, 700, 900, 1100)
			if n := m.Stats().Decoded; !noLevel && n > 4*20 {
				t.Errorf("%d packets were decoded in 20 frames", n)
			}
			amplitudes[0] = 0.3
			play(m, 20, step)
			s.expect(t, tones, 500, 700, 900, 1100) // the hold time
			play(m, 30, step)
			s.expect(t, tones, 300, 700, 900, 1100)

			s.SetAudible(inputs[0], false) // an input without listeners gives up its place
			play(m, 15, step)
			s.expect(t, tones, 500, 700, 900, 1100)
		})
	}
}

func TestSpeechDisplacesNoiseImmediately(t *testing.T) {
	withMixer(t, Config{Rate: 8000, Voices: 1}, func(t *testing.T, m *Mixer) {
		s := listen(t, m, PCM, true)
		_, noise := addTone(t, m, PCMU, 300, 0.001)
		_, speech := addTone(t, m, PCMU, 500, 0.2)
		play(m, 10, func(int) { noise() })
		play(m, 14, func(int) { noise(); speech() })
		if a := s.amplitude(500); a < 0.19 {
			t.Errorf("the start of speech is missing: amplitude %.2f", a)
		}
	})
}

func TestListenersShareEncoders(t *testing.T) {
	withMixer(t, Config{Rate: 8000}, func(t *testing.T, m *Mixer) {
		in, write := addTone(t, m, PCMU, 440, 0.2)
		_, other := addTone(t, m, PCMU, 700, 0.2)
		var sinks []*sink
		for range 5 {
			sinks = append(sinks, listen(t, m, Opus, true))
		}
		play(m, 10, func(int) { write(); other() })
		before, shared := m.Stats().Encoded, sinks[0].encoder
		sinks[0].SetAudible(in, false)
		play(m, 10, func(int) { write(); other() })
		if n := m.Stats().Encoded - before; n != 20 || sinks[4].encoder != shared {
			t.Errorf("%d frames were encoded for two groups in 10 ticks; the majority kept its encoder: %v", n, sinks[4].encoder == shared)
		}
		play(m, 60, func(int) {})
		before = m.Stats().Encoded
		play(m, 10, func(int) {})
		if n := m.Stats().Encoded - before; n != 0 {
			t.Errorf("%d frames of silence were encoded", n)
		}
		play(m, 20, func(int) { other() }) // with an encoder and a timeline that are reused
		play(m, 20, func(int) { other() })
		sinks[4].expect(t, []float64{440, 700}, 700)
	})
}

func TestLimiter(t *testing.T) {
	previous := limit(-40)
	for s := float32(-39); s < 40; s += 0.01 {
		got := limit(s)
		if got < previous || got <= -1 || got >= 1 || got-previous > 0.011 || s > -0.7 && s < 0.7 && got != s {
			t.Fatalf("limit(%v) = %v after %v", s, got, previous)
		}
		previous = got
	}
	if limit(float32(math.NaN())) != 0 || limit(float32(math.Inf(-1))) != -1 {
		t.Error("the limiter passes NaN or infinity")
	}
}
