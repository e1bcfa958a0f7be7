package media

import (
	"runtime/debug"
	"testing"
	"time"
)

func TestTune(t *testing.T) {
	const before = 123
	was := debug.SetGCPercent(before)
	t.Cleanup(func() { debug.SetGCPercent(was) })
	for _, tt := range []struct {
		variable      string
		percent, want int
	}{
		{"", 0, gcPercent}, {"", 70, 70}, {"100", 0, before}, {"100", 70, 70},
	} {
		debug.SetGCPercent(before)
		t.Setenv("GOGC", tt.variable)
		Tune(tt.percent)
		if got := debug.SetGCPercent(before); got != tt.want {
			t.Errorf("GOGC %q, %d: %d, want %d", tt.variable, tt.percent, got, tt.want)
		}
		if isPaced := tuning.pacer != nil; isPaced != (tt.want == gcPercent) {
			t.Errorf("GOGC %q, %d: paced: %v", tt.variable, tt.percent, isPaced)
		}
	}
}

func TestGCPacer(t *testing.T) {
	type cycle struct {
		seconds, liveMiB, allocatedMiB int64
		want                           int
	}
	for name, cycles := range map[string][]cycle{
		"garbage, then idle":  {{1, 32, 16, 50}, {1, 32, 16, 200}, {4, 33, 64, 175}, {120, 32, 9, 50}},
		"garbage, then joins": {{1, 32, 16, 50}, {1, 32, 16, 200}, {1, 44, 64, 50}, {1, 48, 22, 50}},
		"joins":               {{1, 35, 16, 50}, {1, 35, 17, 50}, {1, 40, 17, 50}},
		"leaves":              {{1, 28, 16, 50}, {1, 24, 14, 50}, {1, 20, 12, 50}},
		"a tiny heap":         {{1, 4, 16, 50}, {1, 4, 4, 50}, {1, 4, 4, maxGCPercent}},
		"a large heap":        {{1, 500, 900, 50}, {1, 500, 250, 50}, {1, 500, 250, 50}},
	} {
		p := gcPacer{last: heapSample{live: 32 << 20}}
		for i, c := range cycles {
			now := heapSample{p.last.at.Add(time.Duration(c.seconds) * time.Second), c.liveMiB << 20, p.last.allocated + c.allocatedMiB<<20}
			if got := p.choosePercent(now); got != c.want {
				t.Errorf("%s, collection %d: GOGC %d, want %d", name, i, got, c.want)
			}
		}
	}
}
