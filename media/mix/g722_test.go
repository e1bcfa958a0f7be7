package mix

import "testing"

func TestG722IsMixedAtEveryRate(t *testing.T) {
	all := []float64{400, 1000, 1600, 2500}
	for _, out := range []Codec{PCMA, G722, Opus} {
		withMixer(t, Config{Rate: out.SampleRate()}, func(t *testing.T, m *Mixer) {
			in := m.AddInput()
			src := newSender(t, CodecOf(9), func(at float64) float64 { return tone(400, 0.1)(at) + tone(5500, 0.1)(at) })
			_, narrow := addTone(t, m, PCMU, 1000, 0.1)
			_, full := addTone(t, m, Opus, 1600, 0.1)
			s := listen(t, m, out, true)
			play(m, 40, func(i int) {
				if p := src.next(); i != 8 {
					in.Write(p)
				}
				narrow()
				full()
			})
			s.expect(t, all, 400, 1000, 1600) // 2500 Hz is the alias of 5500 Hz
			if a := s.amplitude(5500); out != PCMA && a < 0.05 {
				t.Errorf("codec %d: the higher band has the amplitude %.3f", out, a)
			}
		})
	}
}
