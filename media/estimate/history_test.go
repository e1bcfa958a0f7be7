package estimate

import (
	"testing"
	"time"
)

func TestHistoryGrowsWithUnreportedPackets(t *testing.T) {
	var h History
	for _, burst := range []int{smallHistorySize, smallHistorySize, historySize, historySize} {
		var numbers []uint16
		for size := range burst {
			numbers = append(numbers, h.Next(s, size))
		}
		for want, seq := range numbers {
			if p, ok := h.take(seq, s); !ok || p.size != want {
				t.Fatalf("packet %d of %d: size %d, found %t", want, burst, p.size, ok)
			}
		}
		if grown := h.large.Load() != nil; grown != (burst > smallHistorySize) {
			t.Errorf("after %d unreported packets: grown = %t", burst, grown)
		}
	}
}

// Without RTX, a client reports one arrival for a packet and its retransmission.
func TestRetransmittedPacketIsLostUnlessItsOriginalArrived(t *testing.T) {
	const gap = 40 * ms
	for _, originalArrives := range []bool{true, false} {
		p, b := newPath(path{rate: 5e6, queue: 200 * ms}), newSingle()
		for now := start; now < start+5*s; now += 100 * ms {
			for i := range 10 {
				p.send(now+time.Duration(i)*ms, 1000)
			}
			for _, i := range []int{3, 7} {
				p.h.Repeat(p.pending[i].seq, now+time.Duration(i)*ms+gap)
				if !originalArrives {
					p.pending[i].arrives += gap
				}
			}
			b.TWCC(now+100*ms, p.h, marshal(p.feedback(now+100*ms)))
		}
		if _, limited := b.Estimate(); limited == originalArrives {
			t.Errorf("the originals arrive: %t; the line counts as limited: %t", originalArrives, limited)
		}
	}
}

func TestRetransmissionOfALateTickMayBeTheCopy(t *testing.T) {
	var h History
	seq := h.Next(time.Minute, 1000)
	h.Repeat(seq, time.Minute-ms)
	p, ok := h.take(seq, time.Minute-ms)
	if !ok || (p.left-time.Minute).Abs() > tickLength || !p.mayBeCopy(time.Minute+30*ms, 20*ms) {
		t.Errorf("found: %t; %+v", ok, p)
	}
}
