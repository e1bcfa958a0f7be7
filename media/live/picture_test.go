package live

import (
	"bytes"
	"image"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/media/ffmpeg"
	"dragoman/media/live/livetest"
	"dragoman/media/scene"
)

var videoOnly = Config{VideoOnly: true}

func TestKeyFramesKeepTheirGrid(t *testing.T) {
	runRig(t, videoOnly, func(r *rig) {
		r.wait(time.Second)
		r.RequestKeyFrame()
		r.wait(tick)
		r.RequestKeyFrame() // deferred
		r.wait(3 * time.Second)
		if got := r.listKeyFrames(); !slices.Equal(got, []int64{0, 1040, 1560, 2000, 4000}) || len(r.out.video()) != 102 {
			t.Errorf("%d frames, with key frames at %v ms", len(r.out.video()), got)
		}
	})
}

func TestRemoveActsOnTheNextFrame(t *testing.T) {
	runRig(t, videoOnly, func(r *rig) {
		r.join(bridge.Camera, 100)
		ben := r.join(bridge.Camera, 110)
		ben.Name = "WWWWWW"
		check(t, r.Set(ben))
		r.wait(5 * tick)
		r.wantShades(100, 110, 59) // the last is the background of the name
		isNamed := func() bool { return slices.ContainsFunc(r.luma, func(luma byte) bool { return luma > 150 }) }
		if !isNamed() {
			t.Error("the name is missing")
		}
		r.Remove(ben.Publication)
		r.wait(tick)
		if r.wantShades(100); isNamed() || r.countPixels(110) > 0 || !slices.Equal(r.listKeyFrames(), []int64{0, 240}) {
			t.Errorf("the name or the video remains, or the key frames are at %v ms", r.listKeyFrames())
		}
		if r.countPixels(100) != 320*180 {
			t.Error("the image of the old size does not fill the new tile")
		}
	})
}

func TestPlaceholders(t *testing.T) {
	runRig(t, videoOnly, func(r *rig) {
		ann := r.join(bridge.Camera, 100)
		r.wait(tick)
		r.wantShades(placeholderLuma)
		r.wait(tick)
		r.setLuma(ann, 0)
		r.wait(stallTimeout - tick)
		r.wantShades(100)
		r.wait(2 * tick)
		r.wantShades(placeholderLuma)
		r.setLuma(ann, 101)
		r.wait(2 * tick)
		r.wantShades(101)
		ann.Video = bridge.Muted
		check(t, r.Set(ann))
		r.wait(tick)
		r.wantShades(placeholderLuma)
	})
}

func TestScreenAppearsWithItsFirstImageAndStays(t *testing.T) {
	runRig(t, videoOnly, func(r *rig) {
		r.join(bridge.Camera, 100)
		screen := r.join(bridge.Screen, 0)
		r.wait(time.Second)
		r.wantShades(100)
		r.setLuma(screen, 200)
		r.wait(2 * tick)
		r.setLuma(screen, 0)
		r.wait(2 * stallTimeout)
		r.wantShades(200, 100)
	})
}

func TestSpeakerTimer(t *testing.T) {
	runRig(t, Config{VideoOnly: true, Layout: scene.SingleSpeaker}, func(r *rig) {
		ann, ben := r.join(bridge.Camera, 100), r.join(bridge.Camera, 110)
		wantNeeded := func(src scene.Source, want bool) {
			t.Helper()
			if _, needed := r.Layer(src.Publication); needed != want {
				t.Errorf("at %v, needed is %v", time.Since(r.start), needed)
			}
		}
		r.SetSpeaker(ben.Participant) // an interjection
		r.wait(prefetchDelay - tick)
		wantNeeded(ben, false)
		r.SetSpeaker(ann.Participant)
		r.wait(2 * scene.MinTurn)
		r.wantShades(100)
		<-r.LayersChanged()

		r.SetSpeaker(ben.Participant)
		r.wait(time.Second)
		r.SetSpeaker(ben.Participant)
		r.SetSpeaker(bridge.NewParticipantID()) // has no source
		<-r.LayersChanged()
		wantNeeded(ben, true)
		for time.Since(r.start) < 5*time.Second { // no placeholder comes between the two
			if r.wait(tick); r.countPixels(100)+r.countPixels(110) != 320*180 {
				t.Fatalf("no video at %v", time.Since(r.start))
			}
		}
		r.wantShades(110)
		wantNeeded(ann, false)

		check(t, r.SetLayout(scene.Speaker))
		r.wait(2 * tick)
		if r.wantShades(110, 100); r.Fit(ann.Publication, image.Point{}) != "low" || r.Fit(ben.Publication, image.Point{}) != "high" {
			t.Error("the layers do not fit the tiles")
		}
	})
}

