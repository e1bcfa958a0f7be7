package recorder

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/recording"
	"dragoman/media/live"
	"dragoman/media/live/output"
)

// stream is the part of a job that passes the picture's frames to the outputs. The follower owns the picture. The store and the
// room each get the outputs' states from a goroutine of their own, so that neither delays the other or the follower.
type stream struct {
	job     *job
	service *Service
	log     *slog.Logger
	opened  time.Time // on this node
	claim   string    // unique among the running streams
	// These fields are from the entry, whose mutex the follower must not wait for.
	req                  recording.Request
	created, roomCreated time.Time

	picture atomic.Pointer[live.Picture]
	sinks   atomic.Pointer[[]output.Output]

	released chan struct{} // closed when no predecessor has the outputs
	// signal sends to these channels, which have a capacity of 1.
	changed, unsaved, unannounced chan struct{}

	stopTasks func()
	tasks     sync.WaitGroup
	announcer sync.WaitGroup
	closing   sync.WaitGroup // of the feeds

	secrets       sync.Mutex // held while they are stored; precedes mu
	storedSecrets []recording.Output

	mu        sync.Mutex // never held during I/O
	feeds     []*feed
	layout    recording.Layout
	counted   live.Stats // the part of the picture's counters that the metrics include
	isClosed  bool
	handsOver bool
}

// newStream returns nil for an entry that has no outputs to run or to end.
func newStream(j *job, e recording.Entry) *stream {
	if !e.IsStream() || !e.State.Running() && !slices.ContainsFunc(e.Outputs, isOutputRunning) {
		return nil
	}
	st := &stream{
		job: j, service: j.service, log: j.service.log.With("recording", e.ID, "room", e.RoomName()), opened: time.Now(), released: make(chan struct{}),
		changed: make(chan struct{}, 1), unsaved: make(chan struct{}, 1), unannounced: make(chan struct{}, 1), stopTasks: func() {},
	}
	st.claim = string(e.Room) + "\n" + cmp.Or(e.Key, e.ID.String())
	st.load(e)
	return st
}

// load takes the outputs from an entry, before any of them starts.
func (st *stream) load(e recording.Entry) {
	st.mu.Lock()
	defer st.mu.Unlock()
	st.req, st.created, st.roomCreated, st.layout, st.feeds = e.Request, e.Created, e.RoomCreated, e.Layout, nil
	st.req.Outputs = withoutSecrets(e.Outputs)
	generation := e.Epoch
	if !e.State.Running() {
		generation++
	}
	for _, o := range e.Outputs {
		if e.State.Running() && o.State.Running() && o.HLS.Place == recording.InDirectory {
			o = st.service.locateSegments(o) // a predecessor may have had another directory
		}
		st.feeds = append(st.feeds, &feed{initial: o, generation: generation})
	}
}

func (st *stream) signal() {
	for _, c := range []chan struct{}{st.changed, st.unsaved, st.unannounced} {
		select {
		case c <- struct{}{}:
		default:
		}
	}
}

// write implements live.Config.Sink.
func (st *stream) write(frame live.Frame) {
	if sinks := st.sinks.Load(); sinks != nil {
		for _, sink := range *sinks {
			sink.Write(frame)
		}
	}
}

func (st *stream) requestKeyFrame() {
	if p := st.picture.Load(); p != nil {
		p.RequestKeyFrame()
	}
}

// findFeed needs st.mu.
func (st *stream) findFeed(id string) *feed {
	if i := slices.IndexFunc(st.feeds, func(f *feed) bool { return f.initial.ID == id }); i >= 0 {
		return st.feeds[i]
	}
	return nil
}

// listOutputs returns the current outputs, with their secrets.
func (st *stream) listOutputs() (outputs []recording.Output) {
	st.mu.Lock()
	defer st.mu.Unlock()
	for _, f := range st.feeds {
		outputs = append(outputs, f.describe())
	}
	return outputs
}

// setPicture sets the picture, which may be nil, and starts the outputs that wait for one.
func (st *stream) setPicture(p *live.Picture) {
	st.mu.Lock()
	defer st.mu.Unlock()
	st.countPicture()
	st.counted = live.Stats{}
	st.picture.Store(p)
	st.updateFeeds()
}

