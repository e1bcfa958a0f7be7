//go:build long && !race && unix

package capture

import (
	"bytes"
	"cmp"
	"errors"
	"image"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/thesyncim/gopus"

	"dragoman/bridge"
	"dragoman/media/recorder/capture/capturetest"
)

// cameraPart captures six seconds of a camera, of which the third and the fourth are paused.
func cameraPart(t *testing.T, color string) string {
	video, audio := capturetest.Video(t, "VP8", color, 160, 90), capturetest.Audio(t, 1000)
	return capture(t, func(r *rig) {
		p := r.publish("Ann", bridge.Camera, live, live)
		p.Send(clipStream("VP8", video))
		p.Send(clipStream("opus", audio))
		time.Sleep(1900 * time.Millisecond) // virtual time
		p.set(muted, muted)
		r.SetPaused(true)
		time.Sleep(2 * second) // virtual time
		r.SetPaused(false)
		p.set(live, live)
		time.Sleep(2100 * time.Millisecond) // virtual time
	})
}

// A real FFmpeg gets SIGTERM, and then finds the disk full. The third attempt joins both parts without their pauses.
func TestPartsSurviveFaults(t *testing.T) {
	dir, later := cameraPart(t, "red"), cameraPart(t, "blue")
	index, _ := os.ReadFile(filepath.Join(later, IndexFile))
	os.WriteFile(filepath.Join(later, IndexFile), bytes.Replace(index, []byte("T00:00:00"), []byte("T00:00:15"), 1), 0o600)
	program, _ := exec.LookPath("ffmpeg")
	for _, format := range []Format{MP4, WebM} {
		os.Remove(filepath.Join(dir, "calls"))
		opts := ComposeOptions{Format: format, Parts: []string{later}, Width: 320, Height: 180}
		opts.FFmpeg = fakeFFmpeg(t, `echo >> ../calls; case $(($(wc -l < ../calls))) in
			2) (until [ -e partial-0 ]; do sleep 0.05; done; kill $$) 2>&- & set -- -readrate 0.05 "$@";;
			3) ln -s /dev/full partial-0;;
			esac; exec '`+program+`' "$@"`)
		for _, full := range []bool{false, true} {
			if _, err := Compose(t.Context(), dir, filepath.Join(dir, "out"), opts); err == nil || IsPermanent(err) || errors.Is(err, syscall.ENOSPC) != full {
				t.Fatalf("%s, disk full %v: %v", format, full, err)
			}
		}
		out := compose(t, dir, opts)
		checkSync(t, out, image.Pt(10, 10), 2*second)
		if beeps := capturetest.Beeps(t, out, 1000, 0, time.Minute); len(beeps) != 4 || beeps[3].Round(100*time.Millisecond) != 6*second+capturetest.SignalAt {
			t.Errorf("%s: beeps at %v", format, beeps)
		}
		for at, want := range map[time.Duration]string{3: "red", 7: "blue"} {
			if got := capturetest.ColorAt(capturetest.Frame(t, out, at*second, 320, 180), 10, 10); got != want {
				t.Errorf("%s at %d s: %s, want %s", format, at, got, want)
			}
		}
	}
}

func TestStereoStaysStereo(t *testing.T) {
	e, _ := gopus.NewEncoder(gopus.EncoderConfig{SampleRate: opusRate, Channels: 2, Application: gopus.ApplicationAudio})
	pcm := make([]float32, 2*960)
	for i := range 960 {
		pcm[2*i] = float32(0.3 * math.Sin(2*math.Pi*float64(i)/48))
	}
	dir := capture(t, func(r *rig) {
		r.publish("Ann", bridge.Camera, live, absent).Send(stream{Codec: "opus", Interval: audioFrame, Frame: func(time.Duration) []byte {
			packet, _ := e.EncodeFloat32(pcm)
			return packet
		}})
		time.Sleep(2 * second) // virtual time
	})
	for _, format := range []Format{MP4, Ogg, MP3} {
		var peaks [2]int8
		out := compose(t, dir, ComposeOptions{Format: format, Width: 160, Height: 160})
		for i, v := range capturetest.FFmpeg(t, "-i", out, "-ss", "0.5", "-t", "1", "-ac", "2", "-f", "s8", "-") {
			peaks[i%2] = max(peaks[i%2], int8(v))
		}
		if peaks[0] < 30 || peaks[1] > 3 {
			t.Errorf("%s: the channels have the peaks %v", format, peaks)
		}
	}
}

// The pieces have three frame rates: names alone, slides with a camera, and the camera alone.
func TestScreenStaysReadable(t *testing.T) {
	const ivfHeaders = 44
	text := strings.Repeat(strings.Repeat("13 px text. Il1 O0 rn m 3.1415 (a+b) = the quick brown fox. ", 4)+"\n\n", 20)
	slide := capturetest.FFmpeg(t, "-filter_complex", "color=white:s=1920x1080,drawgrid=w=3:h=2000:c=black,drawbox=y=100:c=white:t=fill,"+
		"drawtext=fontsize=13:x=40:y=140:text='"+text+"'", "-frames:v", "1", "-c:v", "libvpx", "-threads", "1", "-b:v", "20M", "-qmax", "20", "-f", "ivf", "-")[ivfHeaders:]
	video := capturetest.Video(t, "VP8", "green", 320, 180)
	dir := capture(t, func(r *rig) {
		var first *publisher
		for _, name := range []string{"प्रिया शर्मा", "田中 太郎", "김민수", "สมชาย ใจดี", "محمد علي", "שרה (Sarah) 2", "Иван Ελένη Nguyễn", "Zoë 👩‍💻 ❤️", strings.Repeat("عبد الرحمن ", 9)} {
			first = cmp.Or(first, r.publish(name, bridge.Camera, muted, live))
		}
		time.Sleep(2 * second) // virtual time
		first.Send(clipStream("VP8", video))
		screen := r.publish("田中 太郎", bridge.Screen, absent, live)
		screen.Send(stream{Codec: "VP8", Interval: second, Frame: func(time.Duration) []byte { return slide }})
		time.Sleep(2 * second) // virtual time
		r.Remove(screen.Publication)
		time.Sleep(second) // virtual time
	})
	out := compose(t, dir, ComposeOptions{Format: MP4})
	img, lines := capturetest.Frame(t, out, 3*second, 1920, 1080), 0
	for x := 1; x < 1664; x++ {
		if img.RGBAAt(x-1, 100).G >= 150 && img.RGBAAt(x, 100).G < 150 {
			lines++
		}
	}
	if lines < 635 {
		t.Errorf("%d of 640 lines of one pixel are visible", lines)
	}
	// Browsers use the first parameter sets for the whole track.
	var sets []string
	for unit := range strings.SplitSeq(string(capturetest.FFmpeg(t, "-i", out, "-c", "copy", "-f", "h264", "-")), "\x00\x00\x01") {
		if unit = strings.TrimRight(unit, "\x00"); unit != "" && (unit[0]&31 == 7 || unit[0]&31 == 8) && !slices.Contains(sets, unit) {
			sets = append(sets, unit)
		}
	}
	if len(sets) != 2 {
		t.Errorf("the parameter sets differ: %x", sets)
	}
}
