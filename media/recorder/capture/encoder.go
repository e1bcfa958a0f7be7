package capture

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"

	"dragoman/media/ffmpeg"
)

// EncoderOptions tunes the encoders of a composition. Zero values select the defaults.
type EncoderOptions struct {
	VideoBitrate    int     // upper limit, 50 to 100 000 kbit/s; default none
	KeyFrameSeconds float64 // at most 600; default 2, or 10 for slides
	Profile         string  // of H.264: baseline, main or high; default high
	AudioBitrate    int     // 16 to 320 kbit/s; default 96, or 160 for stereo
	SampleRate      int     // Hz; default 48000
}

func (o EncoderOptions) audioArgs(format Format, channels uint8) []string {
	bitrate := cmp.Or(o.AudioBitrate, 32+64*int(channels))
	args := []string{"-b:a", fmt.Sprint(bitrate, "k"), "-ar", strconv.Itoa(cmp.Or(o.SampleRate, 48000))}
	switch format {
	case WebM:
		return []string{"-c:a", "copy"}
	case MP3:
		return append(args, "-c:a", "libmp3lame")
	default:
		return append(args, "-c:a", "aac", "-aac_coder", "fast")
	}
}

// encoderArgs returns the output options for a piece.
func (c *composer) encoderArgs(p piece) []string {
	o := c.opts.Encoder
	keySeconds, subpixel, quantizer := 2.0, 1, "26"
	if p.rate < c.opts.FrameRate { // key frames are most of the size of slides, and little moves
		keySeconds, subpixel = 10, 0
	} else if c.enlarged && !slices.ContainsFunc(p.shots, func(s shot) bool { return s.Screen }) {
		quantizer = "29" // the same quality as at the default size
	}
	interval := max(1, int(cmp.Or(o.KeyFrameSeconds, keySeconds)*float64(p.rate)))
	args := []string{"-frames:v", strconv.Itoa(p.frames), "-r", strconv.Itoa(p.rate), "-g", strconv.Itoa(interval), "-pix_fmt", "yuv420p"}
	if c.opts.Format == WebM {
		return append(args, "-c:v", "libvpx", "-deadline", "realtime", "-cpu-used", "-8",
			"-b:v", fmt.Sprint(cmp.Or(o.VideoBitrate, 1500), "k"), "-f", "webm")
	}
	if o.VideoBitrate == 0 {
		args = append(args, "-qp", quantizer) // rate control would search for motion a second time
	} else {
		args = append(args, "-crf", "25", "-maxrate", fmt.Sprint(o.VideoBitrate, "k"), "-bufsize", fmt.Sprint(2*o.VideoBitrate, "k"))
	}
	// stitchable, fps and force-cfr give all pieces the same parameter sets, of which an MP4 track has one pair.
	profile := cmp.Or(o.Profile, "high")
	params := fmt.Sprintf("%s:subme=%d:stitchable=1:fps=%d:force-cfr=1", ffmpeg.X264Tools(profile), subpixel, c.opts.FrameRate)
	return append(args, "-c:v", "libx264", "-preset", "ultrafast", "-profile:v", profile, "-x264-params", params,
		"-video_track_timescale", strconv.Itoa(1000*c.opts.FrameRate), "-f", "mp4")
}

// encoderThreads returns the number of threads of a video encoder. A second one costs CPU time, so it is only for a short
// recording that leaves workers unused. The threads of libvpx spin while they wait, which stalls it on a busy host.
func (c *composer) encoderThreads() string {
	if c.opts.Format == MP4 && 2*len(c.pieces) <= c.opts.Workers {
		return "2"
	}
	return "1"
}
