package mix

import (
	"bytes"
	"slices"
	"testing"

	"github.com/thesyncim/gopus/container/ogg"
)

func oggTone(t testing.TB, hz float64, frames int) []byte {
	t.Helper()
	var file bytes.Buffer
	w, err := ogg.NewWriter(&file, clockRate, 1)
	if err != nil {
		t.Fatal(err)
	}
	src := newSender(t, Opus, tone(hz, 0.2))
	for range frames {
		if err := w.WritePacket(src.next().Payload, frameTicks); err != nil {
			t.Fatal(err)
		}
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return file.Bytes()
}

func TestPrompts(t *testing.T) {
	withMixer(t, Config{Rate: 8000}, func(t *testing.T, m *Mixer) {
		var player Player
		var ended []float64
		tones := []float64{440, 700, 900}
		for _, hz := range []float64{700, 900, 700} {
			p, err := ParsePrompt(oggTone(t, hz, 20))
			if err != nil || !player.Play(p, func() { ended = append(ended, hz) }) {
				t.Fatal(err)
			}
		}
		own, other := listen(t, m, Opus, true), listen(t, m, Opus, true)
		m.mu.Lock()
		own.cfg.Prompts = &player
		m.mu.Unlock()
		_, voice := addTone(t, m, PCMU, 440, 0.2)
		play(m, 19, func(int) { voice() })
		own.expect(t, tones, 440, 700)
		other.expect(t, tones, 440)
		play(m, 20, func(int) { voice() })
		own.expect(t, tones, 440, 900)
		play(m, 2, func(int) { voice() })
		player.Stop()
		play(m, 25, func(int) { voice() })
		own.expect(t, tones, 440)
		if !slices.Equal(ended, []float64{700, 900}) {
			t.Errorf("ended prompts: %v", ended)
		}
		for i := range MaxPrompts + 1 {
			if got := player.Play(Prompt{}, func() {}); got != (i < MaxPrompts) {
				t.Errorf("Play %d returned %v", i, got)
			}
		}
	})
}

func FuzzParsePrompt(f *testing.F) {
	f.Add(oggTone(f, 440, 2))
	f.Add(oggTone(f, 440, 0))
	f.Add([]byte("RIFF"))
	f.Fuzz(func(t *testing.T, file []byte) {
		if p, err := ParsePrompt(file); (err == nil) != (len(p.packets) > 0) {
			t.Errorf("%d packets, error %v", len(p.packets), err)
		}
	})
}
