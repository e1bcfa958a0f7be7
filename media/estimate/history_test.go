package estimate

import "testing"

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
