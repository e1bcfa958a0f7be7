package ffmpeg

import (
	"fmt"
	"slices"
)

// Encoding has the parameters that a user may request. Zero values select the defaults of the caller.
type Encoding struct {
	Width, Height   int     // 160 to 3840 pixels
	FrameRate       int     // 1 to 60
	VideoBitrate    int     // upper limit, 50 to 100 000 kbit/s
	KeyFrameSeconds float64 // at most 600
	Profile         string  // of H.264: baseline, main or high
	AudioBitrate    int     // 16 to 320 kbit/s
	SampleRate      int     // Hz
}

// sampleRates are the rates that both AAC and MP3 support.
var sampleRates = []int{8000, 11025, 12000, 16000, 22050, 24000, 32000, 44100, 48000}

// Validate reports an invalid parameter.
func (o Encoding) Validate() error {
	isOutside := func(n, low, high int) bool { return n != 0 && (n < low || n > high) }
	switch {
	case isOutside(o.Width, 160, 3840) || isOutside(o.Height, 160, 3840):
		return fmt.Errorf("invalid size %dx%d; expected 160 to 3840 pixels", o.Width, o.Height)
	case isOutside(o.FrameRate, 1, 60):
		return fmt.Errorf("invalid frame rate %d; expected 1 to 60", o.FrameRate)
	case isOutside(o.VideoBitrate, 50, 100_000):
		return fmt.Errorf("invalid video bitrate %d; expected 50 to 100000 kbit/s", o.VideoBitrate)
	case !(o.KeyFrameSeconds >= 0 && o.KeyFrameSeconds <= 600): // this form also refuses NaN
		return fmt.Errorf("invalid key frame interval %g; expected at most 600 seconds", o.KeyFrameSeconds)
	case !slices.Contains([]string{"", "baseline", "main", "high"}, o.Profile):
		return fmt.Errorf("invalid H.264 profile %q; expected baseline, main or high", o.Profile)
	case isOutside(o.AudioBitrate, 16, 320):
		return fmt.Errorf("invalid audio bitrate %d; expected 16 to 320 kbit/s", o.AudioBitrate)
	case o.SampleRate != 0 && !slices.Contains(sampleRates, o.SampleRate):
		return fmt.Errorf("invalid sample rate %d; expected one of %v", o.SampleRate, sampleRates)
	}
	return nil
}
