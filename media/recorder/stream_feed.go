package recorder

import (
	"context"
	"errors"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/recording"
	"dragoman/media/live"
	"dragoman/media/live/output"
)

const (
	// flushTimeout is how long an output may store its last segments after its end.
	flushTimeout = 30 * time.Second
	// releaseTimeout replaces flushTimeout if a successor waits.
	releaseTimeout = 3 * time.Second
	// closeWait is how long a control waits for the storage of segments. Other outputs close within a second.
	closeWait = 1500 * time.Millisecond
	// keyLinger is how long a destination may take to notice the end of a connection.
	keyLinger = 10 * time.Second
)

// feed is an output of a stream on this node. The stream's mutex guards it.
type feed struct {
	initial    recording.Output // with its secrets; current while there is no sink
	generation int              // see output.Options

	sink    output.Output // nil until the picture runs
	release func()        // frees the sink's storage; may be nil
	counted output.Status // the part that the metrics include

	closed chan struct{} // nil until the feed closes
}

func (f *feed) isOpen() bool { return f.closed == nil && f.describe().State.Running() }

// mayOccupy reports whether a destination may still hold the feed's connection, and so refuse another one.
func (f *feed) mayOccupy(url bridge.Secret) bool {
	o := f.describe()
	return isSameDestination(o.URL, url) && !o.Started.IsZero() && (o.State.Running() || time.Since(o.Ended) < keyLinger)
}

func (f *feed) describe() recording.Output {
	o := f.initial
	if f.sink == nil {
		return o
	}
	s := f.sink.Status()
	o.State, o.Reason, o.Retries = s.State, s.Reason, s.Retries
	o.LastRetry, o.Started, o.Ended = s.LastRetry.UTC(), s.Started.UTC(), s.Ended.UTC()
	if o.Kind == recording.Segments { // the other counters would only cause writes to the store
		o.SegmentCount, o.Size = s.Segments, s.Bytes
	}
	return o
}

var errNoSecrets = errors.New("the stored key of the output has expired")

// startFeed creates a feed's sink, or fails the feed. It needs st.mu.
func (st *stream) startFeed(f *feed, format live.Format) {
	o := f.initial
	f.counted = output.Status{State: o.State, Retries: o.Retries, LastRetry: o.LastRetry, Started: o.Started, Bytes: o.Size, Segments: o.SegmentCount}
	options := output.Options{
		Format: format, OnChange: st.signal, RequestKeyFrame: st.requestKeyFrame, Generation: f.generation, Epoch: st.created, Previous: f.counted,
	}
	if err := st.createSink(f, options); err != nil {
		f.initial = endOutput(o, err.Error())
		st.reportFailure(f.initial, nil)
	}
}

func (st *stream) createSink(f *feed, options output.Options) error {
	switch s, o := st.service, f.initial; o.Kind {
	case recording.RTMP:
		destination, err := output.ParseURL(o.URL)
		if err != nil {
			return errNoSecrets
		}
		f.sink = output.StartRTMP(output.RTMPConfig{Options: options, Destination: destination, Policy: s.cfg.Destinations})
	case recording.Segments:
		storage, err := s.openSegments(st.job.id, o.HLS)
		if err != nil {
			return errors.New(bridge.MessageOf(err))
		}
		f.sink, f.release = output.StartSegments(output.SegmentsConfig{Options: options, HLS: o.HLS, Storage: storage}), storage.close
	case recording.Watch:
		f.sink = s.watched.add(st.job.id, output.StartWatch(options))
	default: // stored by a later release
		return errors.New("this node does not support the kind of the output")
	}
	return nil
}

// closeFeed ends a feed in the background. The feed has failed if there is a
// reason. It needs st.mu.
func (st *stream) closeFeed(f *feed, failure string) closure {
	if f.sink == nil && f.isOpen() && f.initial.Kind == recording.Segments && f.generation > 0 {
		st.startFeed(f, live.Format{}) // to end the predecessor's playlist
	}
	return st.stopFeed(f, flushTimeout, func(ctx context.Context, sink output.Output) { sink.Close(ctx) }, func(o recording.Output) recording.Output {
		if o.State == bridge.OutputFinished && failure != "" {
			o.State, o.Reason = bridge.OutputFailed, failure
		}
		return endOutput(o, failure)
	})
}

// handOverFeed is closeFeed for a feed that a successor continues.
func (st *stream) handOverFeed(f *feed) closure {
	return st.stopFeed(f, releaseTimeout, func(ctx context.Context, sink output.Output) { sink.HandOver(ctx) }, func(o recording.Output) recording.Output { return o })
}

// stopFeed calls stop for the feed's sink, and then replaces the sink with its concluded state.
func (st *stream) stopFeed(f *feed, timeout time.Duration, stop func(context.Context, output.Output), conclude func(recording.Output) recording.Output) closure {
	isSlow := f.initial.Kind == recording.Segments
	if f.closed != nil {
		return closure{f.closed, isSlow}
	}
	f.closed = make(chan struct{})
	result := closure{f.closed, isSlow}
	sink := f.sink
	if sink == nil {
		if f.initial.State.Running() {
			f.initial = conclude(f.initial)
		}
		close(f.closed)
		return result
	}
	st.closing.Go(func() {
		ctx, cancel := context.WithTimeout(st.service.storeCtx, timeout)
		defer cancel()
		if stop(ctx, sink); f.release != nil {
			f.release()
		}
		st.mu.Lock()
		if status := sink.Status(); status.State == bridge.OutputFailed {
			st.reportFailure(f.describe(), status.Cause)
		}
		st.countFeed(f)
		f.initial, f.sink = conclude(f.describe()), nil
		st.mu.Unlock()
		close(f.closed)
		st.signal()
	})
	return result
}

// closure is the end of a feed.
type closure struct {
	done   <-chan struct{}
	isSlow bool // it may wait for a storage
}

// awaitFeeds waits until feeds have closed, but for the slow ones at most closeWait.
func awaitFeeds(closing []closure) {
	ctx, cancel := context.WithTimeout(context.Background(), closeWait)
	defer cancel()
	for _, c := range closing {
		var timeout <-chan struct{}
		if c.isSlow {
			timeout = ctx.Done()
		}
		select {
		case <-c.done:
		case <-timeout:
		}
	}
}

// reportFailure logs a failed output, and notifies the moderators. cause may be nil.
func (st *stream) reportFailure(o recording.Output, cause error) {
	s, log := st.service, st.log.With("output", o.ID, "kind", string(o.Kind), "reason", o.Reason)
	if cause != nil {
		log = log.With("err", cause)
	}
	log.Warn("an output of a stream failed")
	s.streams.failedOutputs.Add(1)
	s.notifyModerators(st.req.Room, st.roomCreated, streamFailedNotice(o.Reason))
}

func streamFailedNotice(reason string) bridge.Notice {
	return bridge.NewNotice("notice.recorder.streamFailed", "reason", recording.DescribeReasons(reason))
}
