package capture

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge"
	"dragoman/media/frames"
	"dragoman/media/frames/framestest"
	"dragoman/media/h264/h264test"
)

// shownVideo returns the video of the only tile at a time.
func shownVideo(x *Index, at time.Duration) video {
	return newStage(x, &ComposeOptions{Width: 160, Height: 160, Layout: Grid}).planScenes(at, at+time.Millisecond)[0].tiles[0].Video
}

// Recovery points are 400 ms apart, and take 280 ms.
func TestIntraRefreshIsShownWhenComplete(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const ms = time.Millisecond
		r, s := newRig(t, createFile), h264test.Synthesize(1, newStructure(100, 0, 7))
		s.Packetize(plainFraming)
		e := r.newEncoder(s)
		e.set(absent, muted)
		e.sendFrames(0, 5)
		e.set(absent, live)
		e.sendFrames(5, 45)
		e.sendDamaged(45)
		e.sendFrames(46, 100)
		x := r.finish()
		if len(x.Files) != 2 || x.Files[0].Start != 400*ms || x.Files[1].Start != 2000*ms || len(readSamples(t, r.dir, x.Files...)) != 35+50 {
			t.Fatalf("files %+v", x.Files)
		}
		if gaps := eventsOf(x, EventGap); len(gaps) != 1 || gaps[0].Millis+gaps[0].Length != 2280 {
			t.Errorf("gaps %+v", gaps)
		}
		for at, want := range map[time.Duration]string{670 * ms: "", 690 * ms: "source-1-1.mp4", 2270 * ms: "source-1-1.mp4", 2290 * ms: "source-1-2.mp4"} {
			if got := shownVideo(x, at).file; got != want {
				t.Errorf("at %v, the tile shows %q, want %q", at, got, want)
			}
		}
		g := &graph{rate: 25}
		g.addVideo(piece{from: 2100 * ms, rate: 25, part: &part{Index: x}}, shot{tile: tile{Video: shownVideo(x, 2290*ms)}})
		if !strings.Contains(g.filters.String(), "trim=start=0.279000,") {
			t.Errorf("a shot that starts early shows incomplete frames: %s", &g.filters)
		}
		// The recovery points of 1600 and 3600 ms are too late for these times; the first of them never recovers.
		for at, latest := range map[time.Duration]time.Duration{2270 * ms: 1599 * ms, 3870 * ms: 3599 * ms} {
			if seek := seekTime(x, at); seek > latest || seek < latest-time.Second {
				t.Errorf("for %v, FFmpeg seeks to %v", at, seek)
			}
		}
	})
}

// seekTime returns the time to which FFmpeg seeks for a piece that starts at a time.
func seekTime(x *Index, at time.Duration) time.Duration {
	g, v := &graph{rate: 25}, shownVideo(x, at)
	g.addVideo(piece{from: at, rate: 25, part: &part{Index: x}}, shot{tile: tile{Video: v}})
	offset, _ := time.ParseDuration(g.args[slices.Index(g.args, "-ss")+1] + "s")
	return v.start + offset
}

// The encoder stalls for a minute, while the recovery point of 1200 ms is unfinished.
func TestSeekSkipsUnfinishedRecovery(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, s := newRig(t, createFile), h264test.Synthesize(1, newStructure(100, 0, 7))
		for i := 33; i < len(s.Frames); i++ {
			s.Frames[i].Number += int(time.Minute / h264test.Interval)
			s.Frames[i].SendAt += time.Minute
		}
		s.Packetize(plainFraming)
		r.newEncoder(s).sendFrames(0, len(s.Frames))
		x := r.finish()
		for at := 2 * time.Second; at < 61*time.Second; at += 700 * time.Millisecond {
			if seek := seekTime(x, at); seek >= 1200*time.Millisecond {
				t.Fatalf("for %v, FFmpeg seeks to %v", at, seek)
			}
		}
		if seek, events := seekTime(x, 63*time.Second), eventsOf(x, EventPreroll); seek < 58*time.Second || len(events) > 12 {
			t.Errorf("after the stall, FFmpeg seeks to %v; events %+v", seek, events)
		}
	})
}

