//go:build long && !race

package capture

import (
	"bytes"
	"image"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge"
	"dragoman/media/frames/framestest"
	"dragoman/media/recorder/capture/capturetest"
)

const second = time.Second

func clipStream(codec string, clip capturetest.Clip) stream {
	return stream{Codec: codec, Interval: clip.Interval, Frame: clip.At}
}

// capture runs a meeting in virtual time and returns its directory. RECORD_KEEP names a directory for a copy.
func capture(t *testing.T, meeting func(*rig)) string {
	dir := filepath.Join(t.TempDir(), "it's a [dir]; with: 'quotes'")
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, createFile)
		meeting(r)
		r.finish()
		if err := os.CopyFS(dir, os.DirFS(r.dir)); err != nil {
			t.Fatal(err)
		}
	})
	if keep := os.Getenv("RECORD_KEEP"); keep != "" {
		t.Cleanup(func() { os.CopyFS(filepath.Join(keep, t.Name()), os.DirFS(dir)) })
	}
	return dir
}

func compose(t *testing.T, dir string, opts ComposeOptions, warnings ...string) string {
	t.Helper()
	out := filepath.Join(dir, "out-"+string(opts.Layout)+"."+string(opts.Format))
	result, err := Compose(t.Context(), dir, out, opts)
	if err != nil || !regexp.MustCompile("^"+strings.Join(warnings, "\n")+"$").MatchString(strings.Join(result.Warnings, "\n")) {
		t.Fatalf("%+v, %v", result, err)
	}
	return out
}

func checkSync(t *testing.T, file string, p image.Point, from time.Duration) {
	t.Helper()
	flashes, beeps := capturetest.Flashes(t, file, p, from, 6*second), capturetest.Beeps(t, file, 1000, from, 6*second)
	offset := capturetest.LargestOffset(t, flashes, beeps)
	if t.Logf("%s from %v: the beep follows the flash by %v", filepath.Base(file), from, offset); offset.Abs() > 80*time.Millisecond {
		t.Errorf("flashes at %v, beeps at %v", flashes, beeps)
	}
}

func liveHeap() uint64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&m)
	return m.HeapAlloc
}

// The two RTP clocks are 600 ppm apart, which adds up to 360 ms. Video is sent 200 ms later than audio.
func TestTenMinutesStayInSync(t *testing.T) {
	const length = 10*time.Minute + 10*second
	video, audio := capturetest.Video(t, "VP8", "blue", 160, 90), capturetest.Audio(t, 1000)
	dir := capture(t, func(r *rig) {
		p := r.publish("Ann", bridge.Camera, live, live)
		v, a := clipStream("VP8", video), clipStream("opus", audio)
		v.Latency, v.Drift, v.Delay = 220*time.Millisecond, 300e-6, framestest.Retransmitted(0.05)
		a.Latency, a.Drift, a.Delay = 20*time.Millisecond, -300e-6, framestest.Retransmitted(0.05)
		a.Frame = func(at time.Duration) []byte {
			if at > 10*second && at < length-12*second {
				return []byte{0x78} // DTX
			}
			return audio.At(at)
		}
		p.Send(v)
		p.Send(a)
		time.Sleep(time.Minute) // virtual time
		before := liveHeap()
		time.Sleep(4 * time.Minute) // virtual time
		p.set(muted, live)
		time.Sleep(33333 * time.Millisecond) // virtual time
		p.set(live, live)
		time.Sleep(length - time.Since(r.start)) // virtual time
		if after := liveHeap(); after > before+256<<10 {
			t.Errorf("the heap has grown from %d to %d bytes", before, after)
		}
	})
	out := compose(t, dir, ComposeOptions{Format: MP4, Layout: Single, Width: 160, Height: 160, FrameRate: 25})
	for _, file := range []string{out, filepath.Join(dir, "source-1-1.webm")} {
		checkSync(t, file, image.Pt(10, 50), 0)
		checkSync(t, file, image.Pt(10, 50), 10*time.Minute)
	}
}

