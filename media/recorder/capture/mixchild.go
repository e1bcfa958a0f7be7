package capture

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"time"

	"dragoman/media/ffmpeg"
)

// The mix is computed in a child process, because a goroutine can have neither a priority nor a CPU account of its own.
// The child writes the Opus packets to a pipe, each after its length, and so pauses while the parent does not read.
const (
	mixVariable = "DRAGOMAN_MIX_CAPTURE" // the directory
	lengthBytes = 2
)

// OwnProgram returns the path of the running program, for MixOptions.Program. It is empty if the path is unknown.
func OwnProgram() string {
	const running = "/proc/self/exe" // it survives an upgrade of the package
	if _, err := os.Stat(running); err == nil {
		return running
	}
	path, _ := os.Executable()
	return path
}

// ServeMix computes a mix and exits, if Mix has started this process. Otherwise it returns immediately.
func ServeMix() {
	dir := os.Getenv(mixVariable)
	if dir == "" {
		return
	}
	out := bufio.NewWriter(os.Stdout)
	err := mixCapture(dir, func(_ time.Duration, packet []byte) error {
		length := binary.BigEndian.AppendUint16(out.AvailableBuffer(), uint16(len(packet)))
		_, err := out.Write(append(length, packet...))
		return err
	})
	if err := errors.Join(err, out.Flush()); err != nil {
		fmt.Fprint(os.Stderr, err)
		os.Exit(1)
	}
	os.Exit(0)
}

// mixInChild is mixCapture in a child process of the lowest priority.
func mixInChild(ctx context.Context, program, dir string, write packetFunc) error {
	var stderr ffmpeg.Tail
	packets := &packetSplitter{write: write}
	cmd := exec.CommandContext(ctx, program)
	cmd.Args[0] = "dragoman-mix"
	cmd.Env = append(os.Environ(), mixVariable+"="+dir, "GOMAXPROCS=1")
	cmd.Stdout, cmd.Stderr = packets, &stderr
	if err := ffmpeg.Run(cmd, ffmpeg.Idle); err != nil {
		return cmp.Or(context.Cause(ctx), packets.err, fmt.Errorf("the mixing process failed: %w: %s", err, stderr))
	}
	return nil
}

// packetSplitter parses the output of ServeMix.
type packetSplitter struct {
	write   packetFunc
	pending bytes.Buffer
	at      time.Duration
	err     error // of write
}

func (s *packetSplitter) Write(b []byte) (int, error) {
	s.pending.Write(b)
	for s.err == nil && s.pending.Len() >= lengthBytes {
		size := lengthBytes + int(binary.BigEndian.Uint16(s.pending.Bytes()))
		if s.pending.Len() < size {
			break
		}
		s.err = s.write(s.at, s.pending.Next(size)[lengthBytes:])
		s.at += audioFrame
	}
	return len(b), s.err
}
