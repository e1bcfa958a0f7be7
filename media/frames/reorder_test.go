package frames

import (
	"testing"
	"time"
)

func TestPacedRetransmissionsAreAwaited(t *testing.T) {
	const hole, audioFrame = 100, 20 * time.Millisecond
	emitted := 0
	r := reorderer{wait: 400 * time.Millisecond, perPacket: audioFrame, emit: func(Packet) { emitted++ }}
	r.push(Packet{Seq: 0})
	r.push(Packet{Seq: hole + 1})
	r.push(Packet{Seq: hole + 3}) // after a short hole, which gets only the short wait
	for i := range hole {
		r.push(Packet{Seq: uint16(i + 1), Arrived: time.Duration(i) * audioFrame})
	}
	if emitted != hole+3 {
		t.Errorf("%d of %d packets were emitted", emitted, hole+3)
	}
}
