// Package capturetest encodes test clips with a flash and a beep, and finds them again in recordings. It needs FFmpeg.
package capturetest

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"image"
	"math"
	"os/exec"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/thesyncim/gopus"
)

// A clip lasts Period and can be looped. Its flash and its beep start at SignalAt and last 200 ms.
const (
	Period        = 2 * time.Second
	SignalAt      = 600 * time.Millisecond
	VideoInterval = 40 * time.Millisecond
	AudioInterval = 20 * time.Millisecond

	signalLength = 200 * time.Millisecond
)

// CameraGraph is a filter graph for a camera of 720p30 with a swaying subject and sensor noise.
const CameraGraph = "mandelbrot=r=30:s=1280x720:start_scale=0.01" + texture + "[a];" +
	"mandelbrot=r=30:s=560x640:start_scale=0.3" + texture + ",rotate=0.06*sin(2*t),crop=480:560[b];" +
	"[a][b]overlay=400+30*sin(t):160,noise=alls=4:allf=t"

const texture = ",trim=end_frame=1,format=yuv420p,gblur=1.5,eq=0.6:0:0.4,loop=-1:1,setpts=N/30/TB"

// Clip is a sequence of encoded frames.
type Clip struct {
	Interval time.Duration
	Frames   [][]byte
}

// At returns the frame of the looped clip that is nearest to a time.
func (c Clip) At(at time.Duration) []byte {
	return c.Frames[int((at+c.Interval/2)/c.Interval)%len(c.Frames)]
}

// FFmpeg runs FFmpeg and returns its output. It fails the test at any error message.
func FFmpeg(tb testing.TB, args ...string) []byte {
	tb.Helper()
	cmd := exec.CommandContext(tb.Context(), "ffmpeg", append([]string{"-nostdin", "-loglevel", "error", "-y"}, args...)...)
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil || stderr.Len() > 0 {
		tb.Fatalf("ffmpeg %s (install it with `make ffmpeg`): %v: %.2000s", strings.Join(args, " "), err, &stderr)
	}
	return out
}

// Video encodes a clip of a color with a moving pattern in its center, and a key frame every second. codec is "VP8",
// "VP9", "AV1" or "H264".
func Video(tb testing.TB, codec, color string, width, height int) Clip {
	tb.Helper()
	encoder := map[string]string{
		"VP8": "libvpx -deadline realtime -cpu-used 8", "VP9": "libvpx-vp9 -deadline realtime -cpu-used 8 -lag-in-frames 0",
		"AV1":  "libaom-av1 -usage realtime -cpu-used 8 -lag-in-frames 0",
		"H264": "libx264 -preset ultrafast -tune zerolatency -profile:v baseline -x264-params aud=1:scenecut=0:slices=2",
	}[codec]
	graph := fmt.Sprintf("color=%s:s=%dx%d:r=25[a];testsrc2=s=%dx%d:r=25[b];[a][b]overlay=(W-w)/2:(H-h)/2,"+
		"drawbox=c=white:t=fill:enable='between(n,15,19)',format=yuv420p", color, width, height, width/4*2, height/4*2)
	args := append([]string{"-filter_complex", graph, "-frames:v", "50", "-g", "25", "-keyint_min", "25", "-b:v", "800k", "-c:v"},
		strings.Fields(encoder)...)
	clip := Clip{Interval: VideoInterval}
	if codec == "H264" {
		clip.Frames = bytes.Split(FFmpeg(tb, append(args, "-f", "h264", "-")...), []byte{0, 0, 0, 1, 9})[1:]
		for i, f := range clip.Frames {
			clip.Frames[i] = f[1:] // the rest of the access unit delimiter
		}
		return clip
	}
	clip.Frames = SplitIVF(FFmpeg(tb, append(args, "-f", "ivf", "-")...))
	return clip
}

// SplitIVF returns the frames of an IVF file.
func SplitIVF(ivf []byte) (frames [][]byte) {
	const fileHeader, frameHeader = 32, 12
	for ivf = ivf[fileHeader:]; len(ivf) > 0; {
		end := frameHeader + binary.LittleEndian.Uint32(ivf)
		frames, ivf = append(frames, ivf[frameHeader:end]), ivf[end:]
	}
	return frames
}

