package mediatest

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestDownloadFillsTheLine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var p Proxy
		p.Set(Loss{Uplink: 3_000_000, Delay: 20 * time.Millisecond})
		start := time.Now()
		p.Download(t.Context(), 7_500_000)
		if took := time.Since(start); took < 19*time.Second || took > 21*time.Second {
			t.Errorf("20 s of the line took %s", took)
		}
	})
}

func TestLossInBursts(t *testing.T) {
	const packets = 1_000_000
	w, l := &path{part: func(l *Loss) float64 { return l.Up }}, &Loss{Up: 0.03, Burst: 4}
	lost, bursts := 0, 0
	for range packets {
		wasLost := w.lost
		if w.loses(l) {
			lost++
		}
		if w.lost && !wasLost {
			bursts++
		}
	}
	if part, length := float64(lost)/packets, float64(lost)/float64(bursts); part < 0.025 || part > 0.035 || length < 3.5 || length > 4.5 {
		t.Errorf("%.3f of the packets were lost, %.1f in a row", part, length)
	}
}
