package media

import (
	"testing"
	"time"

	"github.com/pion/rtcp"
)

func TestSpareYieldsToTheMainLayer(t *testing.T) {
	const seconds = 3600
	for name, tt := range map[string]struct {
		uplink, limit, low int
		least, most        int // seconds in which the spare exceeds the minimum
	}{
		"fast uplink":                   {10_000_000, 2_500_000, 0, seconds, seconds},
		"limited by its viewers":        {10_000_000, 300_000, 0, seconds, seconds},
		"no room for a standby":         {1_000_000, 2_500_000, 0, 0, 5},
		"room for only the main layer":  {1_700_000, 2_500_000, 0, 0, 40},
		"room for a low layer":          {1_500_000, 2_500_000, 300_000, seconds, seconds},
		"no room for a low layer":       {500_000, 2_500_000, 200_000, 0, 5},
		"too little beside a low layer": {700_000, 2_500_000, 300_000, 0, 40},
	} {
		var c spareControl
		spare, raised := 0, 0
		for i := range int64(seconds) {
			s := cameraState{bitrate: min(tt.uplink-spare, tt.limit, 1_700_000), pixels: 640 * 360, limit: tt.limit, low: tt.low}
			if spare, _ = c.update(s, (i+1)*int64(time.Second)); spare > 0 {
				raised++
			}
			if spare > tt.limit {
				t.Fatalf("%s: the spare may send %d bit/s", name, spare)
			}
		}
		if raised < tt.least || raised > tt.most {
			t.Errorf("%s: the spare was raised for %d s, want %d to %d", name, raised, tt.least, tt.most)
		}
	}
}

func TestNewCameraIsNotLimitedBeforeItsGateOpens(t *testing.T) {
	f, in := newTestFlow("goog-remb")
	f.maxBitrate.Store(900_000)
	in.source.Track().Gate(false, f.at)
	f.receive(96, 1)
	for _, want := range []float32{900_000, 900_000, 900_000, unwantedBitrate} {
		f.rtcp = nil
		f.advance(everySecond)
		if remb := firstRTCP[*rtcp.ReceiverEstimatedMaximumBitrate](f); remb == nil || remb.Bitrate != want {
			t.Fatalf("want a REMB of %v, got %v", want, remb)
		}
	}
}
