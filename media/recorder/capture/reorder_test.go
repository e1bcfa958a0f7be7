package capture

import (
	"testing"
	"time"
)

func TestPacedRetransmissionsAreAwaited(t *testing.T) {
	const hole = 100
	emitted := 0
	r := reorderer{wait: audioWait, perPacket: audioFrame, emit: func(packet) { emitted++ }}
	r.push(packet{seq: 0})
	r.push(packet{seq: hole + 1})
	r.push(packet{seq: hole + 3}) // after a short hole, which gets only the short wait
	for i := range hole {
		r.push(packet{seq: uint16(i + 1), arrived: time.Duration(i) * audioFrame})
	}
	if emitted != hole+3 {
		t.Errorf("%d of %d packets were emitted", emitted, hole+3)
	}
}