// Audio encodes an Opus clip with a beep of a frequency, in Hz, over a faint tone.
func Audio(tb testing.TB, frequency float64) Clip {
	tb.Helper()
	const rate, size = 48000, 960
	e, err := gopus.NewEncoder(gopus.EncoderConfig{SampleRate: rate, Channels: 1, Application: gopus.ApplicationVoIP})
	if err == nil {
		err = e.SetBitrate(32000)
	}
	clip, pcm := Clip{Interval: AudioInterval}, make([]float32, size)
	for at := time.Duration(0); at < Period && err == nil; at += AudioInterval {
		gain := 0.004
		if at >= SignalAt && at < SignalAt+signalLength {
			gain = 0.3
		}
		for i := range pcm {
			pcm[i] = float32(gain * math.Sin(2*math.Pi*frequency*(at.Seconds()+float64(i)/rate)))
		}
		var packet []byte
		packet, err = e.EncodeFloat32(pcm)
		clip.Frames = append(clip.Frames, packet)
	}
	if err != nil {
		tb.Fatal(err)
	}
	return clip
}

func excerpt(file string, from, length time.Duration) []string {
	return []string{"-reinit_filter", "0", "-ss", fmt.Sprint(from.Seconds()), "-i", file, "-t", fmt.Sprint(length.Seconds())}
}

// Flashes returns the times at which the pixels around a point turn white, to 5 ms, in an excerpt of a file.
func Flashes(tb testing.TB, file string, p image.Point, from, length time.Duration) []time.Duration {
	tb.Helper()
	filter := fmt.Sprintf("crop=2:2:%d:%d,scale=1:1,format=gray,fps=200:start_time=0", p.X, p.Y)
	luma := FFmpeg(tb, append(excerpt(file, from, length), "-vf", filter, "-f", "rawvideo", "-")...)
	return findOnsets(len(luma), from, 5*time.Millisecond, func(i int) bool { return luma[i] > 240 }) // yellow is 226
}

// Beeps returns the times at which a tone of a frequency starts, in an excerpt of a file.
func Beeps(tb testing.TB, file string, frequency int, from, length time.Duration) []time.Duration {
	tb.Helper()
	const rate = 8000
	filter := strings.Repeat("bandpass=f="+strconv.Itoa(frequency)+":width_type=h:w=200,", 3) + "aresample=" + strconv.Itoa(rate)
	pcm := FFmpeg(tb, append(excerpt(file, from, length), "-af", filter, "-ac", "1", "-f", "s8", "-")...)
	return findOnsets(len(pcm), from, time.Second/rate, func(i int) bool { return int8(pcm[i]) > 10 })
}

// findOnsets returns the times of the samples that are on after half a second without one. The start of an excerpt
// within a signal does not count.
func findOnsets(n int, from, step time.Duration, on func(i int) bool) (all []time.Duration) {
	last := -400 * time.Millisecond
	for i := range n {
		if at := time.Duration(i) * step; on(i) {
			if at-last > 500*time.Millisecond {
				all = append(all, from+at)
			}
			last = at
		}
	}
	return all
}

// LargestOffset returns the largest distance from a flash to the nearest beep; it is positive if the beep is later. It
// fails the test if there are fewer than two of either.
func LargestOffset(tb testing.TB, flashes, beeps []time.Duration) (largest time.Duration) {
	tb.Helper()
	if len(flashes) < 2 || len(beeps) < 2 {
		tb.Fatalf("flashes at %v, beeps at %v", flashes, beeps)
	}
	for _, flash := range flashes {
		nearest := time.Hour
		for _, beep := range beeps {
			if (beep - flash).Abs() < nearest.Abs() {
				nearest = beep - flash
			}
		}
		if nearest.Abs() > largest.Abs() {
			largest = nearest
		}
	}
	return largest
}

// Frame returns a file's video frame at a time. The size must be the file's.
func Frame(tb testing.TB, file string, at time.Duration, width, height int) *image.RGBA {
	tb.Helper()
	img := image.NewRGBA(image.Rect(0, 0, width, height))
	pix := FFmpeg(tb, append(excerpt(file, at, time.Second), "-frames:v", "1", "-pix_fmt", "rgba", "-f", "rawvideo", "-")...)
	if len(pix) != len(img.Pix) {
		tb.Fatalf("the frame at %v has %d bytes; expected %dx%d pixels", at, len(pix), width, height)
	}
	img.Pix = pix
	return img
}

// ColorAt names the color of a pixel: "red", "green", "blue", "yellow", "purple", "teal", "white" or "dark".
func ColorAt(img *image.RGBA, x, y int) string {
	c, n := img.RGBAAt(x, y), 0
	for i, v := range []uint8{c.R, c.G, c.B} {
		if v > 90 {
			n |= 1 << i
		}
	}
	return [...]string{"dark", "red", "green", "yellow", "blue", "purple", "teal", "white"}[n]
}
