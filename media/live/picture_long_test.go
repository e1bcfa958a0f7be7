//go:build long && !race && linux

package live

import (
	"fmt"
	"image"
	"image/png"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/bluenviron/mediacommon/v2/pkg/codecs/h264"

	"dragoman/bridge"
	"dragoman/media"
	"dragoman/media/ffmpeg"
	"dragoman/media/live/source"
	"dragoman/media/recorder/capture/capturetest"
	"dragoman/media/scene"
)

// forEachFFmpeg runs a test with the system's FFmpeg, and with the recent one of `make ffmpeg-whip` unless that is the same.
func forEachFFmpeg(t *testing.T, test func(t *testing.T, program string)) {
	t.Run("system", func(t *testing.T) { test(t, "ffmpeg") })
	if recent, err := filepath.Abs("../../bin/ffmpeg/bin/ffmpeg"); err == nil && syscall.Access(recent, 1) == nil {
		t.Run("recent", func(t *testing.T) { test(t, recent) })
	}
}

// studio is a picture with real sources and a real FFmpeg.
type studio struct {
	*testing.T
	*Picture
	engine *media.Engine
	out    frameLog
	views  []view
}

// view is the expected colours of the frame at a time. Its points are in percent of the size.
type view struct {
	name   string
	at     time.Duration
	colors map[image.Point]string
}

func newStudio(t *testing.T, cfg Config) *studio {
	s := &studio{T: t, engine: newEngine(t)}
	cfg.Media, cfg.Sink = s.engine, s.out.add
	var err error
	s.Picture, err = Start(cfg)
	check(t, err)
	t.Cleanup(func() { s.Close() })
	waitUntil(t, "the encoders run", func() bool {
		return (cfg.AudioOnly || len(s.out.video()) > 5) && (cfg.VideoOnly || len(s.out.audio()) > 5)
	})
	return s
}

func (s *studio) camera(name, codec, color string) *publisher {
	return newPublisher(s.T, s.engine, name, bridge.Camera).addVideo(codec, capturetest.Video(s.T, codec, color, 320, 180))
}

// waitForImages waits until each video has a new image in the size of its tile.
func (s *studio) waitForImages(publishers ...*publisher) {
	s.Helper()
	pause(200 * time.Millisecond) // the clock applies the changes
	since := time.Now()
	for _, p := range publishers {
		waitUntil(s.T, p.Name+" is decoded", func() (ready bool) {
			s.mu.Lock()
			defer s.mu.Unlock()
			box := s.director.members[s.director.findMember(p.Publication)].box
			s.group.View(p.Publication, func(img source.Image) {
				spare := box.Sub(img.Rect.Size())
				ready = img.Decoded.After(since) && min(spare.X, spare.Y) == 0
			})
			return ready
		})
	}
}

// expect notes the colours of the present picture, between two flashes of the clips.
func (s *studio) expect(name string, colors map[image.Point]string) {
	pause(300 * time.Millisecond) // the names are drawn
	for time.Since(testEpoch)%capturetest.Period > 800*time.Millisecond {
		pause(20 * time.Millisecond)
	}
	at := time.Since(s.start)
	waitUntil(s.T, "the frame is encoded", func() bool { return s.out.lastTime() > at+100*time.Millisecond })
	s.views = append(s.views, view{name, at, colors})
}

// finish closes the picture, and compares the decoded output with the views.
func (s *studio) finish() (file string) {
	check(s.T, s.Close())
	if left := findChildren("pipe:0"); len(left) > 0 || s.CPUTime() == 0 {
		s.Errorf("children %v are left; they took %v", left, s.CPUTime())
	}
	s.out.checkOrder(s.T)
	file = saveFLV(s.T, s.out.frames, s.Format().SampleRate)
	capturetest.FFmpeg(s.T, "-xerror", "-i", file, "-fps_mode", "passthrough", "-enc_time_base", "1/1000", "-f", "null", "-")
	width, height := s.cfg.Encoding.Width, s.cfg.Encoding.Height
	for _, v := range s.views {
		img := capturetest.Frame(s.T, file, v.at, width, height)
		for p, want := range v.colors {
			if got := capturetest.ColorAt(img, p.X*width/100, p.Y*height/100); got != want {
				s.Errorf("%s, at %v: the point %v is %s, want %s", v.name, v.at, p, got, want)
			}
		}
		f, err := os.Create(keptPath(s.T, "-"+v.name+".png"))
		check(s.T, err)
		check(s.T, png.Encode(f, img), f.Close())
	}
	return file
}

func killChild(t *testing.T, argument string) {
	t.Helper()
	children := findChildren(argument)
	if len(children) == 0 {
		t.Fatalf("no child has the argument %s", argument)
	}
	check(t, syscall.Kill(children[0], syscall.SIGKILL))
}

// Points in the tiles of a grid of two, and of three or four.
var (
	left, right                    = image.Pt(8, 35), image.Pt(58, 35)
	topLeft, topRight, bottomRight = image.Pt(8, 8), image.Pt(58, 8), image.Pt(58, 58)
)