// updateFeeds starts the new feeds, closes the failed ones, and selects those that get frames. It needs st.mu.
func (st *stream) updateFeeds() {
	var sinks []output.Output
	picture := st.picture.Load()
	for _, f := range st.feeds {
		if f.sink == nil && f.isOpen() && picture != nil && isClosed(st.released) {
			st.startFeed(f, picture.Format())
			st.signal()
		}
		if !f.isOpen() {
			st.closeFeed(f, "")
		} else if f.sink != nil {
			sinks = append(sinks, f.sink)
		}
	}
	st.sinks.Store(&sinks)
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// review handles the outputs' changes for the follower. The ending has an outcome if the stream has nothing left to produce; the
// stream then accepts no more outputs.
func (st *stream) review() (layout recording.Layout, needsPicture bool, why ending) {
	st.mu.Lock()
	defer st.mu.Unlock()
	st.updateFeeds()
	if needsPicture = slices.ContainsFunc(st.feeds, (*feed).isOpen); needsPicture || st.req.WithFile {
		return st.layout, needsPicture, ending{}
	}
	st.isClosed = true
	var last recording.Output
	for _, f := range st.feeds {
		if o := endOutput(f.describe(), ""); !o.Ended.Before(last.Ended) {
			last = o
		}
	}
	if last.State == bridge.OutputFailed {
		return st.layout, false, ending{outcome: recording.Failed, reason: last.Reason}
	}
	return st.layout, false, stopped
}

// failOutputs ends all outputs after a failure of the picture.
func (st *stream) failOutputs(cause error) {
	reason := recording.ReasonPicture
	st.log.Warn("the picture of a stream failed", "err", cause)
	st.service.notifyModerators(st.req.Room, st.roomCreated, streamFailedNotice(reason))
	st.mu.Lock()
	defer st.mu.Unlock()
	for _, f := range st.feeds {
		if f.isOpen() {
			st.service.streams.failedOutputs.Add(1)
			st.closeFeed(f, reason)
		}
	}
	st.signal()
}

// start starts the goroutines. close and wait must follow.
func (st *stream) start(session *bridge.Session) {
	ctx, cancel := context.WithCancel(st.job.ctx)
	st.stopTasks = cancel
	st.announcer.Go(func() { onSignal(ctx, st.unannounced, st.newAnnouncement(ctx, session)) })
	st.tasks.Go(func() { onSignal(ctx, st.unsaved, func() error { return st.save(ctx) }) })
	st.tasks.Go(func() {
		if st.job.awaitPredecessor(ctx); ctx.Err() == nil {
			close(st.released)
			st.signal()
		}
	})
}

// onSignal calls f after each signal, and again after a failure, until ctx ends.
func onSignal(ctx context.Context, signal <-chan struct{}, f func() error) {
	for {
		select {
		case <-signal:
			for f() != nil && bridge.Sleep(ctx, time.Second) {
			}
		case <-ctx.Done():
			return
		}
	}
}

// newAnnouncement returns a function that sends the outputs' states to the room if they have changed.
func (st *stream) newAnnouncement(ctx context.Context, session *bridge.Session) func() error {
	sent := ""
	return func() error {
		value := formatOutputs(st.listOutputs())
		if value == sent {
			return nil
		}
		err := announceOutputs(ctx, roomTimeout, session, value)
		if sent = value; err != nil {
			sent = ""
		}
		return err
	}
}

// announceOutputs uses the session's link, which any goroutine may call.
func announceOutputs(ctx context.Context, timeout time.Duration, session *bridge.Session, value string) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	return session.Link.Do(ctx, bridge.SetAttrs{Attrs: map[string]string{bridge.AttrOutputs: value}})
}

func formatOutputs(outputs []recording.Output) string {
	var public []bridge.StreamOutput
	for _, o := range outputs {
		if o.State != bridge.OutputFailed {
			o.Reason = ""
		}
		public = append(public, bridge.StreamOutput{ID: o.ID, State: o.State, Reason: o.Reason})
	}
	return bridge.FormatOutputs(public)
}

