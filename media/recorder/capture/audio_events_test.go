package capture

import (
	"testing"
	"time"
)

// Telephone events take sequence numbers between packets of half a frame.
func TestEventsDoNotCutTranscodedAudio(t *testing.T) {
	a := newAudioTrack(func(_, _ time.Duration, reason error) { t.Error(reason) })
	for i := range 20 {
		at := time.Duration(i) * audioFrame / 2
		a.addPacket(packet{
			codec: "PCMU", rate: 8000, ts: uint32(80 * i), payload: make([]byte, 80), at: at, arrived: at,
			gap: errPacketLoss, missing: 1,
		})
	}
	if len(a.packets) != 10 || a.end != 10*audioFrame {
		t.Errorf("%d frames end at %v", len(a.packets), a.end)
	}
}
