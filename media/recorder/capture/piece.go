package capture

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"dragoman/media/scene/label"
)

// notesSuffix is added to the name of a piece for the file with its fingerprint and its warnings, one per line.
const notesSuffix = ".txt"

// partialFile returns the output of the running FFmpeg, in the working directory.
func (p *piece) partialFile() string { return fmt.Sprint("partial-", p.worker) }

// renderPieces encodes the pieces that no earlier attempt has finished; see renderConcurrently.
func (c *composer) renderPieces(ctx context.Context) (lastWorker int, err error) {
	var missing []*piece
	for i, p := range c.pieces {
		cost := c.estimateCost(p)
		c.meter.total += cost
		if found, ok := c.findFinished(p); ok {
			c.meter.reused += cost
			c.pieces[i].warnings = found
		} else {
			missing = append(missing, &c.pieces[i])
		}
		if ctx.Err() != nil {
			return 0, fmt.Errorf("composition stopped: %w", context.Cause(ctx))
		}
	}
	lastWorker, err = c.renderConcurrently(ctx, missing)
	for _, p := range c.pieces {
		c.warnings.add(p.warnings...)
	}
	return lastWorker, err
}

// storePiece makes partialFile the finished piece.
func (c *composer) storePiece(p piece) error {
	path := filepath.Join(c.work, p.name)
	if _, err := commitFile(filepath.Join(c.work, p.partialFile()), path); err != nil {
		return err
	}
	sum, err := c.fingerprint(p)
	if err != nil {
		return err
	}
	return os.WriteFile(path+notesSuffix, []byte(sum+"\n"+strings.Join(p.warnings, "\n")), 0o600)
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
	complete := make([]bool, len(p.shots))
	for i, t := range p.shots {
		if _, complete[i], err = c.drawName(t.Name, label.Style{Size: 10, MaxWidth: 1000}); err != nil {
			return "", err
		}
	}
	sum := crc32.NewIEEE()
	_, err = io.Copy(sum, f)
	return fmt.Sprint(sum.Sum32(), program.Size(), program.ModTime().Unix(), complete), err
}

// renderPiece encodes a piece into partialFile. If that fails, it replaces the video that cannot be read and tries again.
func (c *composer) renderPiece(ctx context.Context, p piece) (warnings, error) {
	output := append(c.encoderArgs(p), "-threads", c.encoderThreads(), p.partialFile())
	found, failure := c.runPiece(ctx, p, output)
	if failure == nil && slices.Contains(found, undecodedFrames) {
		return c.addEmptyShots(ctx, p, found)
	}
	if !isRejection(failure) {
		return found, failure
	}
	p.shots = slices.Clone(p.shots)
	var omitted warnings
	for i, t := range p.shots {
		if t.Video.file == "" {
			continue
		}
		damaged, err := c.isDamaged(ctx, p, t)
		if err != nil {
			return nil, err
		}
		if damaged {
			omitted.add(describeOmission(t.Video.file))
			p.shots[i].Video = video{}
		}
	}
	if len(omitted) == 0 {
		return nil, failure
	}
	found, err := c.runPiece(ctx, p, output)
	if err == nil && slices.Contains(found, undecodedFrames) {
		found, err = c.addEmptyShots(ctx, p, found)
	}
	return append(omitted, found...), err
}

// addEmptyShots adds a warning for each tile of an encoded piece from whose video FFmpeg decodes no frame.
func (c *composer) addEmptyShots(ctx context.Context, p piece, found warnings) (warnings, error) {
	for _, t := range p.shots {
		if t.Video.file == "" {
			continue
		}
		_, err := c.runFFmpeg(ctx, slices.Concat(
			[]string{"-copyts"}, p.seekArgs(t), inputArgs(demuxers[filepath.Ext(t.Video.file)], filepath.Join(p.part.relative, t.Video.file)),
			[]string{"-vf", "trim=end=" + seconds(p.locate(t).to-t.Video.start) + ",setpts=N/TB", "-frames:v", "1", "-abort_on", "empty_output", "-f", "null", os.DevNull},
		))
		if isRejection(err) {
			found.add(describeOmission(t.Video.file))
		} else if err != nil {
			return nil, err
		}
	}
	return found, nil
}

// isDamaged reports whether FFmpeg fails because of a tile's video. A temporary fault must not remove video from the
// result, so FFmpeg has to work without the video immediately before it fails with it.
func (c *composer) isDamaged(ctx context.Context, p piece, t shot) (bool, error) {
	f, err := os.Open(filepath.Join(p.part.dir, t.Video.file))
	if err != nil {
		return false, err
	}
	f.Close()
	p.shots = nil
	if _, err := c.runPiece(ctx, p, []string{"-frames:v", "1", "-f", "null", os.DevNull}); err != nil {
		return false, err
	}
	p.shots = []shot{t}
	if _, err = c.runPiece(ctx, p, []string{"-frames:v", strconv.Itoa(t.end - t.first), "-f", "null", os.DevNull}); isRejection(err) {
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
