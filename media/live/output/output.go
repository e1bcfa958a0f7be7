// Package output sends the frames of a live picture to RTMP destinations, and writes them as HLS.
package output

import (
	"context"
	"sync"
	"time"

	"github.com/bluenviron/mediacommon/v2/pkg/codecs/h264"
	"github.com/bluenviron/mediacommon/v2/pkg/codecs/mpeg4audio"

	"dragoman/bridge"
	"dragoman/media/live"
)

// Output consumes the frames of a picture. Its methods are safe for concurrent use.
type Output interface {
	// Write queues a frame, and never blocks. An output starts at a key frame.
	Write(f live.Frame)
	// Status returns the state and the counters.
	Status() Status
	// Close sends the queued frames, ends the output, and waits for its goroutines. It gives up the frames when ctx ends.
	// It may be called again, and after a failure.
	Close(ctx context.Context)
	// HandOver is Close for an output that another node continues: the state stays as it is, and a playlist does not end.
	HandOver(ctx context.Context)
}

// Options configure any kind of output.
type Options struct {
	Format live.Format
	// OnChange, if set, is called after the status has changed in more than Bytes and Dropped. It must not block, and must
	// not call methods of the output other than Status.
	OnChange func()
	// RequestKeyFrame, if set, is called when the output needs a key frame before the next regular one. It must not block.
	// Write may call it.
	RequestKeyFrame func()

	// Generation is 0 on the stream's first node, and is higher on each successor.
	Generation int
	// Epoch is the start of the stream on its first node. Zero: now.
	Epoch time.Time
	// Previous is the last status on the predecessor. Started and the counters continue from it, and a paused output stays
	// paused.
	Previous Status
}

// Status is the state of an output.
type Status struct {
	State bridge.OutputState
	// Reason says why the output has failed or is retrying. It is safe to show to users.
	Reason string
	// Cause is the error of a Storage behind Reason, for the log. It may be nil.
	Cause error

	Retries                   int
	LastRetry, Started, Ended time.Time

	Bytes    int64 // sent, or stored as segments
	Dropped  int64 // frames that were skipped because the destination was too slow
	Segments int
}

const (
	// retryPeriod is how long an output retries without success before it fails.
	retryPeriod = 30 * time.Second
	// The pause before a retry starts at minBackoff, and doubles up to maxBackoff.
	minBackoff = 250 * time.Millisecond
	maxBackoff = 2 * time.Second

	samplesPerAAC = 1024
)

// reporter holds an output's status.
type reporter struct {
	onChange func()

	mu     sync.Mutex
	status Status
}

func newReporter(o Options) *reporter {
	s := o.Previous
	s.Reason, s.Cause, s.Ended = "", nil, time.Time{}
	if s.State != bridge.OutputActive && s.State != bridge.OutputPaused {
		s.State = bridge.OutputStarting
	}
	return &reporter{onChange: o.OnChange, status: s}
}

// Status returns the state and the counters.
func (r *reporter) Status() Status {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.status
}

// update changes the status of a running output, and reports the change.
func (r *reporter) update(change func(*Status)) {
	r.mu.Lock()
	isRunning := r.status.State.Running()
	if isRunning {
		change(&r.status)
	}
	r.mu.Unlock()
	if isRunning && r.onChange != nil {
		r.onChange()
	}
}

func (r *reporter) count(bytes, dropped int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.status.Bytes += int64(bytes)
	r.status.Dropped += int64(dropped)
}

func (s *Status) activate() {
	s.State, s.Reason, s.Cause = bridge.OutputActive, "", nil
	if s.Started.IsZero() {
		s.Started = time.Now()
	}
}

func (r *reporter) reportRetry(reason string, cause error) {
	r.update(func(s *Status) { s.Reason, s.Cause, s.Retries, s.LastRetry = reason, cause, s.Retries+1, time.Now() })
}

func (r *reporter) fail(reason string, cause error) {
	r.update(func(s *Status) { s.State, s.Reason, s.Cause, s.Ended = bridge.OutputFailed, reason, cause, time.Now() })
}

func (r *reporter) finish() {
	r.update(func(s *Status) { s.State, s.Reason, s.Cause, s.Ended = bridge.OutputFinished, "", nil, time.Now() })
}

// sleep waits, and reports whether ctx is still running.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}

func isVideo(f live.Frame) bool { return f.NALUs != nil }

// hasFrame reports whether a frame has data, and belongs to a track of the format.
func hasFrame(format live.Format, f live.Frame) bool {
	if isVideo(f) {
		return format.Video && len(f.NALUs) > 0 && len(f.NALUs[0]) > 0
	}
	return format.SampleRate > 0 && len(f.AAC) > 0
}

// isEntry reports whether a decoder can start at a frame.
func isEntry(format live.Format, f live.Frame) bool {
	if !format.Video {
		return true
	}
	if !f.Key {
		return false
	}
	sps, pps := findParameterSets(f)
	return pps != nil && new(h264.SPS).Unmarshal(sps) == nil // an invalid SPS would fail the connection
}

func findParameterSets(f live.Frame) (sps, pps []byte) {
	for _, n := range f.NALUs {
		switch {
		case len(n) == 0:
		case h264.NALUType(n[0]&0x1f) == h264.NALUTypeSPS:
			sps = n
		case h264.NALUType(n[0]&0x1f) == h264.NALUTypePPS:
			pps = n
		}
	}
	return sps, pps
}

func newAudioConfig(format live.Format) mpeg4audio.AudioSpecificConfig {
	return mpeg4audio.AudioSpecificConfig{Type: mpeg4audio.ObjectTypeAACLC, SampleRate: format.SampleRate, ChannelConfig: 1}
}
