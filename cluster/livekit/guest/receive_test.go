package guest

import (
	"testing"
	"time"

	"github.com/pion/rtp"

	"dragoman/media/synth"
)

func TestPaddingWithinFirstFrame(t *testing.T) {
	frame := synth.Frame{Key: true, Width: 640, Height: 360, Source: 1, Sent: time.Now()}.Append(nil, 2000)
	in := synth.NewReceiver("camera", "video", "VP8", 0)
	for _, p := range []*rtp.Packet{
		{Header: rtp.Header{SequenceNumber: 1}, Payload: append([]byte{0x10}, frame[:1000]...)},
		{Header: rtp.Header{SequenceNumber: 2, Padding: true}, Payload: make([]byte, 255)},
		{Header: rtp.Header{SequenceNumber: 3, Padding: true, Marker: true}, Payload: append([]byte{0}, frame[1000:]...)},
	} {
		clearPadding(p)
		in.Push(p, time.Now())
	}
	if got := in.Stats(); got.KeyFrames != 1 || got.Foreign != 0 {
		t.Errorf("want one key frame, got %+v", got)
	}
}
