package forward

import (
	"errors"
	"testing"
)

func TestBacklogReachesOnlyRecordings(t *testing.T) {
	const sent = 1500 // packets after the stall
	for name, tt := range map[string]struct {
		stall, spacing int64 // spacing separates the packets until they are on time again
		least, most    int   // packets that the listener does not get
	}{
		"burst":                  {10_000 * ms, 0, 480, 500},
		"slow burst":             {10_000 * ms, 5 * ms, 630, 670},
		"short stall":            {900 * ms, 0, 0, 0},
		"timestamps stood still": {10_000 * ms, 20 * ms, 0, 0},
		"queue shrinks slowly":   {1500 * ms, 16 * ms, 0, 0},
	} {
		t.Run(name, func(t *testing.T) {
			r := newLateRig(t)
			r.push(0, 1, 20*ms)
			for i := range int64(sent) {
				r.push(uint16(i+1), uint16(i+2), 40*ms+max(tt.stall+i*tt.spacing, i*20*ms))
			}
			if n := 1 + sent - len(r.heard.packets); n < tt.least || n > tt.most {
				t.Errorf("%d packets were withheld from the listener, want %d to %d", n, tt.least, tt.most)
			}
			if n := len(r.relayed.packets); n != 1+sent {
				t.Errorf("the relay got %d packets", n)
			}
			var first, last Header
			if err := errors.Join(first.Parse(r.heard.packets[0]), last.Parse(r.heard.packets[len(r.heard.packets)-1])); err != nil {
				t.Fatal(err)
			}
			if int(last.Seq-first.Seq) != len(r.heard.packets)-1 || last.TS-first.TS != sent*960 {
				t.Error("the listener's sequence numbers have a gap, or its timestamps have none")
			}
		})
	}
}

func TestListenerKeepsBacklogOnRequest(t *testing.T) {
	r := newLateRig(t)
	r.listener.KeepBacklog(true)
	r.push(0, 1, 20*ms)
	r.push(1, 500, 10_000*ms)
	if n := len(r.heard.packets); n != 500 {
		t.Errorf("the listener got %d of 500 packets", n)
	}
}
