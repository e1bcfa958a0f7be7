package playback

import (
	"slices"
	"testing"
	"time"
)

func TestFrames(t *testing.T) {
	frames := Frames{{"", 6000, 5000}, {"", 11_000, 10_000}, {"", 16_000, 10_000}, {"", 23_000, 20_000}, {"", 29_000, 25_000}}
	from, to := time.Unix(10, 0), time.Unix(25, 0)
	for want, frames := range map[float64]Frames{7: frames, 12: frames.NewSlides(), 14: frames[:2], 15: nil} {
		if got := frames.LongestGap(from, to); got.Seconds() != want {
			t.Errorf("the longest gap of %v is %s, want %v s", frames, got, want)
		}
	}
	if arrived, latency := frames.CountSlides(from, to); arrived != 2 || latency != 3*time.Second {
		t.Errorf("%d slides arrived within %s, want 2 within 3 s", arrived, latency)
	}
}

func TestLagsBehind(t *testing.T) {
	reference := Frames{{"", 110, 100}, {"", 210, 200}, {"", 310, 300}}
	got := Frames{{"", 500, 200}}.LagsBehind(reference, time.UnixMilli(0), time.UnixMilli(1000))
	if want := []time.Duration{290 * time.Millisecond, 390 * time.Millisecond, 690 * time.Millisecond}; !slices.Equal(got, want) {
		t.Errorf("lags of a late, a skipped and a missing slide: %v, want %v", got, want)
	}
}
