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
	"strings"
	"sync"
	"time"

	"dragoman/bridge/recording"
	"dragoman/media/ffmpeg"
	"dragoman/media/scene"
	"dragoman/media/scene/label"
)

// Format is the kind of file that Compose writes.
type Format string

// The formats.
const (
	MP4      Format = "mp4"  // H.264 and AAC
	WebM     Format = "webm" // VP8 and Opus
	AudioMP4 Format = "m4a"  // AAC
	MP3      Format = "mp3"
	Ogg      Format = "ogg" // the mix, not transcoded; needs no FFmpeg
)

// workDir holds the intermediate files of a composition, within the capture's directory.
const workDir = "compose.tmp"

// ComposeOptions configures Compose. Zero values select the defaults.
type ComposeOptions struct {
	FFmpeg        string // the program; default "ffmpeg", found in PATH
	Format        Format // default MP4
	Layout        Layout // default Grid
	Light         bool   // a light background instead of a dark one
	Width, Height int    // 160 to 3840 pixels; default 1280x720, or 1920x1080 if a larger screen was shared
	FrameRate     int    // 1 to 60; default 30, and less for slides and large grids
	Encoder       EncoderOptions

	// Parts are the directories of further captures of the same recording, in any order. Their start times place them.
	Parts []string
	// Workers is the number of concurrent runs of FFmpeg; default 1.
	Workers int
	// Progress, if set, is called by each worker before each of its steps. It may block. Compose returns its error.
	Progress func(Progress) error
	// Finished, if set, is called by a worker that has no further step while others continue.
	Finished func(worker int)
}

// Composition describes the result of Compose.
type Composition struct {
	Duration time.Duration
	Size     int64    // bytes
	Warnings []string // what was left out, such as video that cannot be decoded
	Timeline *Timeline
	Omitted  []recording.Loss // the video that cannot be read or decoded; see also ReadLosses
}

// ErrNoFFmpeg means that the program of ComposeOptions.FFmpeg was not found.
var ErrNoFFmpeg = errors.New("cannot compose without FFmpeg")

var errNothingCaptured = errors.New("cannot compose: nothing was captured")

type permanentError struct{ error }

func (e permanentError) Unwrap() error { return e.error }

// IsPermanent reports whether an error of Compose is caused by the options or the captures, so that a retry cannot succeed.
func IsPermanent(err error) bool { return errors.As(err, &permanentError{}) }

// warnings is a list without duplicates.
type warnings []string

func (w *warnings) add(texts ...string) {
	for _, text := range texts {
		if text != "" && !slices.Contains(*w, text) {
			*w = append(*w, text)
		}
	}
}

// Validate reports an invalid option.
func (o ComposeOptions) Validate() error {
	o.setDefaults()
	switch {
	case !slices.Contains([]Format{MP4, WebM, AudioMP4, MP3, Ogg}, o.Format):
		return fmt.Errorf("invalid format %q; expected mp4, webm, m4a, mp3 or ogg", o.Format)
	case o.Layout.Validate() != nil:
		return o.Layout.Validate()
	}
	e := o.Encoder
	return ffmpeg.Encoding{
		Width: max(o.Width, 1), Height: max(o.Height, 1), FrameRate: o.FrameRate, VideoBitrate: e.VideoBitrate,
		KeyFrameSeconds: e.KeyFrameSeconds, Profile: e.Profile, AudioBitrate: e.AudioBitrate, SampleRate: e.SampleRate,
	}.Validate()
}

func (o *ComposeOptions) setDefaults() {
	o.FFmpeg, o.Format, o.Layout = cmp.Or(o.FFmpeg, "ffmpeg"), cmp.Or(o.Format, MP4), cmp.Or(o.Layout, Grid)
	o.FrameRate = cmp.Or(o.FrameRate, fullRate)
	o.Width, o.Height = scene.Even(cmp.Or(o.Width, scene.DefaultWidth)), scene.Even(cmp.Or(o.Height, scene.DefaultHeight))
}

// composer is one run of Compose.
type composer struct {
	opts       ComposeOptions
	parts      []*part
	clips      []clip
	timeline   *Timeline
	pieces     []piece // none for a format without video
	hasAudio   bool
	adaptsRate bool           // no frame rate was requested
	enlarged   bool           // the size was chosen for a screen
	work       string         // FFmpeg's working directory; it sees only relative, generated file names
	painting   sync.Mutex     // guards painter
	painter    *label.Painter // nil until a name is drawn
	meter      meter
	warnings   warnings
}

// Compose turns the directory of an ended or repaired capture into one seekable file, which appears at the path out
// only when it is complete. out must be on the file system of dir. FFmpeg runs at the lowest priority and is killed
// when ctx ends. The captured files stay unchanged, except that Mix is called.
//
// After a crash or an error that is not permanent, the finished video stays in dir, and the next call continues from
// there. Calls for one directory must not be concurrent.
func Compose(ctx context.Context, dir, out string, opts ComposeOptions) (Composition, error) {
	c := &composer{opts: opts, work: filepath.Join(dir, workDir)}
	if err := c.plan(ctx, append([]string{dir}, opts.Parts...)); err != nil {
		if IsPermanent(err) {
			err = errors.Join(err, DiscardWork(dir))
		}
		return Composition{}, err
	}
	if err := c.prepare(); err != nil {
		return Composition{}, err
	}
	size, err := c.writeResult(ctx, out)
	if err != nil {
		return Composition{}, errors.Join(err, c.deleteScratch())
	}
	return Composition{Duration: c.timeline.Duration(), Size: size, Warnings: c.warnings, Timeline: c.timeline, Omitted: c.listOmissions()}, DiscardWork(dir)
}

