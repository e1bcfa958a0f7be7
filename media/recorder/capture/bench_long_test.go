//go:build long && !race && unix

package capture

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/media/frames"
	"dragoman/media/recorder/capture/capturetest"
)

const benchLength = 20 * time.Second

// benchInputs encodes a camera of 720p30 with a swaying subject and sensor noise, 1080p slides at 5 fps, and audio.
func benchInputs(b *testing.B, dir string) {
	const vp8 = "-pix_fmt yuv420p -c:v libvpx -threads 1 -deadline realtime -cpu-used -8 -g 600 -b:v 1500k"
	slide := strings.Repeat(strings.Repeat("Slide %{eif\\:t/10\\:d} has 13 px text. Il1 O0 rn m 3.1415 (a+b) = quick brown fox. ", 3)+"\n\n", 30)
	for name, args := range map[string][2]string{
		"camera.webm": {capturetest.CameraGraph, vp8},
		"screen.webm": {"color=white:s=1920x1080:r=5,drawtext=fontsize=13:x=40:y=40+7*floor(t/10):text='" + slide + "'", vp8},
		MixFile:       {"anoisesrc=c=pink:a=0.2,tremolo=3:1", "-c:a libopus -b:a 48k"},
	} {
		path := filepath.Join(dir, name)
		if _, err := os.Stat(path); err != nil {
			capturetest.FFmpeg(b, append(strings.Fields(args[1]), "-filter_complex", args[0], "-t", seconds(benchLength), path)...)
		}
	}
	layer := filepath.Join(dir, "layer.webm") // the camera's middle simulcast layer
	if _, err := os.Stat(layer); err != nil {
		capturetest.FFmpeg(b, slices.Concat([]string{"-i", filepath.Join(dir, "camera.webm")}, strings.Fields(vp8+" -b:v 500k -s 640x360"), []string{layer})...)
	}
}

// benchCapture returns a capture with a source for each input, "camera", "layer" or "screen".
func benchCapture(b *testing.B, inputs string, kinds []string) string {
	dir := b.TempDir()
	s := &session{index: (&disk{dir: dir, create: createFile, counts: &counters{}}).open(IndexFile)}
	defer s.index.close()
	s.note(0, Event{Type: EventStart, Version: indexVersion})
	os.Symlink(filepath.Join(inputs, MixFile), filepath.Join(dir, MixFile))
	for i, kind := range kinds {
		n, name := i+1, fmt.Sprintf("source-%d-1.webm", i+1)
		os.Symlink(filepath.Join(inputs, kind+extWebM), filepath.Join(dir, name))
		s.note(0, Event{Type: EventSource, Source: n, Participant: bridge.NewParticipantID(), Name: "Jane Doe", Screen: kind == "screen", Video: stateLive})
		s.note(0, Event{Type: EventFile, Source: n, File: name, Video: frames.VP8})
		if kind == "screen" {
			s.note(0, Event{Type: EventSize, Source: n, Width: 1920, Height: 1080})
			s.note(0, Event{Type: EventRate, Source: n, Rate: stillRate})
		} else {
			s.note(0, Event{Type: EventSize, Source: n, Width: 1280, Height: 720})
		}
	}
	s.note(benchLength, Event{Type: EventEnd})
	return dir
}

// BenchmarkCompose reports the CPU time per second of a meeting, FFmpeg included. RECORD_KEEP names a directory that
// keeps the inputs and the results.
func BenchmarkCompose(b *testing.B) {
	inputs := cmp.Or(os.Getenv("RECORD_KEEP"), b.TempDir())
	benchInputs(b, inputs)
	for _, c := range []struct {
		name, sources string
		opts          ComposeOptions
	}{
		{name: "slides", sources: "screen"},
		{name: "talk", sources: "camera screen"},
		{name: "talk720p", sources: "camera screen", opts: ComposeOptions{Width: 1280, Height: 720}},
		{name: "five", sources: strings.Repeat("camera ", 5)},
		{name: "fiveSimulcast", sources: strings.Repeat("layer ", 5)},
		{name: "five1080p", sources: strings.Repeat("camera ", 5), opts: ComposeOptions{Width: 1920, Height: 1080}},
	} {
		b.Run(c.name, func(b *testing.B) {
			dir, start, size := benchCapture(b, inputs, strings.Fields(c.sources)), totalCPU(), int64(0)
			for b.Loop() {
				result, err := Compose(b.Context(), dir, filepath.Join(inputs, c.name+extMP4), c.opts)
				if size = result.Size; err != nil || len(result.Warnings) > 0 {
					b.Fatal(result.Warnings, err)
				}
			}
			b.ReportMetric((totalCPU()-start).Seconds()/float64(b.N)/benchLength.Seconds(), "cores")
			b.ReportMetric(float64(size)/125/benchLength.Seconds(), "kbit/s")
		})
	}
}

// totalCPU returns the CPU time of this process and its finished children.
func totalCPU() (sum time.Duration) {
	for _, who := range []int{syscall.RUSAGE_SELF, syscall.RUSAGE_CHILDREN} {
		var u syscall.Rusage
		syscall.Getrusage(who, &u)
		sum += time.Duration(u.Utime.Nano() + u.Stime.Nano())
	}
	return sum
}