func TestPause(t *testing.T) {
	runRig(t, Config{}, func(r *rig) {
		ann := r.join(bridge.Camera, 100)
		r.wait(3 * tick)
		r.SetPaused(true)
		ben := r.join(bridge.Camera, 110)
		r.wait(tick)
		r.wantShades()
		for _, src := range []scene.Source{ann, ben} {
			if v := r.sources.videos[src.Publication]; v.Audio != bridge.ForceMuted || v.Video != bridge.ForceMuted {
				t.Errorf("during the pause: %+v", v.Publication)
			}
		}
		r.SetPaused(false)
		r.wait(2 * tick)
		if r.wantShades(100, 110); r.sources.videos[ben.Publication].Audio != bridge.Live {
			t.Error("the audio does not resume")
		}
	})
}

func TestVideoEncoderRestarts(t *testing.T) {
	runRig(t, videoOnly, func(r *rig) {
		r.wait(time.Second)
		r.ffmpeg.Kill(livetest.VideoEncoder)
		r.wait(deathWindow + time.Second)
		if keys := r.listKeyFrames(); !slices.Equal(keys[:3], []int64{0, 1040, 2000}) || r.out.findLongestGap(r.start) != tick {
			t.Errorf("key frames at %v ms, and a gap of %v", keys, r.out.findLongestGap(r.start))
		}
		r.ffmpeg.Hang(livetest.VideoEncoder)
		r.wait(5 * time.Second)
		r.ffmpeg.Kill(livetest.VideoEncoder)
		r.wait(time.Second)
		if s := r.Stats(); s.Restarts != 3 || s.Dropped == 0 || time.Since(r.start)-r.out.lastTime() > tick {
			t.Errorf("%+v; the last frame is at %v", s, r.out.lastTime())
		}
		r.ffmpeg.Kill(livetest.VideoEncoder)
		<-r.Done()
		if err := r.Close(); err == nil || !strings.Contains(err.Error(), "video encoder failed 3 times within a minute: FFmpeg failed") {
			t.Errorf("Close: %v", err)
		}
		if err := r.Set(scene.Source{}); bridge.CodeOf(err) != bridge.Closed {
			t.Errorf("Set: %v", err)
		}
	})
}

func TestStarvedEncodersAreNotRestarted(t *testing.T) {
	runRig(t, Config{}, func(r *rig) {
		const length = 20 * time.Millisecond
		run := func(d time.Duration) {
			for range d / length {
				r.writeAudio(time.Now(), make([]int16, 960))
				r.wait(length)
			}
		}
		run(time.Second)
		end := r.ffmpeg.Starve()
		run(40 * time.Second)
		before := len(r.out.audio())
		end()
		run(time.Second)
		if s := r.Stats(); s.Restarts != 0 || s.Degradation != FewerFrames {
			t.Errorf("%+v", s)
		}
		now, audio := time.Since(r.start), r.out.audio()
		if at := audio[len(audio)-1].Time; now-r.out.lastTime() > 2*tick || (now-at).Abs() > 2*tick {
			t.Errorf("at %v, the video is at %v and the audio at %v", now, r.out.lastTime(), at)
		}
		if at := audio[before].Time; at < 41*time.Second {
			t.Errorf("the audio continues with a frame from %v", at)
		}
	})
}

func TestRestartSendsNoFrameFromBeforeARemoval(t *testing.T) {
	runRig(t, videoOnly, func(r *rig) {
		ann := r.join(bridge.Camera, 100)
		r.wait(time.Second)
		r.ffmpeg.Hang(livetest.VideoEncoder)
		r.wait(time.Second)
		r.Remove(ann.Publication)
		before := len(r.out.video())
		r.wait(5 * time.Second)
		if f := r.out.video()[before]; f.Time < 2*time.Second || !f.Key {
			t.Errorf("the video continues with %+v", f)
		}
	})
}

