package level

import (
	"testing"
	"time"
)

func TestRoomNoiseBehindASpeaker(t *testing.T) {
	for name, x := range map[string]struct {
		voices         int
		speaker, other uint8
		want           bool
	}{
		"noise in a crowd":      {9, 26, 65, false},
		"noise in a small room": {8, 26, 65, true},
		"a soft interjection":   {9, 20, 52, true},
		"the only, faint voice": {9, 80, 65, true},
	} {
		s := NewSelector(8)
		s.SetVoices(x.voices)
		speaker, other := s.NewVoice(), s.NewVoice()
		for now := time.Second; now < 2*time.Second; now += 20 * time.Millisecond {
			if !speaker.Packet(now, x.speaker) || other.Packet(now, x.other) != x.want {
				t.Fatalf("%s: selected is not %v at %v", name, x.want, now)
			}
		}
		if !other.Packet(2*time.Second, 40) || !other.Packet(2200*time.Millisecond, x.other) {
			t.Errorf("%s: a word, or the pause after it, was withheld", name)
		}
	}
}
