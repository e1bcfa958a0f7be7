package capture

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"dragoman/media/recorder/capture/label"
)

const (
	// partialFile is the output of the running FFmpeg, in the working directory.
	partialFile = "partial"
	// notesSuffix is added to the name of a piece for the file with its fingerprint and its warnings, one per line.
	notesSuffix = ".txt"
)

// piece is a scene as one run of FFmpeg encodes it.
type piece struct {
	scene
	part         *part
	rate, frames int
	screenRate   int    // 0: rate
	name         string // of the file; a hash of its content's description, so that a later attempt can reuse the file
}

// planPieces returns the scenes of all clips, aligned with the frames of the result.
func (c *composer) planPieces() (pieces []piece) {
	rate := time.Duration(c.opts.FrameRate)
	nextFrame := func(at time.Duration) time.Duration { return (at*rate + time.Second - 1) / time.Second }
	var st *stage
	for i, clip := range c.clips {
		if i == 0 || c.clips[i-1].part != clip.part {
			st = newStage(clip.part.Index, &c.opts)
		}
		shift := clip.at - clip.from
		for _, s := range st.planScenes(clip.from, clip.to) {
			first, end := nextFrame(s.from+shift), nextFrame(s.to+shift)
			if first == end {
				continue
			}
			s.from, s.to = (first*time.Second/rate).Round(time.Microsecond)-shift, (end*time.Second/rate).Round(time.Microsecond)-shift
			p := piece{scene: s, part: clip.part, rate: c.opts.FrameRate, frames: int(end - first)}
			if c.adaptsRate {
				p.reduceRate()
			}
			description := fmt.Append(nil, p.part.Start.UnixNano(), p.part.Files, s, c.opts.Width, c.opts.Height, c.opts.Light, c.encoderArgs(p))
			p.name = fmt.Sprintf("piece-%.12x.%s", sha256.Sum256(description), c.opts.Format)
			pieces = append(pieces, p)
		}
	}
	return pieces
}

// renderPieces encodes the pieces that no earlier attempt has finished.
func (c *composer) renderPieces(ctx context.Context) error {
	var missing []piece
	for _, p := range c.pieces {
		cost := c.estimateCost(p)
		c.meter.total += cost
		if found, ok := c.findFinished(p); ok {
			c.meter.reused += cost
			c.warnings.add(found...)
		} else {
			missing = append(missing, p)
		}
		if ctx.Err() != nil {
			return fmt.Errorf("composition stopped: %w", context.Cause(ctx))
		}
	}
	for _, p := range missing {
		if err := c.meter.report(); err != nil {
			return err
		}
		start := time.Now()
		found, err := c.renderPiece(ctx, p)
		if err != nil {
			return err
		}
		if err := c.storePiece(p, found); err != nil {
			return err
		}
		c.warnings.add(found...)
		c.meter.add(c.estimateCost(p), time.Since(start))
	}
	return nil
}

// storePiece makes partialFile the finished piece.
func (c *composer) storePiece(p piece, found warnings) error {
	path := filepath.Join(c.work, p.name)
	if _, err := commitFile(filepath.Join(c.work, partialFile), path); err != nil {
		return err
	}
	sum, err := c.fingerprint(p)
	if err != nil {
		return err
	}
	return os.WriteFile(path+notesSuffix, []byte(sum+"\n"+strings.Join(found, "\n")), 0o600)
}

// findFinished returns the warnings of a piece that an earlier attempt has stored, if the piece is still valid.
func (c *composer) findFinished(p piece) (warnings, bool) {
	notes, err := os.ReadFile(filepath.Join(c.work, p.name+notesSuffix))
	if err != nil {
		return nil, false
	}
	lines := strings.Split(string(notes), "\n")
	sum, err := c.fingerprint(p)
	return lines[1:], err == nil && sum == lines[0]
}

// fingerprint changes if a piece's file is damaged, FFmpeg is replaced, or a missing font is installed.
func (c *composer) fingerprint(p piece) (string, error) {
	program, err := os.Stat(c.opts.FFmpeg)
	if err != nil {
		return "", err
	}
	f, err := os.Open(filepath.Join(c.work, p.name))
	if err != nil {
		return "", err
	}
	defer f.Close()
	complete := make([]bool, len(p.tiles))
	for i, t := range p.tiles {
		if _, complete[i], err = c.drawName(t.name, label.Style{Size: 10, MaxWidth: 1000}); err != nil {
			return "", err
		}
	}
	sum := crc32.NewIEEE()
	_, err = io.Copy(sum, f)
	return fmt.Sprint(sum.Sum32(), program.Size(), program.ModTime().Unix(), complete), err
}

// renderPiece encodes a piece into partialFile. If that fails, it replaces the video that cannot be read and tries again.
func (c *composer) renderPiece(ctx context.Context, p piece) (warnings, error) {
	output := append(c.encoderArgs(p), partialFile)
	found, failure := c.runScene(ctx, p, output)
	if !isRejection(failure) {
		return found, failure
	}
	p.tiles = slices.Clone(p.tiles)
	var omitted warnings
	for i, t := range p.tiles {
		if t.video.file == "" {
			continue
		}
		damaged, err := c.isDamaged(ctx, p, t)
		if err != nil {
			return nil, err
		}
		if damaged {
			omitted.add("part of " + t.video.file + " cannot be read and was left out")
			p.tiles[i].video = video{}
		}
	}
	if len(omitted) == 0 {
		return nil, failure
	}
	found, err := c.runScene(ctx, p, output)
	return append(omitted, found...), err
}

// isDamaged reports whether FFmpeg fails because of a tile's video. A temporary fault must not remove video from the
// result, so FFmpeg has to work without the video immediately before it fails with it.
func (c *composer) isDamaged(ctx context.Context, p piece, t tile) (bool, error) {
	f, err := os.Open(filepath.Join(p.part.dir, t.video.file))
	if err != nil {
		return false, err
	}
	f.Close()
	p.tiles = nil
	if _, err := c.runScene(ctx, p, []string{"-frames:v", "1", "-f", "null", os.DevNull}); err != nil {
		return false, err
	}
	p.tiles = []tile{t}
	if _, err = c.runScene(ctx, p, []string{"-frames:v", strconv.Itoa(p.frames), "-f", "null", os.DevNull}); isRejection(err) {
		return true, nil
	}
	return false, err
}

// commitFile gives a complete file its final name, and returns its size. A power failure leaves no partial file there.
func commitFile(from, to string) (int64, error) {
	f, err := os.OpenFile(from, os.O_RDWR, 0)
	if err != nil {
		return 0, fmt.Errorf("FFmpeg wrote no file: %w", err)
	}
	info, err := f.Stat()
	if err := errors.Join(err, f.Sync(), f.Close()); err != nil {
		return 0, err
	}
	return info.Size(), os.Rename(from, to)
}

// deleteScratch deletes all but the finished pieces from the working directory.
func (c *composer) deleteScratch() error {
	planned := map[string]bool{}
	for _, p := range c.pieces {
		planned[p.name] = true
	}
	entries, err := os.ReadDir(c.work)
	for _, e := range entries {
		if !planned[strings.TrimSuffix(e.Name(), notesSuffix)] {
			err = errors.Join(err, os.RemoveAll(filepath.Join(c.work, e.Name())))
		}
	}
	return err
}