// Each codec changes its resolution and aspect ratio, rests for 4 s like a static screen, and is cut off like a crash.
func TestCodecs(t *testing.T) {
	audio := capturetest.Audio(t, 1000)
	for _, codec := range []string{"VP8", "VP9", "AV1", "H264"} {
		t.Run(codec, func(t *testing.T) {
			clips := []capturetest.Clip{
				capturetest.Video(t, codec, "red", 160, 90), capturetest.Video(t, codec, "green", 320, 180), capturetest.Video(t, codec, "blue", 120, 160),
			}
			dir := capture(t, func(r *rig) {
				p := r.publish("Ann", bridge.Camera, live, live)
				p.Send(clipStream("opus", audio))
				p.Send(stream{Codec: codec, Interval: capturetest.VideoInterval, Frame: func(at time.Duration) []byte {
					if at >= 8*second && at < 12*second {
						return nil
					}
					return clips[min(int(at/(4*second)), 2)].At(at)
				}})
				time.Sleep(10 * second) // virtual time
				p.Name = "Ann B."       // starts a scene during the rest
				p.set(live, live)
				time.Sleep(5 * second) // virtual time
			})
			x, _ := ReadIndex(dir)
			file := filepath.Join(dir, x.Files[0].Name)
			if len(x.Files) != 1 || len(eventsOf(x, EventGap)) != 0 || len(eventsOf(x, EventSize)) != 3 {
				t.Fatalf("%+v", x)
			}
			checkSync(t, file, image.Pt(4, 4), 0)
			os.Truncate(file, x.Files[0].Size-3000)
			if _, err := Repair(dir); err != nil {
				t.Fatal(err)
			}
			capturetest.FFmpeg(t, "-i", file, "-f", "null", "-")
			out := compose(t, dir, ComposeOptions{Format: MP4, Layout: Grid, Width: 320, Height: 180})
			checkSync(t, out, image.Pt(10, 10), 0)
			for at, want := range map[time.Duration]string{1: "red red", 5: "green green", 9: "green green", 11: "green green", 13: "dark blue"} {
				img := capturetest.Frame(t, out, at*second, 320, 180)
				if got := capturetest.ColorAt(img, 10, 10) + " " + capturetest.ColorAt(img, 160, 10); got != want {
					t.Errorf("at %d s: %s, want %s", at, got, want)
				}
			}
		})
	}
}