func TestFaultsDoNotInterruptTheOutput(t *testing.T) {
	forEachFFmpeg(t, func(t *testing.T, program string) {
		s := newStudio(t, Config{FFmpeg: program})
		ann, ben := s.camera("Ann", "VP8", "red").addAudio(capturetest.Audio(t, 1000), 30), s.camera("Ben", "H264", "blue")
		cem, dee := s.camera("Cem", "VP8", "green"), s.camera("Dee", "H264", "yellow").addAudio(capturetest.Audio(t, 2500), 30)
		larger, from := capturetest.Video(t, "H264", "teal", 640, 360), time.Now()
		check(t, s.Set(ann.Source), s.Set(ben.Source))
		s.waitForImages(ann, ben)
		s.expect("two", map[image.Point]string{left: "red", right: "blue", topLeft: "dark"})

		check(t, s.Set(cem.Source), s.Set(dee.Source))
		s.waitForImages(ann, ben, cem, dee)
		s.expect("four", map[image.Point]string{topLeft: "red", topRight: "blue", bottomRight: "yellow"})
		steady := time.Since(s.start)

		ben.clip.Store(&larger)
		stalled := dee.clip.Swap(nil)
		pause(stallTimeout + time.Second)
		s.expect("stall", map[image.Point]string{topLeft: "red", topRight: "teal", bottomRight: "dark"})

		dee.clip.Store(stalled)
		killChild(t, "rawvideo")
		waitUntil(t, "the decoder's death is noticed", func() bool { return s.Stats().Sources.Failures > 0 })
		s.waitForImages(ann, ben, cem, dee)
		s.expect("recovered", map[image.Point]string{topLeft: "red", topRight: "teal", bottomRight: "yellow"})

		s.Remove(cem.Publication)
		s.Remove(dee.Publication)
		removed := time.Since(s.start)
		pause(2*capturetest.Period + time.Second)
		s.expect("left", map[image.Point]string{left: "red", right: "teal", {58, 85}: "dark"})
		if gap := s.out.findLongestGap(from); gap > 100*time.Millisecond {
			t.Errorf("the video has a gap of %v; %+v", gap, s.Stats())
		}

		file := s.finish()
		if before, after := capturetest.Beeps(t, file, 2500, steady, 5*time.Second), capturetest.Beeps(t, file, 2500, removed, time.Minute); len(before) < 2 || len(after) > 0 {
			t.Errorf("Dee is heard at %v before the removal, and at %v after it", before, after)
		}
		flashes := capturetest.Flashes(t, file, image.Pt(50, 50), steady, 5*time.Second)
		offset := capturetest.LargestOffset(t, flashes, capturetest.Beeps(t, file, 1000, steady-time.Second, 7*time.Second))
		if t.Logf("audio follows video by %v; longest gap %v", offset, s.out.findLongestGap(from)); offset.Abs() > 80*time.Millisecond {
			t.Error("the lip sync is off")
		}
	})
}

func TestKilledEncodersContinue(t *testing.T) {
	forEachFFmpeg(t, func(t *testing.T, program string) {
		s := newStudio(t, Config{FFmpeg: program, Encoding: ffmpeg.Encoding{Width: 640, Height: 360}})
		ann := s.camera("Ann", "VP8", "red").addAudio(capturetest.Audio(t, 1000), 30)
		check(t, s.Set(ann.Source))
		s.waitForImages(ann)
		from := time.Now()
		killChild(t, "libx264")
		killChild(t, "aac")
		pause(2 * time.Second)
		restarted := time.Since(s.start)
		pause(5 * time.Second)
		s.expect("restarted", map[image.Point]string{topLeft: "red"})
		if gap := s.out.findLongestGap(from); gap > 500*time.Millisecond || s.Stats().Restarts != 2 {
			t.Errorf("the video has a gap of %v; %+v", gap, s.Stats())
		}
		file := s.finish()
		flashes := capturetest.Flashes(t, file, image.Pt(50, 50), restarted, 4500*time.Millisecond)
		if offset := capturetest.LargestOffset(t, flashes, capturetest.Beeps(t, file, 1000, 0, time.Minute)); offset.Abs() > 80*time.Millisecond {
			t.Errorf("audio follows video by %v", offset)
		}
	})
}