func TestStartAtRecoveryPointIsNoWarning(t *testing.T) {
	const start, damage = "[h264 @ 0x1] Missing reference picture, default is 0 ", "[h264 @ 0x1] decode_slice_header error"
	for messages, want := range map[string]int{start + damage: 0, damage: 1, start + damage + " error while decoding MB 1 2": 1} {
		if found, err := interpretExit(nil, messages); err != nil || len(found) != want {
			t.Errorf("%s: %q, %v", messages, found, err)
		}
	}
}

// The capture starts 2 s after the encoder, and gets its parameter sets from package forward.
func TestLateCaptureOfForwardedH264(t *testing.T) {
	for seed := range 24 {
		synctest.Test(t, func(t *testing.T) {
			bFrames, recovery := seed%4, seed%3-1
			r, s := newRig(t, createFile), h264test.Synthesize(uint64(seed), newStructure(150, bFrames, recovery))
			p := r.newPublisher("Ann", bridge.Camera)
			r.net.Go(func() { p.SendH264(s, true) })
			time.Sleep(2010 * time.Millisecond) // virtual time
			p.set(absent, live)
			for range 50 { // as the engine does, for the cached packets
				r.inputs[p.Publication][bridge.Video].Outlet.(*framestest.Outlet).Down.Tick(r.net.Now())
				time.Sleep(20 * time.Millisecond) // virtual time
			}
			r.net.Wait()
			x := r.finish()
			got := listNumbers(readSamples(t, r.dir, x.Files...))
			first := 51 + slices.IndexFunc(s.Frames[51:], func(f h264test.Frame) bool { return f.Key })
			complete := s.Frames[first].Number + max(recovery, 0)*(bFrames+1)
			for _, f := range s.Frames[first:] {
				if f.Number >= complete && !slices.Contains(got, f.Number) || len(videoGaps(x)) > 0 {
					t.Fatalf("seed %d, %v: frames %v lack %d; gaps %q", seed, s, got, f.Number, videoGaps(x))
				}
			}
			if earliest := time.Duration(slices.Min(got)) * h264test.Interval; earliest < 2*time.Second-frames.MaxHistory && !s.Framing.DecodeOrder {
				t.Errorf("seed %d: the frame of %v was captured", seed, earliest)
			}
		})
	}
}

func TestRecoveryPointsLeaveSpareFiles(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, s := newRig(t, createFile), h264test.Synthesize(1, newStructure(10*(maxFiles+1), 0, 1))
		s.Packetize(plainFraming)
		e := r.newEncoder(s)
		for i := 0; i < len(s.Frames); i += 10 {
			e.sendFrames(i, i+3)
			e.sendDamaged(i + 3)
		}
		x := r.finish()
		if got := readSamples(t, r.dir, x.Files...); len(x.Files) != maxFiles-spareFiles || len(got) != 3*(maxFiles+1) {
			t.Errorf("%d files, %d frames", len(x.Files), len(got))
		}
	})
}

func TestTileHasDisplayAspectRatio(t *testing.T) {
	for sar, want := range map[[2]int]int{{0, 0}: 200, {1, 1}: 200, {64, 45}: 284, {1, 2}: 100} {
		synctest.Test(t, func(t *testing.T) {
			st := newStructure(5, 0, -1)
			st.SARWidth, st.SARHeight = sar[0], sar[1]
			r := newRig(t, createFile)
			r.newEncoder(h264test.Synthesize(1, st)).sendFrames(0, 5)
			x := r.finish()
			if size := eventsOf(x, EventSize)[0]; shownVideo(x, 0).aspect != want || size.Width != 128 || len(eventsOf(x, EventPreroll)) > 0 {
				t.Errorf("sample aspect ratio %v: %+v, tile %+v", sar, size, shownVideo(x, 0))
			}
		})
	}
}