func TestComposeMeeting(t *testing.T) {
	clips := map[string]capturetest.Clip{}
	for _, color := range []string{"red", "green", "blue", "purple"} {
		clips[color] = capturetest.Video(t, "VP8", color, 320, 180)
	}
	audio := capturetest.Audio(t, 1000)
	dir := capture(t, func(r *rig) {
		join := func(name, color string, kind bridge.Source) *publisher {
			p := r.publish(name, kind, live, live)
			p.Send(clipStream("VP8", clips[color]))
			return p
		}
		ann, ben := join("Ann", "red", bridge.Camera), join("x':textfile=../index.jsonl,%{pts}\n$(id) \\", "green", bridge.Camera)
		ann.Send(clipStream("opus", audio))
		time.Sleep(2 * second) // virtual time
		r.SetSpeaker(ben.Participant)
		cem := join("Cem Çelik with a name that is much longer than the tile is wide", "blue", bridge.Camera)
		time.Sleep(2 * second) // virtual time
		screen := join("Ann", "purple", bridge.Screen)
		time.Sleep(2 * second) // virtual time
		r.Remove(screen.Publication)
		ben.set(live, muted)
		time.Sleep(2 * second) // virtual time
		r.Remove(cem.Publication)
		bad := r.publish("Damaged", bridge.Camera, absent, live)
		bad.Send(stream{Codec: "VP8", Interval: capturetest.VideoInterval, Frame: func(time.Duration) []byte {
			return []byte{0xf0, 0xff, 0xff, 0x9d, 0x01, 0x2a, 64, 1, 180, 0, 1, 2, 3} // the first partition exceeds the frame
		}})
		time.Sleep(2 * second) // virtual time
	})
	type probe struct {
		at    time.Duration
		x, y  int
		color string
	}
	probes := map[Layout][]probe{
		Grid: {
			{1, 10, 100, "red"},
			{1, 330, 100, "green"},
			{3, 10, 10, "red"},
			{3, 170, 190, "blue"},
			{5, 10, 50, "purple"},
			{5, 520, 80, "red"},
			{7, 10, 10, "red"},
			{7, 330, 10, "dark"},
			{9, 10, 10, "red"},
		},
		Speaker:       {{1, 10, 50, "red"}, {3, 10, 50, "green"}, {3, 520, 115, "red"}, {5, 10, 50, "purple"}, {7, 10, 50, "dark"}},
		SingleSpeaker: {{1, 630, 10, "red"}, {3, 630, 10, "green"}, {5, 630, 10, "purple"}},
	}
	for _, layout := range []Layout{Grid, Speaker, SingleSpeaker} {
		var warnings []string
		switch layout {
		case Grid:
			warnings = []string{"(some frames cannot be decoded and were left out\n)?part of source-5-1.webm .* left out"} // by the version of FFmpeg
		case Speaker:
			warnings = []string{"part of source-5-1.webm cannot be read and was left out"}
			os.WriteFile(filepath.Join(dir, "source-5-1.webm"), []byte("no WebM"), 0o600)
		}
		out := compose(t, dir, ComposeOptions{Format: MP4, Layout: layout, Width: 640, Height: 360, FrameRate: 15}, warnings...)
		for _, p := range probes[layout] {
			if got := capturetest.ColorAt(capturetest.Frame(t, out, p.at*second, 640, 360), p.x, p.y); got != p.color {
				t.Errorf("%s: %+v is %s", layout, p, got)
			}
		}
		if frames := capturetest.FFmpeg(t, "-i", out, "-an", "-c", "copy", "-f", "framecrc", "-"); bytes.Count(frames, []byte("\n0,")) != 150 {
			t.Errorf("%s has %d frames", layout, bytes.Count(frames, []byte("\n0,")))
		}
	}
	for _, format := range []Format{Ogg, MP3, AudioMP4} {
		if beeps := capturetest.Beeps(t, compose(t, dir, ComposeOptions{Format: format}), 1000, 0, time.Minute); len(beeps) != 5 {
			t.Errorf("%s: beeps at %v", format, beeps)
		}
	}
}

// All shots but the first start in the middle of a piece, and between two key frames.
func TestShotsStayInSync(t *testing.T) {
	red, blue, audio := capturetest.Video(t, "VP8", "red", 160, 90), capturetest.Video(t, "VP8", "blue", 160, 90), capturetest.Audio(t, 1000)
	dir := capture(t, func(r *rig) {
		ann, ben := r.publish("Ann", bridge.Camera, live, live), r.publish("Ben", bridge.Camera, absent, live)
		ann.Send(clipStream("opus", audio))
		ann.Send(clipStream("VP8", red))
		ben.Send(clipStream("VP8", blue))
		for _, p := range []*publisher{ann, ben, ann, ben} {
			r.SetSpeaker(p.Participant)
			time.Sleep(2130 * time.Millisecond) // virtual time
		}
	})
	out := compose(t, dir, ComposeOptions{Format: MP4, Layout: Speaker, Width: 320, Height: 180})
	checkSync(t, out, image.Pt(10, 30), 2*second)
	for at, want := range map[time.Duration]string{2080: "red", 2130: "blue", 4220: "blue", 4260: "red"} {
		if got := capturetest.ColorAt(capturetest.Frame(t, out, at*time.Millisecond, 320, 180), 10, 30); got != want {
			t.Errorf("at %d ms: %s, want %s", at, got, want)
		}
	}
}
