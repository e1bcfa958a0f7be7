package mix

import (
	"testing"
	"time"

	"github.com/thesyncim/gopus"
)

func TestLevelSampler(t *testing.T) {
	// An encoder's usual settings, under which a quiet signal has packets as large as a loud one.
	enc, err := gopus.NewEncoder(gopus.EncoderConfig{SampleRate: clockRate, Channels: 2, Application: gopus.ApplicationAudio})
	if err != nil || enc.SetBitrate(128000) != nil {
		t.Fatal(err)
	}
	var s LevelSampler
	var now time.Duration
	var payload []byte
	pcm := make([]float32, 2*frameTicks)
	for _, step := range []struct {
		amplitude float64
		want      int
	}{{0.2, 17}, {0.001, 63}, {0.05, 29}} {
		var level uint8
		for range 20 {
			for i := range pcm {
				pcm[i] = float32(tone(400, step.amplitude)(float64(i/2) / clockRate))
			}
			if payload, err = enc.EncodeFloat32(pcm); err != nil {
				t.Fatal(err)
			}
			level, now = s.Level(payload, now), now+FrameDuration
		}
		if d := int(level) - step.want; d < -5 || d > 5 {
			t.Errorf("the level is -%d dBov; want -%d", level, step.want)
		}
	}
	if n := testing.AllocsPerRun(20, func() { now += time.Second; s.Level(payload, now) }); n != 0 {
		t.Errorf("%v allocations for each packet", n)
	}
	if s.Level(nil, now) == silentLevel || s.Level([]byte{3, 0, 0}, now+time.Second) != silentLevel {
		t.Error("a packet was decoded too early, or an invalid one is not silent")
	}
}
