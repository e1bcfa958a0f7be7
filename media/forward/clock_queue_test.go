package forward

import (
	"testing"
	"time"
)

func TestClockCountsQueuedReports(t *testing.T) {
	for name, tt := range map[string]struct {
		delay func(report time.Duration) time.Duration
		want  uint64
	}{
		"clock drift":         {func(i time.Duration) time.Duration { return i * 200 * time.Microsecond }, 0},
		"single late reports": {func(i time.Duration) time.Duration { return i % 2 * 80 * time.Millisecond }, 0},
		"recurring queue":     {func(i time.Duration) time.Duration { return max(i%20-16, 0) * 15 * time.Millisecond }, 30},
	} {
		var c Clock
		for i := range time.Duration(600) {
			c.observe(uint64(4e9+i)<<32, int64(i*time.Second+tt.delay(i)))
		}
		if got := c.QueuedReports(); got != tt.want {
			t.Errorf("%s: %d queued reports, want %d", name, got, tt.want)
		}
	}
}
