package capture

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"time"
)

// inputArgs returns the arguments for a local input file.
func inputArgs(demuxer, name string) []string {
	return []string{"-protocol_whitelist", "file", "-f", demuxer, "-i", name}
}

// runFFmpeg runs FFmpeg in the working directory, without a shell and with an empty environment.
func (c *composer) runFFmpeg(ctx context.Context, args []string) error {
	common := []string{"-nostdin", "-hide_banner", "-loglevel", "error", "-y", "-filter_complex_threads", "1"}
	cmd := exec.CommandContext(ctx, c.opts.FFmpeg, append(common, args...)...)
	var stderr tailWriter
	cmd.Dir, cmd.Env, cmd.Stderr, cmd.WaitDelay = c.work, []string{}, &stderr, time.Second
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
