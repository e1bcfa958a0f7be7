package media

import (
	"testing"
	"time"

	"github.com/pion/rtcp"

	"dragoman/media/forward"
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
		"room for half a standby":       {2_000_000, 2_500_000, 0, 0, 40},
		"room for a low layer":          {1_500_000, 2_500_000, 300_000, seconds, seconds},
		"no room for a low layer":       {500_000, 2_500_000, 200_000, 0, 40},
		"too little beside a low layer": {700_000, 2_500_000, 300_000, 0, 40},
	} {
		var c spareControl
		spare, raised := 0, 0
		for i := range int64(seconds) {
			s := cameraState{bitrate: min(tt.uplink-spare, tt.limit, 1_700_000), pixels: 640 * 360, limit: tt.limit, low: tt.low}
			s.faults = uint64(1 + i/20) // a sender fills its uplink only now and then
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

func TestCalmCameraKeepsItsStandbyOnAClearUplink(t *testing.T) {
	var c spareControl
	for i := range int64(300) {
		s := cameraState{bitrate: 900_000, limit: 2_500_000, faults: uint64(i / 150)}
		spare, _ := c.update(s, (i+1)*int64(time.Second))
		if followsFault := i >= 154 && i < 210; (spare == 0) != followsFault {
			t.Fatalf("the spare has %d bit/s after %d s", spare, i)
		}
	}
}

func TestGrowingMainLayerKeepsTheLowLayer(t *testing.T) {
	var c spareControl
	s := cameraState{bitrate: 180_000, pixels: 640 * 360, limit: 2_500_000, low: 150_000}
	for i := range int64(30) {
		if _, isLow := c.update(s, (i+1)*int64(time.Second)); !isLow {
			t.Fatalf("the low layer ended after %d s", i)
		}
		s.bitrate += s.bitrate * 8 / 100
	}
}

func TestCalmCameraGetsALowLayerAfterAMute(t *testing.T) {
	var c spareControl
	c.update(cameraState{bitrate: 1_700_000, limit: 2_500_000}, int64(time.Second))
	if bitrate, _ := c.update(cameraState{bitrate: 30_000, limit: 2_500_000, faults: 1}, int64(time.Minute)); bitrate == 0 {
		t.Error("the mute counts as a shortfall")
	}
	for i := range int64(30) {
		if _, isLow := c.update(cameraState{bitrate: 400_000, limit: 2_500_000, low: 150_000}, (i+61)*int64(time.Second)); !isLow {
			t.Fatalf("the low layer ended after %d s", i)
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

func TestSlowViewerRaisesTheSpare(t *testing.T) {
	f, in := newTestFlow("goog-remb")
	second, spare := newTestFlow("goog-remb")
	f.maxBitrate.Store(2_500_000)
	track := in.source.Track()
	track.SetSpare(spare.source)
	second.receive(96, 1)
	fast, slow := forward.NewDown(forward.DownConfig{}), forward.NewDown(forward.DownConfig{})
	track.Add(fast, f.at)
	track.Add(slow, f.at)
	fast.SetShare(forward.Share{Fair: forward.Unlimited, Granted: forward.Unlimited})
	seq := uint16(0)
	expect := func(share, layers, least, most int) {
		t.Helper()
		slow.SetShare(forward.Share{Fair: share, Granted: share})
		for range 7 * everySecond {
			for range 390 { // 1.7 Mbit/s
				seq++
				f.receive(96, seq)
			}
			f.advance(1)
			second.at = f.at
			second.receive(96, uint16(f.at/int64(tick)))
			track.Tick(f.at)
		}
		main, low := in.allowedBitrate(f.at), spare.allowedBitrate(f.at)-audioBitrate
		if n := len(track.Choices(nil, f.at)); n != layers || main != 2_500_000 || low < least || low > most {
			t.Errorf("with a share of %d: %d layers, limited to %d and %d bit/s", share, n, main, low)
		}
	}
	expect(300_000, 2, 200_000, 330_000)
	expect(forward.Unlimited, 1, minStandbyBitrate, 600_000)
	expect(300_000, 2, 200_000, 330_000)
	track.RemoveSource(spare.source, f.at)
	if first, later := in.allowedBitrate(f.at), in.allowedBitrate(f.at+lowLinger); first != 2_500_000 || later >= first {
		t.Errorf("without the spare, the camera is limited to %d and then %d bit/s", first, later)
	}
}
