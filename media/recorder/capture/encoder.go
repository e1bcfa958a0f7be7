package capture

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
)

// EncoderOptions tunes the encoders of a composition. Zero values select the defaults.
type EncoderOptions struct {
	VideoBitrate    int     // upper limit, 50 to 100 000 kbit/s; default none
	KeyFrameSeconds float64 // at most 600; default 2
	Profile         string  // of H.264: baseline, main or high; default high
	AudioBitrate    int     // 16 to 320 kbit/s; default 96
	SampleRate      int     // Hz; default 48000
}

// sampleRates are the rates that both AAC and MP3 support.
var sampleRates = []int{8000, 11025, 12000, 16000, 22050, 24000, 32000, 44100, 48000}

func (o EncoderOptions) validate() error {
	switch {
	case o.VideoBitrate != 0 && (o.VideoBitrate < 50 || o.VideoBitrate > 100_000):
		return fmt.Errorf("invalid video bitrate %d; expected 50 to 100000 kbit/s", o.VideoBitrate)
	case !(o.KeyFrameSeconds >= 0 && o.KeyFrameSeconds <= 600): // this form also refuses NaN
		return fmt.Errorf("invalid key frame interval %g; expected at most 600 seconds", o.KeyFrameSeconds)
	case !slices.Contains([]string{"", "baseline", "main", "high"}, o.Profile):
		return fmt.Errorf("invalid H.264 profile %q; expected baseline, main or high", o.Profile)
	case o.AudioBitrate != 0 && (o.AudioBitrate < 16 || o.AudioBitrate > 320):
		return fmt.Errorf("invalid audio bitrate %d; expected 16 to 320 kbit/s", o.AudioBitrate)
	case o.SampleRate != 0 && !slices.Contains(sampleRates, o.SampleRate):
		return fmt.Errorf("invalid sample rate %d; expected one of %v", o.SampleRate, sampleRates)
	}
	return nil
}

func (o EncoderOptions) audioArgs(encoder string) []string {
	return []string{"-c:a", encoder, "-b:a", fmt.Sprint(cmp.Or(o.AudioBitrate, 96), "k"), "-ar", strconv.Itoa(cmp.Or(o.SampleRate, 48000))}
}

func (o EncoderOptions) videoArgs(frameRate int) []string {
	interval := max(1, int(cmp.Or(o.KeyFrameSeconds, 2)*float64(frameRate)))
	args := []string{"-g", strconv.Itoa(interval), "-profile:v", cmp.Or(o.Profile, "high")}
	if o.VideoBitrate != 0 {
		args = append(args, "-maxrate", fmt.Sprint(o.VideoBitrate, "k"), "-bufsize", fmt.Sprint(2*o.VideoBitrate, "k"))
	}
	return args
}
