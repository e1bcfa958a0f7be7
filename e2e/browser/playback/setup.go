package playback

import (
	"fmt"
	"os/exec"
	"path/filepath"

	"github.com/chromedp/chromedp"
)

// CameraWidth is the width of the camera of CreateDevices, in pixels.
const CameraWidth = 640

// CreateDevices writes the clips of a camera and a microphone to a directory, and returns Chromium's options for them.
// The video is noisy, so that an encoder reaches its bitrate limit. The audio never pauses.
func CreateDevices(dir string) ([]chromedp.ExecAllocatorOption, error) {
	video, audio := filepath.Join(dir, "camera.y4m"), filepath.Join(dir, "microphone.wav")
	out, err := exec.Command("ffmpeg", "-v", "error",
		"-f", "lavfi", "-i", fmt.Sprintf("testsrc2=size=%dx360:rate=15:duration=4,noise=c0_strength=10:c0_flags=t", CameraWidth),
		"-f", "lavfi", "-i", "aevalsrc='(mod(180*t,1)-0.5)*(0.4+0.25*sin(8*PI*t))':sample_rate=48000:duration=4",
		"-map", "0", "-pix_fmt", "yuv420p", video, "-map", "1", "-bitexact", audio).CombinedOutput()
	if err != nil {
		return nil, fmt.Errorf("create the clips with ffmpeg: %w: %s", err, out)
	}
	return []chromedp.ExecAllocatorOption{
		chromedp.Flag("use-file-for-fake-video-capture", video),
		chromedp.Flag("use-file-for-fake-audio-capture", audio),
		chromedp.Flag("audio-buffer-size", "960"), // 20 ms; a larger buffer adds to the playout delay
	}, nil
}

// Qdisc returns tc's arguments for a slow line: a token bucket with a queue of 300 ms.
func Qdisc(kbps int) string { return fmt.Sprintf("tbf rate %dkbit burst 4kb latency 300ms", kbps) }
