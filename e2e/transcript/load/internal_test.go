package load

import (
	"errors"
	"math"
	"strings"
	"testing"
	"time"

	"dragoman/e2e/transcript/replay"
)

func TestPercentiles(t *testing.T) {
	var h histogram
	for i := range 100_000 {
		h.add(time.Duration(i+1) * time.Millisecond)
	}
	for _, p := range []int{1, 50, 90, 99, 100} {
		if got := time.Duration(h.percentile(p)).Seconds(); math.Abs(got/float64(p)-1) > 0.005 {
			t.Errorf("percentile %d is %v", p, got)
		}
	}
	if len(h.buckets) > 1000 {
		t.Errorf("%d buckets", len(h.buckets))
	}
}

func TestGroupsAreBounded(t *testing.T) {
	sum := newTally(100)
	for i := range 100 {
		sum.start()
		sum.add(&replay.Report{Err: errors.New(strings.Repeat("x", i+1))}, false)
	}
	if r := sum.report(Generator{Cores: 1}); len(r.Failures) != maxGroups+1 || r.Failures[0].Count != 100-maxGroups {
		t.Error(r)
	}
}

func TestGeneratorLimits(t *testing.T) {
	slow := Percentiles{P99: Duration(2 * maxLag)}
	for want, g := range map[string]Generator{
		"":                 {Cores: 2, PeakCores: 1.5, Lag: Percentiles{P99: Duration(time.Millisecond), Max: Duration(2 * maxLag)}},
		"all of its 2":     {Cores: 2, PeakCores: 1.9, Lag: slow},
		"for a CPU":        {Cores: 2, PeakCores: 0.5, Lag: slow},
		"file descriptors": {Cores: 2, isOutOfFiles: true},
	} {
		if got := strings.Join(g.findLimits(), "\n"); !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("%+v: got %q, want %q", g, got, want)
		}
	}
}