// DiscardWork deletes the files that an unfinished composition has left in a capture's directory.
func DiscardWork(dir string) error { return os.RemoveAll(filepath.Join(dir, workDir)) }

// plan reads the indexes and decides what the result shows.
func (c *composer) plan(ctx context.Context, dirs []string) (err error) {
	if err := c.opts.Validate(); err != nil {
		return permanentError{err}
	}
	if err := Mix(ctx, MixOptions{}, dirs...); err != nil {
		return err
	}
	if c.parts, err = readParts(dirs); err != nil {
		return err
	}
	if len(c.parts) < len(dirs) {
		c.warnings.add("a part of the recording has no index and was left out")
	}
	if !slices.ContainsFunc(c.parts, func(p *part) bool { return p.Ended }) {
		return errors.New("cannot compose: the capture has not ended")
	}
	c.checkParts()
	c.clips = selectClips(c.parts)
	c.timeline = newTimeline(c.clips)
	c.hasAudio = slices.ContainsFunc(c.parts, func(p *part) bool { return p.HasMix })
	c.meter = meter{notify: c.opts.Progress, total: runCost + joinCost*c.timeline.Duration().Seconds()}
	c.planVideo()
	if len(c.clips) == 0 || len(c.pieces) == 0 && !c.hasAudio {
		return permanentError{errNothingCaptured}
	}
	return nil
}

// planVideo completes the options, and plans the pieces if the format has video.
func (c *composer) planVideo() {
	c.adaptsRate = c.opts.FrameRate == 0
	if c.enlarged = c.opts.Width == 0 && c.opts.Height == 0 && slices.ContainsFunc(c.parts, (*part).hasLargeScreen); c.enlarged {
		c.opts.Width, c.opts.Height = 1920, 1080
	}
	c.opts.setDefaults()
	if c.opts.Format == MP4 || c.opts.Format == WebM {
		c.pieces = c.planPieces()
	}
}

// checkParts warns of media that may be missing.
func (c *composer) checkParts() {
	for i, p := range c.parts {
		if !p.Ended {
			c.warnings.add("a part of the recording was not repaired and may be incomplete")
		}
		if slices.ContainsFunc(p.Events, func(e Event) bool { return e.Reason == errDamaged.Error() }) {
			c.warnings.add("part of the audio cannot be read and was left out")
		}
		if i > 0 && !p.isEmpty() && c.parts[i-1].Duration-p.begin.Sub(c.parts[i-1].begin) > 2*maxOverlap {
			c.warnings.add("the end of a part was left out, because its node hung or the nodes' clocks differ")
		}
	}
}

// prepare finds FFmpeg and creates the working directory.
func (c *composer) prepare() (err error) {
	if c.opts.Format != Ogg {
		if c.opts.FFmpeg, err = exec.LookPath(c.opts.FFmpeg); err == nil {
			c.opts.FFmpeg, err = filepath.Abs(c.opts.FFmpeg)
		}
		if err != nil {
			return fmt.Errorf("%w: %w", ErrNoFFmpeg, err)
		}
	}
	if err := os.MkdirAll(c.work, 0o700); err != nil {
		return err
	}
	for _, p := range c.parts {
		if p.relative, err = relativePath(c.work, p.dir); err != nil {
			return err
		}
	}
	return c.deleteScratch()
}

// relativePath returns the path from one existing directory to another.
func relativePath(from, to string) (_ string, err error) {
	for _, dir := range []*string{&from, &to} {
		if *dir, err = filepath.Abs(*dir); err == nil {
			*dir, err = filepath.EvalSymlinks(*dir)
		}
		if err != nil {
			return "", err
		}
	}
	return filepath.Rel(from, to)
}

// writeResult encodes the video, joins it with the audio, and returns the size of the result.
func (c *composer) writeResult(ctx context.Context, out string) (int64, error) {
	worker, err := c.renderPieces(ctx)
	if err != nil {
		return 0, err
	}
	c.meter.workers = 1
	if err := c.meter.report(worker); err != nil {
		return 0, err
	}
	var inputs, output []string
	if c.hasAudio {
		channels, err := c.joinMixes(ctx)
		if err != nil {
			return 0, err
		}
		if c.opts.Format == Ogg {
			return commitFile(filepath.Join(c.work, joinedMix), out)
		}
		inputs, output = inputArgs("ogg", joinedMix), c.opts.Encoder.audioArgs(c.opts.Format, channels)
	}
	if len(c.pieces) > 0 {
		const name = "pieces.txt"
		var list strings.Builder
		for _, p := range c.pieces {
			fmt.Fprintf(&list, "file %s\nduration %s\n", p.name, seconds(p.to-p.from))
		}
		if err := os.WriteFile(filepath.Join(c.work, name), []byte(list.String()), 0o600); err != nil {
			return 0, err
		}
		inputs, output = append(inputs, inputArgs("concat", name)...), append(output, "-c:v", "copy")
	}
	if c.opts.Format == MP4 || c.opts.Format == AudioMP4 {
		output = append(output, "-movflags", "+faststart", "-f", "mp4")
	}
	name := "result." + string(c.opts.Format)
	found, err := c.runFFmpeg(ctx, slices.Concat(inputs, output, []string{name}))
	if err != nil {
		return 0, err
	}
	c.warnings.add(found...)
	return commitFile(filepath.Join(c.work, name), out)
}
