package estimate

import (
	"testing"
	"time"
)

func TestShortQueueIsDistinguishedFromRandomLoss(t *testing.T) {
	for name, c := range map[string]struct {
		line                                *Bandwidth
		packets, delayed, lost, lostDelayed int
		samples                             int // until the loss counts as congestion; 0: never
	}{
		"one connection":             {New(), 150, 30, 10, 10, 3},
		"several connections":        {New(), 150, 30, 10, 6, 3},
		"a link":                     {NewLink(), 150, 30, 10, 6, 2},
		"a link with many packets":   {NewLink(), 100_000, 20_000, 7000, 4000, 2},
		"random loss":                {NewLink(), 150, 0, 10, 0, 0},
		"random loss and jitter":     {NewLink(), 150, 75, 10, 7, 0},
		"random loss, mostly":        {NewLink(), 100_000, 20_000, 7000, 2000, 0},
		"random loss in a new route": {NewLink(), 150, 150, 10, 10, 0},
	} {
		l, got := &c.line.losses, 0
		for n := 1; n <= 5 && got == 0; n++ {
			l.counted, l.delayed, l.lost, l.lostDelayed = c.packets, c.delayed, c.lost, c.lostDelayed
			l.bytes, l.left = 1000*c.packets, span{last: time.Second}
			if sent, _ := l.evaluate(0, true); sent > 0 {
				got = n
			}
		}
		if got != c.samples {
			t.Errorf("%s: congestion after %d samples, want %d", name, got, c.samples)
		}
	}
}