func TestLayouts(t *testing.T) {
	for _, light := range []bool{false, true} {
		t.Run(fmt.Sprint("light=", light), func(t *testing.T) {
			s := newStudio(t, Config{FFmpeg: "ffmpeg", VideoOnly: true, Light: light, Encoding: ffmpeg.Encoding{FrameRate: 10}})
			background, main, side := map[bool]string{false: "dark", true: "white"}[light], image.Pt(5, 20), image.Pt(82, 33)
			ann := s.camera("Ann Müller", "VP8", "red")
			ben := newPublisher(t, s.engine, "Ben with a camera of 4:3", bridge.Camera).addVideo("H264", capturetest.Video(t, "H264", "blue", 320, 240))
			screen := newPublisher(t, s.engine, ann.Name, bridge.Screen).addVideo("VP8", capturetest.Video(t, "VP8", "purple", 640, 360))
			screen.Participant = ann.Participant
			check(t, s.Set(ann.Source), s.Set(ben.Source), s.Set(newPublisher(t, s.engine, "Cem Çelik", bridge.Camera).Source))
			s.waitForImages(ann, ben)
			s.expect("grid", map[image.Point]string{topLeft: "red", {60, 8}: "blue", {53, 8}: background})

			check(t, s.SetLayout(scene.Speaker))
			s.SetSpeaker(ben.Participant)
			pause(scene.MinTurn)
			s.waitForImages(ann, ben)
			s.expect("speaker", map[image.Point]string{main: "blue", side: "red"})

			check(t, s.SetLayout(scene.SingleSpeaker))
			s.SetSpeaker(ann.Participant)
			pause(scene.MinTurn)
			s.waitForImages(ann)
			s.expect("single-speaker", map[image.Point]string{main: "red", side: "red"})

			check(t, s.SetLayout(scene.Grid), s.Set(screen.Source))
			s.waitForImages(screen, ann, ben)
			s.expect("screen", map[image.Point]string{main: "purple", {82, 23}: "red"})

			s.SetPaused(true)
			s.expect("paused", map[image.Point]string{main: background, side: background})
			s.finish()
		})
	}
}

func TestRequestedEncoding(t *testing.T) {
	forEachFFmpeg(t, func(t *testing.T, program string) {
		s := newStudio(t, Config{FFmpeg: program, Encoding: ffmpeg.Encoding{
			Width: 481, Height: 270, FrameRate: 30, VideoBitrate: 100, Profile: "high", KeyFrameSeconds: 1, SampleRate: 44100,
		}})
		ann := s.camera("Ann", "VP8", "red")
		check(t, s.Set(ann.Source))
		s.waitForImages(ann)
		pause(4 * time.Second)
		file, video := s.finish(), s.out.video()
		var sps h264.SPS
		if check(t, sps.Unmarshal(video[0].NALUs[0])); sps.Width() != 480 || sps.Height() != 270 || sps.ProfileIdc != 100 || sps.FPS() != 30 {
			t.Errorf("%dx%d at %g fps, profile %d", sps.Width(), sps.Height(), sps.FPS(), sps.ProfileIdc)
		}
		bits := 0
		for i, f := range video[1:] {
			if bits += 8 * len(slices.Concat(f.NALUs...)); f.Key != (f.Time/time.Second > video[i].Time/time.Second) {
				t.Errorf("the frame at %v has Key %v", f.Time, f.Key)
			}
		}
		if length := s.out.lastTime().Seconds(); float64(bits) > 100_000*(length+1) {
			t.Errorf("%d bits in %.1f s", bits, length)
		}
		audio := s.out.audio()
		samples := len(capturetest.FFmpeg(t, "-i", file, "-vn", "-f", "s8", "-"))
		if length := audio[len(audio)-1].Time - audio[0].Time; (length - measureSamples(int64(samples), 44100)).Abs() > 30*time.Millisecond {
			t.Errorf("%d samples in %v", samples, length)
		}
	})
}

func TestProgramThatIsNoFFmpeg(t *testing.T) {
	if _, err := Start(Config{FFmpeg: "/nonexistent/ffmpeg"}); err == nil || !strings.Contains(err.Error(), "cannot start the video encoder") {
		t.Errorf("a missing program: %v", err)
	}
	p, err := Start(Config{FFmpeg: "false", Sink: func(Frame) {}})
	check(t, err)
	<-p.Done()
	if err := p.Close(); err == nil || !strings.Contains(err.Error(), "3 times within a minute: FFmpeg failed: exit status 1") {
		t.Errorf("a failing program: %v", err)
	}
}

// The children are stopped, so that they cannot notice the end of their pipes.
func TestChildrenDieWithTheNode(t *testing.T) {
	if os.Getenv("LIVE_TEST_NODE") != "" {
		newStudio(t, Config{FFmpeg: "ffmpeg", Encoding: ffmpeg.Encoding{Width: 160, Height: 160}})
		pause(time.Minute)
		return
	}
	node := exec.CommandContext(t.Context(), os.Args[0], "-test.run", t.Name())
	node.Env = append(os.Environ(), "LIVE_TEST_NODE=1")
	check(t, node.Start())
	waitUntil(t, "the encoders run", func() bool { return len(findChildren("pipe:0")) == 2 })
	children := findChildren("pipe:0")
	for _, pid := range children {
		waitUntil(t, "the priority is lower", func() bool { return readStat(pid, 19) >= int(ffmpeg.Encoder) })
		check(t, syscall.Kill(pid, syscall.SIGSTOP))
	}
	check(t, node.Process.Kill())
	if node.Wait() == nil {
		t.Error("the node was not killed")
	}
	for _, pid := range children {
		waitUntil(t, "the child has ended", func() bool { return readProcessFile(pid, "cmdline") == "" })
	}
}
