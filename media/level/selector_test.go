package level

import (
	"testing"
	"time"
)

// round gives each voice one packet, and returns an x for each selected voice and a dash for the others.
func round(voices []*Voice, now time.Duration, levels ...uint8) (got string) {
	for i, level := range levels {
		if voices[i].Packet(start+now, level) {
			got += "x"
		} else {
			got += "-"
		}
	}
	return got
}

func TestSelector(t *testing.T) {
	two := NewSelector(2)
	voices := []*Voice{two.NewVoice(), two.NewVoice(), two.NewVoice()}
	now := time.Duration(0)
	for _, step := range []struct {
		what   string
		lasts  time.Duration
		levels []uint8
		want   string // after the last packet
	}{
		{"no more voices than slots", s, []uint8{Silence, 90}, "xx"},
		{"similar noise displaces no voice", 5 * s, []uint8{60, 61, 59}, "xx-"},
		{"the first packet of a speaker", 20 * ms, []uint8{60, 61, 25}, "xxx"},
		{"the quietest voice has lost its slot", 20 * ms, []uint8{60, 61, 25}, "x-x"},
		{"a pause between words", 800 * ms, []uint8{60, 61, 90}, "x-x"},
		{"a long pause", 2 * s, []uint8{60, 61, 90}, "xx-"},
		{"speech again", s, []uint8{30, 70, 10}, "x-x"},
		{"a voice stops sending", 1100 * ms, []uint8{30, Silence}, "xx"},
	} {
		got := ""
		for end := now + step.lasts; now < end; now += 20 * ms {
			got = round(voices, now, step.levels...)
		}
		if got != step.want {
			t.Errorf("%s: got %s, want %s", step.what, got, step.want)
		}
	}
	voices[0].Release()
	if !voices[2].Packet(start+now, Silence) {
		t.Error("a released slot is not free")
	}
}

// With DTX, a silent voice sends a packet every 400 ms.
func TestSimilarNoiseDisplacesNoVoiceWithDTX(t *testing.T) {
	one := NewSelector(1)
	holder, rival := one.NewVoice(), one.NewVoice()
	for n := range 500 {
		now := start + time.Duration(n)*20*ms
		if n%20 == 0 {
			holder.Packet(now, uint8(60+n/20%2))
		}
		if rival.Packet(now, 60) {
			t.Fatalf("the voice is displaced after %s", now-start)
		}
	}
}
