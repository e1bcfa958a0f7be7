package frames

import (
	"math/rand/v2"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"dragoman/media"
)

func TestVP9FrameWithoutMarker(t *testing.T) {
	v := NewVideo(VideoOptions{OnGap: func(_, _ time.Duration, reason error) { t.Error(reason) }})
	key := []byte{0x0c, 0x82, 0x49, 0x83, 0x42, 0x00, 0x77, 0xf0, 0x32, 0x34}
	for i, payload := range [][]byte{key, {0x4c, 0x86, 0}, {0x4c, 0x86, 0}} {
		v.addPacket(Packet{Codec: VP9, Rate: VideoRate, Timestamp: uint32(3000 * i), Marker: i != 1, Payload: payload})
	}
	if len(v.Frames) != 3 {
		t.Errorf("%d frames", len(v.Frames))
	}
}

func FuzzParseFrame(f *testing.F) {
	random := rand.NewChaCha8([32]byte{})
	for n := range 50 {
		data := make([]byte, 1+n)
		random.Read(data)
		f.Add(data, data[n/2:])
	}
	f.Fuzz(func(t *testing.T, first, second []byte) {
		if len(first) == 0 || len(second) == 0 {
			return
		}
		for _, codec := range []string{VP8, VP9, AV1} {
			if _, err := parseFrame(codec, [][]byte{first, second}); err != nil && strings.Contains(err.Error(), "runtime error") {
				t.Error(err)
			}
		}
	})
}

func TestPushDoesNotAllocate(t *testing.T) {
	in, p := &Input{limit: videoQueue, overflow: new(atomic.Uint64)}, &media.TimedPacket{Payload: make([]byte, 1200)}
	if n := testing.AllocsPerRun(10000, func() { in.push(p) }); n != 0 || in.overflow.Load() == 0 {
		t.Errorf("%v allocations; %d dropped", n, in.overflow.Load())
	}
}
