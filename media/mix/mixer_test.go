package mix

import (
	"fmt"
	"math"
	"testing"
)

func TestCodecsAndRates(t *testing.T) {
	for _, c := range []struct {
		rate int
		out  Codec
	}{{48000, Opus}, {48000, PCM}, {8000, Opus}, {8000, PCMU}, {8000, PCMA}} {
		t.Run(fmt.Sprint(c), func(t *testing.T) {
			withMixer(t, Config{Rate: c.rate}, func(t *testing.T, m *Mixer) {
				s := listen(t, m, c.out, true)
				_, a := addTone(t, m, Opus, 440, 0.2)
				_, b := addTone(t, m, PCMU, 700, 0.2)
				_, d := addTone(t, m, PCMA, 1100, 0.2)
				play(m, 30, func(int) { a(); b(); d() })
				for _, hz := range []float64{440, 700, 1100} {
					if a := s.amplitude(hz); math.Abs(a-0.2) > 0.04 {
						t.Errorf("%v Hz has the amplitude %.3f; want 0.2", hz, a)
					}
				}
				if image := s.amplitude(8000 - 1100); c.rate == 48000 && image > 0.002 {
					t.Errorf("upsampling leaves an image of %.4f", image)
				}
				if st := m.Stats(); st.Concealed+st.Late+st.Invalid+st.Adjusted+st.Failures != 0 || len(s.frames) != 30 {
					t.Errorf("%d frames, %+v", len(s.frames), st)
				}
			})
		})
	}
}

func TestListenersHearOnlyTheirInputs(t *testing.T) {
	withMixer(t, Config{Rate: 8000}, func(t *testing.T, m *Mixer) {
		tones := []float64{440, 700}
		inA, a := addTone(t, m, PCMU, 440, 0.2)
		_, b := addTone(t, m, PCMU, 700, 0.2)
		all, minus, only, none := listen(t, m, Opus, true), listen(t, m, Opus, true), listen(t, m, Opus, false), listen(t, m, Opus, false)
		minus.SetAudible(inA, false)
		only.SetAudible(inA, true)
		play(m, 25, func(int) { a(); b() })
		all.expect(t, tones, 440, 700)
		minus.expect(t, tones, 700)
		only.expect(t, tones, 440)
		none.expect(t, tones)

		only.SetAudible(inA, false)
		minus.SetAudible(inA, true)
		all.Close()
		play(m, 15, func(int) { a(); b() })
		only.expect(t, tones)
		minus.expect(t, tones, 440, 700)
		if len(all.frames) != 25 {
			t.Errorf("a listener that was closed after 25 frames got %d", len(all.frames))
		}
	})
}
