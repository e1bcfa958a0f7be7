package secure

import (
	"math/rand/v2"
	"testing"

	"dragoman/media/estimate"
	"dragoman/media/forward"
)

// A retransmission on the media SSRC has its original transport-wide number, or is refused.
func TestRetransmissionKeepsItsNumber(t *testing.T) {
	for _, repeats := range []bool{false, true} {
		var w Writer
		w.SetExtensions(forward.Extensions{Number: 3, RepeatNumbers: repeats}, &estimate.History{})
		random, numbers, repeated := rand.New(rand.NewPCG(1, 2)), map[int]uint16{}, 0
		for newest := range 70_000 {
			for _, index := range []int{newest + random.IntN(3), newest - random.IntN(2*windowSize)} {
				p := forward.Packet{Seq: uint16(index)}
				if !w.assignNumber(&p) {
					continue
				}
				if first, again := numbers[index]; again && first != p.Number {
					t.Fatalf("packet %d has the numbers %d and %d", index, first, p.Number)
				} else if again {
					repeated++
				}
				numbers[index] = p.Number
			}
		}
		if (repeated > 0) != repeats {
			t.Errorf("RepeatNumbers is %t, and %d packets were retransmitted", repeats, repeated)
		}
	}
}
