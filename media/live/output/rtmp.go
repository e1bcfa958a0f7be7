package output

import (
	"context"
	"crypto/x509"
	"sync"
	"sync/atomic"
	"time"

	"dragoman/bridge"
	"dragoman/media/live"
)

const (
	connectTimeout = 10 * time.Second
	writeTimeout   = 10 * time.Second
	// closeTimeout is how long Close sends the queued frames.
	closeTimeout = time.Second
	// A connection counts as a success after stableAfter, because some servers accept any key and then disconnect.
	stableAfter = 5 * time.Second
	// maxEarlyCloses is the number of such disconnections at which a new output fails.
	maxEarlyCloses = 3
)

// RTMPConfig configures an RTMP output.
type RTMPConfig struct {
	Options
	Destination Destination
	Policy      *Policy
	RootCAs     *x509.CertPool // for RTMPS; nil: the system's
}

// RTMP publishes to one destination. It is active from the moment that the destination accepts the stream. A failure of
// the first connection is final, unless the output continues that of a predecessor, whose connection the destination may
// still hold.
type RTMP struct {
	*reporter
	cfg   RTMPConfig
	queue atomic.Pointer[frameQueue] // nil without a connection

	control  sync.Mutex // serializes Pause, Resume and Close
	sender   *sender    // nil during a pause, and after Close
	isClosed bool
}

// sender is the goroutine that connects and sends until a pause or the end.
type sender struct {
	flush, abort context.CancelFunc
	done         chan struct{}
}

// StartRTMP starts an output, which connects in the background.
func StartRTMP(cfg RTMPConfig) *RTMP {
	r := &RTMP{reporter: newReporter(cfg.Options), cfg: cfg}
	if cfg.Previous.State != bridge.OutputPaused {
		r.startSender(cfg.Generation == 0)
	}
	return r
}

// Write implements Output.
func (r *RTMP) Write(f live.Frame) {
	if q := r.queue.Load(); q != nil && hasFrame(r.cfg.Format, f) {
		r.count(0, q.push(f))
	}
}

// Pause disconnects and discards the queued frames. Destinations would close an idle connection anyway.
func (r *RTMP) Pause() {
	r.control.Lock()
	defer r.control.Unlock()
	if s := r.sender; s != nil {
		s.abort()
		<-s.done
		r.sender = nil
		r.update(func(s *Status) { s.State, s.Reason = bridge.OutputPaused, "" })
	}
}

// Resume connects a paused output again. It is starting until the destination has accepted the stream.
func (r *RTMP) Resume() {
	r.control.Lock()
	defer r.control.Unlock()
	if status := r.Status(); status.State == bridge.OutputPaused && !r.isClosed {
		r.update(func(s *Status) { s.State = bridge.OutputStarting })
		r.startSender(status.Started.IsZero())
	}
}

// Close implements Output. It takes at most a second.
func (r *RTMP) Close(ctx context.Context) {
	r.HandOver(ctx)
	r.finish()
}

// HandOver implements Output.
func (r *RTMP) HandOver(ctx context.Context) {
	r.control.Lock()
	defer r.control.Unlock()
	if s := r.sender; s != nil {
		ctx, cancel := context.WithTimeout(ctx, closeTimeout)
		defer cancel()
		s.flush()
		select {
		case <-s.done:
		case <-ctx.Done():
		}
		s.abort()
		<-s.done
	}
	r.sender, r.isClosed = nil, true
}

func (r *RTMP) startSender(isFirst bool) {
	alive, abort := context.WithCancel(context.Background())
	running, flush := context.WithCancel(alive)
	s := &sender{flush: flush, abort: abort, done: make(chan struct{})}
	r.sender = s
	go func() {
		defer close(s.done)
		r.run(alive, running, isFirst)
	}()
}

// run connects and sends until running ends or the output fails. The end of alive also interrupts a write.
func (r *RTMP) run(alive, running context.Context, isFirst bool) {
	lastSuccess, backoff, earlyCloses := time.Now(), minBackoff, 0
	for {
		conn, err := connect(running, r.cfg)
		if err == nil {
			connected := time.Now()
			err = r.send(alive, running, conn)
			if time.Since(connected) >= stableAfter {
				lastSuccess, backoff, earlyCloses, isFirst = time.Now(), minBackoff, 0, false
			} else {
				earlyCloses++
				err = bridge.Errorf(bridge.Unavailable, "%s closed the connection right after the start; check the stream key", r.cfg.Destination.host)
			}
		}
		if running.Err() != nil {
			return
		}
		isRefused := isFirst && (earlyCloses == 0 || earlyCloses == maxEarlyCloses)
		if isRefused || time.Since(lastSuccess) >= retryPeriod {
			r.fail(bridge.MessageOf(err), nil)
			return
		}
		r.reportRetry(bridge.MessageOf(err), nil)
		if !sleep(running, backoff) {
			return
		}
		backoff = min(2*backoff, maxBackoff)
	}
}

// send writes frames to a connection, and closes it.
func (r *RTMP) send(alive, running context.Context, conn *rtmpConn) error {
	defer conn.close()
	defer context.AfterFunc(alive, conn.interrupt)()
	q := newFrameQueue(r.cfg.Format)
	r.queue.Store(q)
	defer r.queue.Store(nil)
	r.update((*Status).activate)
	if r.cfg.Format.Video && r.cfg.RequestKeyFrame != nil {
		r.cfg.RequestKeyFrame()
	}
	for alive.Err() == nil {
		if f, ok := q.pop(); ok {
			n, err := conn.writeFrame(f)
			r.count(n, 0)
			if err != nil {
				break
			}
			continue
		}
		if running.Err() != nil {
			conn.unpublish()
			break
		}
		select {
		case <-q.ready:
		case <-running.Done():
		case <-conn.lost:
			return r.newLostError()
		}
	}
	return r.newLostError()
}

func (r *RTMP) newLostError() error {
	return bridge.Errorf(bridge.Unavailable, "the connection to %s was lost", r.cfg.Destination.host)
}
