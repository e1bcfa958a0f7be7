package capture

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"
)

// inputArgs returns the arguments for a local input file.
func inputArgs(demuxer, name string) []string {
	return []string{"-protocol_whitelist", "file", "-f", demuxer, "-i", name}
}

// runFFmpeg runs FFmpeg in the working directory, without a shell. It gets only the library path from the environment,
// which may contain secrets.
func (c *composer) runFFmpeg(ctx context.Context, args []string) error {
	common := []string{"-nostdin", "-hide_banner", "-loglevel", "error", "-y", "-filter_complex_threads", "1"}
	cmd := exec.CommandContext(ctx, c.opts.FFmpeg, append(common, args...)...)
	var stderr tailWriter
	cmd.Dir, cmd.Env, cmd.Stderr, cmd.WaitDelay = c.work, []string{}, &stderr, time.Second
	if path, ok := os.LookupEnv("LD_LIBRARY_PATH"); ok {
		cmd.Env = append(cmd.Env, "LD_LIBRARY_PATH="+path)
	}
	err := runAtLowPriority(cmd)
	switch {
	case err == nil:
		if bytes.Contains(bytes.ToLower(stderr), []byte("decod")) {
			c.warn("some frames cannot be decoded and were left out")
		}
		return nil
	case ctx.Err() != nil:
		return fmt.Errorf("composition stopped: %w", context.Cause(ctx))
	}
	return fmt.Errorf("FFmpeg failed: %w: %s", err, strings.Join(strings.Fields(strings.ToValidUTF8(string(stderr), "")), " "))
}

// TryFFmpeg composes a short, silent capture into an MP4 file in a temporary directory, and returns the warnings.
func TryFFmpeg(ctx context.Context, program string) (warnings []string, err error) {
	dir, err := os.MkdirTemp("", "dragoman-")
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	const length = 10 * audioFrame
	d := &disk{dir: dir, create: createFile, counts: &counters{}}
	s, mix := &session{index: d.open(IndexFile)}, newOggMuxer(d.open(MixFile), 1, 0)
	s.note(0, Event{Type: EventStart, Version: indexVersion})
	for at := time.Duration(0); at < length; at += audioFrame {
		mix.writeAudio(at, audioFrame, []byte{0xf8, 0xff, 0xfe}) // Opus silence
	}
	s.note(length, Event{Type: EventEnd})
	mix.flush()
	mix.out.close()
	if s.index.close(); d.err != nil {
		return nil, d.err
	}
	done, err := Compose(ctx, dir, filepath.Join(dir, "result.mp4"), ComposeOptions{FFmpeg: program, Width: 160, Height: 160})
	return done.Warnings, err
}

// tailWriter stores the last bytes that were written to it.
type tailWriter []byte

func (w *tailWriter) Write(b []byte) (int, error) {
	const size = 400
	*w = append(*w, b...)
	*w = (*w)[max(len(*w)-size, 0):]
	return len(b), nil
}

func copyFile(from, to string) (err error) {
	src, err := os.Open(from)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, src.Close()) }()
	dst, err := createFile(to)
	if err != nil {
		return err
	}
	_, err = io.Copy(dst, src)
	return errors.Join(err, dst.Close())
}
