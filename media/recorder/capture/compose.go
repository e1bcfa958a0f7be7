package capture

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Format is the kind of file that Compose writes.
type Format string

// The formats.
const (
	MP4      Format = "mp4"  // H.264 and AAC
	WebM     Format = "webm" // VP8 and Opus; encodes the video twice
	AudioMP4 Format = "m4a"  // AAC
	MP3      Format = "mp3"
	Ogg      Format = "ogg" // the mix as it is; needs no FFmpeg
)

// workDir holds the intermediate files of a composition, within the capture's directory.
const workDir = "compose.tmp"

// ComposeOptions configures Compose. Zero values select the defaults.
type ComposeOptions struct {
	FFmpeg        string // the program; default "ffmpeg", found in PATH
	Format        Format // default MP4
	Layout        Layout // default Grid
	Light         bool   // a light background instead of a dark one
	Width, Height int    // 160 to 3840 pixels; default 1280x720
	FrameRate     int    // 1 to 60; default 30
	Encoder       EncoderOptions
}

// Composition describes the result of Compose.
type Composition struct {
	Duration time.Duration
	Size     int64    // bytes
	Warnings []string // what was left out, such as video that cannot be decoded
}

// Validate reports an invalid option.
func (o ComposeOptions) Validate() error {
	o.setDefaults()
	switch {
	case !slices.Contains([]Format{MP4, WebM, AudioMP4, MP3, Ogg}, o.Format):
		return fmt.Errorf("invalid format %q; expected mp4, webm, m4a, mp3 or ogg", o.Format)
	case !slices.Contains([]Layout{Grid, Speaker, SingleSpeaker, Single}, o.Layout):
		return fmt.Errorf("invalid layout %q; expected grid, speaker, single-speaker or single", o.Layout)
	case min(o.Width, o.Height) < 160 || max(o.Width, o.Height) > 3840:
		return fmt.Errorf("invalid size %dx%d; expected 160 to 3840 pixels", o.Width, o.Height)
	case o.FrameRate < 1 || o.FrameRate > 60:
		return fmt.Errorf("invalid frame rate %d; expected 1 to 60", o.FrameRate)
	}
	return o.Encoder.validate()
}

func (o *ComposeOptions) setDefaults() {
	o.FFmpeg, o.Format, o.Layout = cmp.Or(o.FFmpeg, "ffmpeg"), cmp.Or(o.Format, MP4), cmp.Or(o.Layout, Grid)
	o.Width, o.Height, o.FrameRate = even(cmp.Or(o.Width, 1280)), even(cmp.Or(o.Height, 720)), cmp.Or(o.FrameRate, 30)
}

// composer is one run of Compose.
type composer struct {
	opts     ComposeOptions
	index    *Index
	work     string // FFmpeg's working directory; it sees only relative, generated file names
	labels   bool   // FFmpeg can draw text
	warnings []string
}

// Compose turns the directory of an ended or repaired capture into one seekable file, which appears at the path out
// only when it is complete. out must be on the file system of dir. FFmpeg runs at the lowest priority and is killed
// when ctx ends. The captured files stay unchanged.
func Compose(ctx context.Context, dir, out string, opts ComposeOptions) (result Composition, err error) {
	if err := opts.Validate(); err != nil {
		return result, err
	}
	opts.setDefaults()
	c := &composer{opts: opts, work: filepath.Join(dir, workDir)}
	if c.index, err = ReadIndex(dir); err != nil {
		return result, err
	}
	if err := c.prepare(); err != nil {
		return result, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(c.work)) }()
	name := "result." + string(opts.Format)
	if err := c.writeResult(ctx, name); err != nil {
		return result, err
	}
	info, err := os.Stat(filepath.Join(c.work, name))
	if err != nil {
		return result, fmt.Errorf("FFmpeg wrote no file: %w", err)
	}
	result = Composition{Duration: c.index.Duration, Size: info.Size(), Warnings: c.warnings}
	return result, os.Rename(filepath.Join(c.work, name), out)
}

