package capture

import (
	"testing"
	"time"

	"dragoman/media/frames"
)

// Telephone events take sequence numbers between packets of half a frame.
func TestEventsDoNotCutTranscodedAudio(t *testing.T) {
	a := newAudioTrack(func(_, _ time.Duration, reason error) { t.Error(reason) })
	for i := range 20 {
		at := time.Duration(i) * audioFrame / 2
		a.addPacket(frames.Packet{
			Codec: "PCMU", Rate: 8000, Timestamp: uint32(80 * i), Payload: make([]byte, 80), At: at, Arrived: at,
			Gap: frames.ErrPacketLoss, Missing: 1,
		})
	}
	if len(a.packets) != 10 || a.end != 10*audioFrame {
		t.Errorf("%d frames end at %v", len(a.packets), a.end)
	}
}