// save stores the outputs if they have changed, and deletes the secrets of those that have ended.
func (st *stream) save(ctx context.Context) error {
	if !st.job.stored.Load() { // a successor has the entry, and the job's save would end the overlap
		return errMoved
	}
	if e := st.job.current(); !slices.Equal(e.Outputs, withoutSecrets(st.listOutputs())) {
		if err := st.job.save(st.copyTo); err != nil {
			return err
		}
	}
	return st.updateSecrets(ctx)
}

// copyTo sets an entry's outputs and layout.
func (st *stream) copyTo(e *recording.Entry) {
	if st == nil {
		return
	}
	e.Outputs = withoutSecrets(st.listOutputs())
	st.service.addSegmentVolume(e)
	st.mu.Lock()
	defer st.mu.Unlock()
	e.Layout = st.layout
}

// close stops the outputs. Unless a successor continues them, it sends their final states to the room, if there is a session.
func (st *stream) close(session *bridge.Session, why ending, handsOver bool) {
	failure := ""
	if why.outcome == recording.Failed {
		failure = why.reason
	}
	st.stopTasks()
	var closing []closure
	st.mu.Lock()
	st.isClosed, st.handsOver = true, handsOver
	for _, f := range st.feeds {
		if handsOver {
			closing = append(closing, st.handOverFeed(f))
		} else {
			closing = append(closing, st.closeFeed(f, failure))
		}
	}
	st.mu.Unlock()
	awaitFeeds(closing)
	if st.announcer.Wait(); session != nil && !handsOver {
		_ = announceOutputs(st.service.storeCtx, time.Second, session, formatOutputs(endOutputs(st.listOutputs(), failure))) // the room may have ended
	}
}

// wait waits until the outputs have closed, and stores their results.
func (st *stream) wait() {
	st.closing.Wait()
	st.tasks.Wait()
	_ = st.job.save(st.copyTo) // the final entry has the results too
	if !st.handsOver && !st.job.isLost() {
		st.service.deleteSecrets(st.job.id)
	}
}

// endOrphan ends the outputs of a stream whose process has died.
func (st *stream) endOrphan(e recording.Entry) {
	_ = st.loadSecrets(st.job.ctx) // only a playlist in the requester's bucket needs them
	st.close(nil, ending{outcome: e.Outcome, reason: e.EndReason}, false)
	st.wait()
}

// finishStream stores the final state of a stream without a file.
func (j *job) finishStream() {
	conclude := func(e *recording.Entry) {
		e.State, e.Holder, e.Lease = e.Outcome, "", 0
		if !slices.ContainsFunc(e.Outputs, func(o recording.Output) bool { return o.State != bridge.OutputFailed }) && e.State != recording.Failed {
			e.State, e.Reason = recording.Failed, joinReasons(e.Reason, e.Outputs[len(e.Outputs)-1].Reason)
		}
	}
	if j.saveRepeatedly(conclude) == nil {
		j.service.finals.add(j.current())
	}
}

// retryNoticeInterval limits the notifications that only report another retry of an output.
const retryNoticeInterval = time.Minute

// hasOutputNews reports whether a running stream's outputs have changed notably since the previous notification. While an
// output is starting, its outcome is awaited. It needs j.mu.
func (j *job) hasOutputNews() bool {
	outputs := j.entry.Outputs
	if j.entry.State != recording.Active || slices.ContainsFunc(outputs, func(o recording.Output) bool { return o.State == bridge.OutputStarting }) {
		return false
	}
	ignoresRetries := time.Since(j.retryReported) < retryNoticeInterval
	hasSameState := func(a, b recording.Output) bool { return a.ID == b.ID && a.State == b.State && a.Ended.Equal(b.Ended) }
	if !slices.EqualFunc(outputs, j.reportedOutputs, hasSameState) {
		return true
	}
	if ignoresRetries || slices.EqualFunc(outputs, j.reportedOutputs, func(a, b recording.Output) bool { return a.Retries == b.Retries }) {
		return false
	}
	j.retryReported = time.Now()
	return true
}
