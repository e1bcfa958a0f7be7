package port

import (
	"testing"
	"time"
)

func TestOnlyFrequentSmallPacketsPaceReads(t *testing.T) {
	for _, tt := range []struct {
		gap   time.Duration
		size  int
		paced bool
	}{{time.Millisecond, 100, false}, {200 * time.Microsecond, 100, true}, {200 * time.Microsecond, 1200, false}} {
		var p readPace
		in, now := &inbox{n: 1, size: [inboxSize]int{tt.size}}, int64(0)
		for ; now < 3*paceWindow; now += int64(tt.gap) {
			p.pause(in, now, now)
		}
		if got := p.pause(in, now, now); (got > 0) != tt.paced || got >= time.Millisecond {
			t.Errorf("%+v: a pause of %v", tt, got)
		}
		if p.pause(&inbox{n: inboxSize}, now, now)+p.pause(in, now, now+readGap)+p.pause(in, 2*now, 2*now) != 0 {
			t.Error("the loop pauses after a full read, after long work or after silence")
		}
	}
}
