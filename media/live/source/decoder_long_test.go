//go:build long

package source

import (
	"fmt"
	"image"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"dragoman/media/ffmpeg"
	"dragoman/media/frames/framestest"
	"dragoman/media/h264/h264test"
	"dragoman/media/recorder/capture/capturetest"
)

// forEachFFmpeg runs a test in real time with the system's FFmpeg, and with that of `make ffmpeg-whip` if it needed another.
func forEachFFmpeg(t *testing.T, test func(t *testing.T, runner *ffmpeg.Runner)) {
	newer, _ := filepath.Glob("../../../bin/ffmpeg/bin/ffmpeg")
	for i, program := range append([]string{"ffmpeg"}, newer...) {
		t.Run([]string{"system", "newer"}[i], func(t *testing.T) {
			runner := &ffmpeg.Runner{Program: program}
			t.Cleanup(func() {
				if n := runner.Children(); n != 0 {
					t.Errorf("%d decoders outlive their group", n)
				}
			})
			test(t, runner)
		})
	}
}

// TestEveryCodec plays clips with a flash and a beep. Each loop of the clip has another resolution.
func TestEveryCodec(t *testing.T) {
	audio := capturetest.Audio(t, 1000)
	for _, codec := range []string{"VP8", "VP9", "AV1", "H264"} {
		t.Run(codec, func(t *testing.T) {
			clips := []capturetest.Clip{capturetest.Video(t, codec, "red", 320, 180), capturetest.Video(t, codec, "red", 160, 90)}
			forEachFFmpeg(t, func(t *testing.T, runner *ffmpeg.Runner) {
				r := newRig(t, runner.Start)
				p := r.newPublisher().set(live, live)
				r.Show(p.ID, image.Pt(256, 256))
				p.Send(framestest.Stream{Codec: "opus", Interval: audio.Interval, Frame: audio.At, Delay: framestest.Retransmitted(0.05)})
				p.Send(framestest.Stream{Codec: codec, Interval: tick, Delay: framestest.Retransmitted(0.05), Frame: func(at time.Duration) []byte {
					return clips[(at+tick/2)/capturetest.Period%2].At(at)
				}})
				r.run(2*time.Second, nil)
				flashes := watchFlashes(r, p, 6*time.Second)
				beeps, _ := r.heard()
				offset := capturetest.LargestOffset(t, flashes, beeps)
				t.Logf("the audio is up to %v later; the decoder took %v", offset, runner.CPUTime())
				if offset.Abs() > maxSyncError || len(flashes) != 3 || r.Stats() != (Stats{}) || runner.Children() != 1 {
					t.Errorf("flashes at %v, beeps at %v; %+v", flashes, beeps, r.Stats())
				}
			})
		})
	}
}

// watchFlashes returns when a red clip turns white.
func watchFlashes(r *rig, p *publisher, length time.Duration) (flashes []time.Duration) {
	wasWhite := false
	r.run(length, func(now time.Duration) {
		r.View(p.ID, func(img Image) {
			c := img.YCbCrAt(250, 140)
			isWhite, isRed := c.Y > 225 && c.Y < 245, c.Y > 75 && c.Y < 88 && c.Cr > 230
			if !isWhite && !isRed || img.Rect.Size() != image.Pt(256, 144) {
				r.t.Errorf("at %v, an image of %v has the color %v", now, img.Rect, c)
			}
			if isWhite && !wasWhite {
				flashes = append(flashes, now)
			}
			wasWhite = isWhite
		})
	})
	return flashes
}

// TestGeneratedH264 plays streams with B-frames, recovery points and unusual framing, and loses one of their frames.
func TestGeneratedH264(t *testing.T) {
	for _, seed := range []uint64{0, 2, 3, 6, 7} {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			s := h264test.Generate(t, seed)
			t.Log(s)
			s.Frames[80].Packets[0].Payload = nil
			forEachFFmpeg(t, func(t *testing.T, runner *ffmpeg.Runner) { playGenerated(t, runner, s) })
		})
	}
}

func playGenerated(t *testing.T, runner *ffmpeg.Runner, s *h264test.Stream) {
	r := newRig(t, runner.Start)
	p := r.newPublisher().set(absent, live)
	r.Show(p.ID, image.Pt(256, 1000))
	r.net.Go(func() { p.SendH264(s, true) })
	var (
		file [][]byte // joined later, because large copies would delay the ticks
		due  []int    // for each image, the number of the frame that should be shown
	)
	r.run(h264test.Length*tick, func(now time.Duration) {
		latency := r.findLatency(r.pubs[p.ID])
		r.View(p.ID, func(img Image) {
			if file == nil {
				file = append(file, fmt.Appendf(nil, "YUV4MPEG2 W%d H%d F25:1 C420\n", img.Rect.Dx(), img.Rect.Dy()))
			}
			file, due = append(file, slices.Concat([]byte("FRAME\n"), img.Y, img.Cb, img.Cr)), append(due, int((now-latency+tick/2)/tick))
		})
	})
	path := filepath.Join(t.TempDir(), "images.y4m")
	if err := os.WriteFile(path, slices.Concat(file...), 0o600); err != nil {
		t.Fatal(err)
	}
	numbers, inSync := s.ReadNumbers(t, path), 0
	for i, n := range numbers {
		if max(n-due[i], due[i]-n) <= 1 {
			inSync++
		}
	}
	t.Logf("%d of %d in sync; %+v", inSync, len(numbers), r.Stats())
	if slices.Min(numbers) < 0 || !slices.IsSorted(numbers) || inSync < h264test.Length/2 || r.Stats().Failures > 0 || r.Stats().Gaps != 1 {
		t.Errorf("shown: %v\ndue: %v\n%+v", numbers, due, r.Stats())
	}
}

// A static screen may send nothing after its key frame, so FFmpeg must not wait for more input.
func TestSingleFrameIsDecoded(t *testing.T) {
	for _, codec := range []string{"VP8", "VP9", "AV1", "H264"} {
		t.Run(codec, func(t *testing.T) {
			clip := capturetest.Video(t, codec, "red", 90, 160)
			forEachFFmpeg(t, func(t *testing.T, runner *ffmpeg.Runner) {
				r := newRig(t, runner.Start)
				p := r.newPublisher().set(absent, live)
				r.Show(p.ID, image.Pt(128, 128))
				p.Send(framestest.Stream{Codec: codec, Interval: tick, Frame: func(at time.Duration) []byte {
					if at >= tick {
						return nil
					}
					return clip.At(0)
				}})
				var size image.Point
				for size.X == 0 && r.now() < 10*time.Second {
					r.run(tick, nil)
					size, _, _ = p.look()
				}
				if size != image.Pt(72, 128) || r.Stats() != (Stats{}) {
					t.Errorf("an image of %v; %+v", size, r.Stats())
				}
			})
		})
	}
}