func TestAudioKeepsItsTime(t *testing.T) {
	runRig(t, Config{AudioOnly: true}, func(r *rig) {
		const length = 20 * time.Millisecond
		var suspended time.Duration
		send := func(frames int) {
			for range frames {
				r.writeAudio(time.Now().Add(suspended), slices.Repeat([]int16{0x0101}, 960))
				r.wait(length)
			}
		}
		send(10)
		r.wait(5 * length)
		send(10)
		if want := slices.Concat(bytes.Repeat([]byte{1}, 19200), make([]byte, 9600), bytes.Repeat([]byte{1}, 19200)); !bytes.Equal(r.pcm, want) {
			t.Errorf("the encoder got %d bytes, %d of them silent", len(r.pcm), bytes.Count(r.pcm, []byte{0}))
		}
		before := r.out.audio()
		if len(before) != 22 || before[0].Time != time.Millisecond || before[3].Time != 65*time.Millisecond {
			t.Fatalf("%d frames: %v", len(before), before)
		}
		r.ffmpeg.Kill(livetest.AudioEncoder)
		r.wait(length)
		send(10)
		if at := r.out.audio()[len(before)].Time; at != before[0].Time+measureSamples(22*aacFrame, 48000) || len(r.out.video()) > 0 || r.Format() != (Format{SampleRate: 48000}) {
			t.Errorf("the audio continues at %v; %+v", at, r.Format())
		}
		for range maxDeaths {
			suspended += time.Hour
			send(10)
		}
		audio := r.out.audio()
		if lag := time.Since(r.start) + suspended - audio[len(audio)-1].Time; lag.Abs() > 4*length || r.Stats().Restarts != 1 || len(r.pcm) > 1<<20 {
			t.Errorf("after suspensions of the host: a lag of %v, %d bytes, %+v", lag, len(r.pcm), r.Stats())
		}
	})
}

func TestDegradation(t *testing.T) {
	var overloaded atomic.Bool
	runRig(t, Config{VideoOnly: true, Overloaded: overloaded.Load}, func(r *rig) {
		for i := range 6 {
			r.join(bridge.Camera, byte(100+i))
		}
		want := func(step Degradation, tiles int, rate uint64) {
			t.Helper()
			before := r.Stats().Frames
			r.wait(2 * time.Second)
			s := r.Stats()
			r.sources.mu.Lock()
			defer r.sources.mu.Unlock()
			if s.Degradation != step || s.Tiles != tiles || s.Frames-before != rate || r.sources.lower != (step > None) {
				t.Errorf("%+v and %d frames, want %v", s, s.Frames-before, step)
			}
		}
		overloaded.Store(true)
		want(None, 6, 50)
		r.wait(4 * time.Second)
		want(LowerLayers, 6, 50)
		r.wait(4 * time.Second)
		want(FewerTiles, 4, 50)
		r.wait(4 * time.Second)
		want(FewerFrames, 4, 25)
		overloaded.Store(false)
		r.wait(minRecovery)
		want(FewerTiles, 4, 50)
		r.wait(2 * minRecovery)
		if want(None, 6, 50); r.out.findLongestGap(r.start) != 2*tick {
			t.Errorf("a gap of %v", r.out.findLongestGap(r.start))
		}
	})
}

// An overload that only the degradation itself relieves must not make the picture change every few seconds.
func TestGovernorBacksOff(t *testing.T) {
	var g governor
	changes := 0
	for at := loadWindow; at < time.Hour; at += loadWindow {
		before := g.step
		if g.frames = 50; before == None {
			g.late = 6
		}
		if g.decide(at, 0, false) != before {
			changes++
		}
	}
	if changes < 20 || changes > 32 {
		t.Errorf("%d changes in an hour", changes)
	}
}

func TestInvalidConfig(t *testing.T) {
	for _, c := range []Config{
		{Layout: "mosaic"},
		{AudioOnly: true, VideoOnly: true},
		{Encoding: ffmpeg.Encoding{Width: 1}},
		{Encoding: ffmpeg.Encoding{FrameRate: -1}},
		{Encoding: ffmpeg.Encoding{Profile: "-y"}},
		{Encoding: ffmpeg.Encoding{KeyFrameSeconds: 60}},
	} {
		if _, err := Start(c); bridge.CodeOf(err) != bridge.BadRequest {
			t.Errorf("%+v: %v", c, err)
		}
	}
}
