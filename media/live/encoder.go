package live

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"dragoman/media/ffmpeg"
)

// A picture fails at the third death of an encoder within a minute.
const maxDeaths, deathWindow = 3, time.Minute

// stream is the video or the audio of a picture, as its encoder sees it.
type stream interface {
	describeJob() ffmpeg.Job
	// discardQueue drops the input that has waited for a failed process. It may show a participant who has withdrawn since.
	discardQueue()
	// feed writes the input of one process, until that fails or ctx ends. It sets origin before its first frame.
	feed(ctx context.Context, w io.Writer, origin *atomic.Int64) error
	// receive emits the output of one process, until that fails.
	receive(output io.Reader, origin *atomic.Int64) error
}

// encoder keeps an FFmpeg running for a stream.
type encoder struct {
	picture *Picture
	name    string
	stream  stream
	process ffmpeg.Process
}

func newEncoder(p *Picture, name string, s stream) *encoder {
	return &encoder{picture: p, name: name, stream: s}
}

func launchEncoders(encoders []*encoder) error {
	for _, e := range encoders {
		if err := e.launch(); err != nil {
			return err
		}
	}
	return nil
}

func closeEncoders(encoders []*encoder) {
	for _, e := range encoders {
		if e.process != nil {
			_ = e.process.Close() // the caller reports why the start has failed
		}
	}
}

func (e *encoder) launch() (err error) {
	if e.process, err = e.picture.cfg.StartProcess(e.stream.describeJob()); err != nil {
		return fmt.Errorf("cannot start the %s encoder: %w", e.name, err)
	}
	return nil
}

// supervise runs the launched process and its successors. It returns nil when ctx ends.
func (e *encoder) supervise(ctx context.Context) error {
	var deaths []time.Time
	for {
		err := e.runProcess(ctx)
		if ctx.Err() != nil {
			return nil
		}
		deaths = append(slices.DeleteFunc(deaths, func(t time.Time) bool { return time.Since(t) > deathWindow }), time.Now())
		if len(deaths) >= maxDeaths {
			return fmt.Errorf("the %s encoder failed %d times within a minute: %w", e.name, maxDeaths, err)
		}
		e.picture.cfg.Log.Warn("an encoder of the live picture failed; restarting it", "track", e.name, "err", err)
		e.picture.restarts.Add(1)
		e.stream.discardQueue()
		if err := e.launch(); err != nil {
			return err
		}
	}
}

// runProcess returns the reason for which the process has ended.
func (e *encoder) runProcess(ctx context.Context) error {
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	var origin atomic.Int64
	var pipes sync.WaitGroup
	output := &countingReader{Reader: e.process}
	pipes.Go(func() { stop(e.stream.receive(bufio.NewReaderSize(output, 64<<10), &origin)) })
	// A failed write stops nothing, because the end of the output follows with the child's own reason.
	pipes.Go(func() { _ = e.stream.feed(ctx, e.process, &origin) })
	stop(e.watchOutput(ctx, output))
	exit := e.process.Close()
	pipes.Wait()
	return cmp.Or(exit, context.Cause(ctx))
}

// countingReader counts the bytes of an encoder's output.
type countingReader struct {
	io.Reader
	bytes atomic.Uint64
}

func (r *countingReader) Read(b []byte) (int, error) {
	n, err := r.Reader.Read(b)
	r.bytes.Add(uint64(n))
	return n, err
}

// watchOutput returns an error when the process hangs.
func (e *encoder) watchOutput(ctx context.Context, output *countingReader) error {
	ticker := time.NewTicker(ffmpeg.CheckInterval)
	defer ticker.Stop()
	var meter ffmpeg.SilenceMeter
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-ticker.C:
		}
		if n := output.bytes.Load(); ffmpeg.IsHang(meter.Measure(e.process, n), n > 0) {
			return errors.New("FFmpeg has stopped writing")
		}
	}
}

// The options that make FFmpeg read its input without probing, and write each frame immediately.
var (
	directInput = []string{"-protocol_whitelist", "pipe", "-probesize", "32", "-analyzeduration", "1", "-fpsprobesize", "0", "-threads", "1"}
	flvOutput   = []string{
		"-threads", "1", "-filter_threads", "1", "-flush_packets", "1", "-flvflags", "no_metadata+no_duration_filesize", "-f", "flv", "pipe:1",
	}
	ivfOutput = []string{"-threads", "1", "-filter_threads", "1", "-flush_packets", "1", "-f", "ivf", "pipe:1"}
)