// prepare checks the preconditions and creates an empty working directory.
func (c *composer) prepare() (err error) {
	switch {
	case !c.index.Ended:
		return errors.New("cannot compose: the capture has not ended")
	case c.index.Duration < audioFrame, !c.index.HasMix && c.opts.Format != MP4 && c.opts.Format != WebM:
		return errors.New("cannot compose: nothing was captured")
	}
	if c.opts.Format != Ogg {
		if c.opts.FFmpeg, err = exec.LookPath(c.opts.FFmpeg); err == nil {
			c.opts.FFmpeg, err = filepath.Abs(c.opts.FFmpeg)
		}
		if err != nil {
			return fmt.Errorf("cannot compose without FFmpeg: %w", err)
		}
	}
	if err := os.RemoveAll(c.work); err != nil {
		return err
	}
	return os.Mkdir(c.work, 0o700)
}

func (c *composer) writeResult(ctx context.Context, name string) error {
	var args []string
	if c.index.HasMix {
		args = inputArgs("ogg", "../"+MixFile)
	}
	aac := append(c.opts.Encoder.audioArgs("aac"), "-movflags", "+faststart", "-f", "mp4", name)
	switch c.opts.Format {
	case Ogg:
		return copyFile(filepath.Join(c.work, "..", MixFile), filepath.Join(c.work, name))
	case MP3:
		return c.runFFmpeg(ctx, slices.Concat(args, c.opts.Encoder.audioArgs("libmp3lame"), []string{name}))
	case AudioMP4:
		return c.runFFmpeg(ctx, append(args, aac...))
	default:
		list, err := c.renderScenes(ctx)
		if err != nil {
			return err
		}
		output := append([]string{"-c:v", "copy"}, aac...)
		if c.opts.Format == WebM {
			output = []string{"-c:v", "libvpx", "-deadline", "realtime", "-cpu-used", "8", "-b:v", "1500k", "-c:a", "copy", name}
		}
		return c.runFFmpeg(ctx, slices.Concat(args, inputArgs("concat", list), output))
	}
}

// renderScenes encodes each scene into a file, and returns the name of their list for FFmpeg's concat demuxer.
func (c *composer) renderScenes(ctx context.Context) (string, error) {
	c.checkLabels(ctx)
	var list strings.Builder
	rate := time.Duration(c.opts.FrameRate)
	for i, s := range planScenes(c.index, &c.opts) {
		first, end := s.from*rate/time.Second, (s.to*rate+time.Second-1)/time.Second
		if s.to < c.index.Duration {
			end = s.to * rate / time.Second
		}
		if first == end {
			continue
		}
		s.from, s.to = (first * time.Second / rate).Round(time.Microsecond), (end * time.Second / rate).Round(time.Microsecond)
		name := fmt.Sprintf("scene-%d.mp4", i)
		if err := c.renderScene(ctx, s, int(end-first), name); err != nil {
			return "", err
		}
		fmt.Fprintf(&list, "file %s\nduration %s\n", name, seconds(s.to-s.from))
	}
	const name = "scenes.txt"
	return name, os.WriteFile(filepath.Join(c.work, name), []byte(list.String()), 0o600)
}

// renderScene encodes a scene. If that fails, it replaces the video that cannot be read and tries again.
func (c *composer) renderScene(ctx context.Context, s scene, frames int, name string) error {
	encode := append(c.opts.Encoder.videoArgs(c.opts.FrameRate),
		"-frames:v", strconv.Itoa(frames), "-r", strconv.Itoa(c.opts.FrameRate), "-c:v", "libx264", "-preset", "veryfast",
		"-crf", "23", "-bf", "0", "-pix_fmt", "yuv420p",
		"-video_track_timescale", strconv.Itoa(1000*c.opts.FrameRate), name,
	)
	err := c.runScene(ctx, s, encode)
	if err == nil || ctx.Err() != nil {
		return err
	}
	s.tiles = slices.Clone(s.tiles)
	damaged := false
	for i, t := range s.tiles {
		if t.video.file == "" {
			continue
		}
		alone := scene{from: s.from, to: s.to, tiles: []tile{t}}
		if c.runScene(ctx, alone, []string{"-frames:v", strconv.Itoa(frames), "-f", "null", "-"}) != nil {
			c.warn("part of " + t.video.file + " cannot be read and was left out")
			s.tiles[i].video, damaged = video{}, true
		}
	}
	if !damaged {
		return err
	}
	return c.runScene(ctx, s, encode)
}

func (c *composer) warn(text string) {
	if !slices.Contains(c.warnings, text) {
		c.warnings = append(c.warnings, text)
	}
}
