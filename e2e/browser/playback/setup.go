package playback

import (
	"fmt"
	"os/exec"
	"path/filepath"

	"github.com/chromedp/chromedp"
)

// The widths of cameras, in pixels. Three Spreed pages have six encoders, which two cores carry only with small cameras.
// Chromium does not scale below 320 pixels, so a still smaller camera could not show that it has been slowed down.
const (
	CameraWidth      = 640
	SmallCameraWidth = 480
)

// Devices holds Chromium's options for a camera of 15 fps, and for a microphone that never pauses.
type Devices struct {
	Noisy []chromedp.ExecAllocatorOption // the encoder reaches its bitrate limit
	Plain []chromedp.ExecAllocatorOption // one colour, which saves CPU time where the bitrate does not matter
}

// CreateDevices writes the devices' clips to a directory, for a camera of the given width.
func CreateDevices(dir string, width int) (Devices, error) {
	noisy, plain, audio := filepath.Join(dir, "noisy.y4m"), filepath.Join(dir, "plain.y4m"), filepath.Join(dir, "microphone.wav")
	format := fmt.Sprintf("size=%dx%d:rate=15:duration=4,format=yuv420p", width, width*9/16)
	out, err := exec.Command("ffmpeg", "-v", "error",
		"-f", "lavfi", "-i", "testsrc2="+format+",noise=c0_strength=10:c0_flags=t",
		"-f", "lavfi", "-i", "color=teal:"+format,
		"-f", "lavfi", "-i", "aevalsrc='(mod(180*t,1)-0.5)*(0.4+0.25*sin(8*PI*t))':sample_rate=48000:duration=4",
		"-map", "0", noisy, "-map", "1", plain, "-map", "2", "-bitexact", audio).CombinedOutput()
	if err != nil {
		return Devices{}, fmt.Errorf("create the clips with ffmpeg: %w: %s", err, out)
	}
	options := func(video string) []chromedp.ExecAllocatorOption {
		return []chromedp.ExecAllocatorOption{
			chromedp.Flag("use-file-for-fake-video-capture", video),
			chromedp.Flag("use-file-for-fake-audio-capture", audio),
			chromedp.Flag("audio-buffer-size", "1920"), // 40 ms; a larger buffer adds to the playout delay
		}
	}
	return Devices{Noisy: options(noisy), Plain: options(plain)}, nil
}

// Qdisc returns tc's arguments for a slow line: a token bucket with a queue of 300 ms.
func Qdisc(kbps int) string { return fmt.Sprintf("tbf rate %dkbit burst 4kb latency 300ms", kbps) }
