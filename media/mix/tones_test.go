package mix

import (
	"math/rand/v2"
	"strings"
	"testing"
	"time"
)

// keypad describes DTMF tones.
type keypad struct {
	on, off     float64 // seconds
	row, column float64 // amplitudes
	detuning    float64
}

func (k keypad) signal(keys string) signal {
	noise := rand.New(rand.NewPCG(1, 1))
	return func(at float64) float64 {
		s, n := k.row/12*noise.NormFloat64(), int(at/(k.on+k.off))
		if n >= len(keys) || at-float64(n)*(k.on+k.off) < k.off {
			return s
		}
		i := strings.IndexByte(toneKeys, keys[n])
		return s + tone(toneHz[i/4]*(1+k.detuning), k.row)(at) + tone(toneHz[4+i%4]*(1+k.detuning), k.column)(at)
	}
}

// detectKeys sends a signal through a transcoder, with random loss.
func detectKeys(t *testing.T, codec Codec, s signal, seconds, loss float64) string {
	c, src, random := newCall(), newSender(t, codec, s), rand.New(rand.NewPCG(2, 2))
	c.Muted = true
	for range int(seconds*50) + 5 {
		if p := src.next(); random.Float64() >= loss {
			c.push(p, 1)
		} else {
			c.now = c.now.Add(20 * time.Millisecond)
		}
	}
	return c.keys
}

const testKeys = "112233AA445566BB778899CC**00##DD"

func TestTones(t *testing.T) {
	for name, c := range map[string]struct {
		keypad
		want string
	}{
		"shortest":      {keypad{0.04, 0.0413, 0.2, 0.2, 0}, testKeys},
		"long":          {keypad{0.5, 0.0513, 0.2, 0.2, 0}, testKeys},
		"quiet":         {keypad{0.06, 0.0613, 0.02, 0.02, 0}, testKeys},
		"weak column":   {keypad{0.06, 0.0613, 0.2, 0.08, 0}, testKeys},
		"weak row":      {keypad{0.06, 0.0613, 0.125, 0.2, 0}, testKeys},
		"1.5 % high":    {keypad{0.06, 0.0613, 0.2, 0.2, 0.015}, testKeys},
		"1.5 % low":     {keypad{0.06, 0.0613, 0.2, 0.2, -0.015}, testKeys},
		"3.5 % high":    {keypad{0.06, 0.0613, 0.2, 0.2, 0.035}, ""},
		"too short":     {keypad{0.02, 0.0613, 0.2, 0.2, 0}, ""},
		"one frequency": {keypad{0.06, 0.0613, 0.2, 0, 0}, ""},
	} {
		if got := detectKeys(t, PCMU, c.signal(testKeys), (c.on+c.off)*float64(len(testKeys)), 0); got != c.want {
			t.Errorf("%s: keys %q, want %q", name, got, c.want)
		}
	}
}

func expectKeys(t *testing.T, codec Codec, rounds int, loss float64) {
	t.Helper()
	k, want := keypad{0.1, 0.1013, 0.15, 0.19, 0}, strings.Repeat(testKeys, rounds)
	if got := detectKeys(t, codec, k.signal(want), (k.on+k.off)*float64(len(want)), loss); got != want {
		t.Errorf("codec %d: %d keys for %d: %s", codec, len(got), len(want), strings.ReplaceAll(got, testKeys, "."))
	}
}

func TestTonesInEveryCodec(t *testing.T) {
	expectKeys(t, PCMA, 4, 0.05)
	expectKeys(t, G722, 1, 0.05)
	expectKeys(t, Opus, 1, 0)
}

func TestFrameReportsTone(t *testing.T) {
	for _, out := range []Codec{PCMA, G722, Opus} {
		withMixer(t, Config{Rate: out.SampleRate()}, func(t *testing.T, m *Mixer) {
			in, src, s := m.AddInput(), newSender(t, PCMU, keypad{1, 0, 0.2, 0.2, 0}.signal("3")), listen(t, m, out, true)
			play(m, 10, func(int) { in.Write(src.next()) })
			if first, last := s.frames[0].Tone, s.frames[9].Tone; first != 0 || last != '3' {
				t.Errorf("codec %d: tones %q and %q", out, first, last)
			}
		})
	}
}
