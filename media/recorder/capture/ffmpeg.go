package capture

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"dragoman/media/ffmpeg"
)

// undecodedFrames is the warning of a run that has succeeded despite errors of a decoder.
const undecodedFrames = "some frames cannot be decoded and were left out"

// inputArgs returns the arguments for a local input file.
func inputArgs(demuxer, name string) []string {
	return []string{"-protocol_whitelist", "file", "-f", demuxer, "-i", name}
}

// runFFmpeg runs FFmpeg in the working directory.
func (c *composer) runFFmpeg(ctx context.Context, args []string) (warnings, error) {
	cmd := ffmpeg.Command(ctx, c.opts.FFmpeg, append([]string{"-y", "-filter_complex_threads", "1"}, args...)...)
	var stderr ffmpeg.Tail
	cmd.Dir, cmd.Stderr = c.work, &stderr
	err := ffmpeg.Run(cmd, ffmpeg.Idle)
	if err != nil && ctx.Err() != nil {
		return nil, fmt.Errorf("composition stopped: %w", context.Cause(ctx))
	}
	return interpretExit(err, stderr.String())
}

// rejectionError is a failure of FFmpeg that its input may have caused.
type rejectionError struct{ error }

func isRejection(err error) bool { return errors.As(err, &rejectionError{}) }

// interpretExit evaluates the result of a run and the end of its error messages.
func interpretExit(err error, messages string) (warnings, error) {
	lower := strings.ToLower(messages)
	if strings.Contains(lower, "missing reference picture") { // decoding has started at an H.264 recovery point
		lower = strings.ReplaceAll(lower, "decode_slice_header error", "")
	}
	mentions := func(texts ...string) bool {
		return slices.ContainsFunc(texts, func(text string) bool { return strings.Contains(lower, text) })
	}
	exit, started := errors.AsType[*exec.ExitError](err)
	switch { // FFmpeg 5 can exit with status 0 after a failed write
	case mentions("no space left on device", "quota exceeded"):
		return nil, fmt.Errorf("FFmpeg failed: the disk is full: %w", syscall.ENOSPC)
	case mentions("error writing trailer", "error closing file"):
		return nil, fmt.Errorf("FFmpeg failed: %s", messages)
	case err == nil && mentions("decod"):
		return warnings{undecodedFrames}, nil
	case err == nil:
		return nil, nil
	case !started:
		return nil, fmt.Errorf("FFmpeg failed: %w", err)
	case wasKilled(exit), exit.ExitCode() == 255 && !mentions("not permitted"): // 255 is a handled signal, or -EPERM
		return nil, fmt.Errorf("FFmpeg was stopped by a signal: %w", err)
	}
	return nil, rejectionError{fmt.Errorf("FFmpeg failed: %w: %s", err, messages)}
}

// wasKilled reports whether a signal from outside has ended a process, as opposed to a crash.
func wasKilled(exit *exec.ExitError) bool {
	status, ok := exit.Sys().(syscall.WaitStatus)
	return ok && status.Signaled() && !slices.Contains([]syscall.Signal{syscall.SIGSEGV, syscall.SIGABRT, syscall.SIGFPE}, status.Signal())
}

// TryFFmpeg composes a short, silent capture into an MP4 file in a temporary directory, and returns the warnings.
func TryFFmpeg(ctx context.Context, program string) (_ []string, err error) {
	dir, err := os.MkdirTemp("", "dragoman-")
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	const length = 10 * audioFrame
	d := &disk{dir: dir, create: createFile, counts: &counters{}}
	s, mix := &session{index: d.open(IndexFile)}, newOggMuxer(d.open(MixFile), 1, 0)
	s.note(0, Event{Type: EventStart, Version: indexVersion})
	s.note(0, Event{Type: EventSource, Source: 1, Name: "Test"})
	for at := time.Duration(0); at < length; at += audioFrame {
		mix.writeAudio(at, audioFrame, silentOpus)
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
