package recorder

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/recording"
)

// An ending is the reason why a capture ends.
type ending struct {
	outcome     recording.State
	reason      string
	interrupted bool // see recording.Entry
}

// job is the work of this process on one recording. Only the job writes the recording's entry.
type job struct {
	service    *Service
	id         bridge.UUID
	client     bridge.Creator
	epoch      int  // see recording.Entry
	background bool // the recording was already reported as finished
	hasFile    bool // see recording.Request

	stream      *stream       // nil unless it has outputs to run or to end
	predecessor bridge.NodeID // from which it has taken the capture over

	ctx      context.Context // ends at shutdown, or with errLost
	cancel   context.CancelCauseFunc
	refused  chan struct{}       // closed if the job does not run
	settled  chan struct{}       // closed when no predecessor captures
	stop     chan ending         // capacity 1
	pause    chan bool           // received by the capture loop
	paused   chan struct{}       // acknowledges pause; capacity 1
	closed   chan struct{}       // closed when the capture has ended
	ended    chan struct{}       // closed after the attempt to store that
	last     recording.Recording // when ended was closed
	stored   atomic.Bool         // the entry exists, and this process holds it
	controls sync.Mutex          // orders controls and handovers

	suspended    atomic.Bool // the capture waits for disk space
	unsaved      atomic.Bool // the last save has failed
	progress     atomic.Pointer[func() recording.Progress]
	intact       bool           // the captured files need no repair
	clockOffset  *time.Duration // see capture.Config
	releaseFiles func()         // set by claimFiles

	losses liveLosses
	logged []recording.Loss // those that were found after the capture

	fenced atomic.Bool // claimFiles has written the holder's file

	mu        sync.Mutex // held while the entry is stored
	entry     recording.Entry
	reported  recording.State
	target    *recording.S3 // Request.S3, if this process has received the request
	conflicts int           // see recreateEntry

	reportedOutputs []recording.Output // see hasOutputNews
	retryReported   time.Time
}

// errLost ends a job whose lease another node has taken.
var errLost = errors.New("another node has taken over the recording")

func (s *Service) newJob(e recording.Entry) *job {
	j := &job{
		service: s, id: e.ID, client: e.Client, entry: e, reported: e.State, refused: make(chan struct{}),
		epoch: e.Epoch, background: e.State.Finished(), settled: make(chan struct{}),
		stop: make(chan ending, 1), pause: make(chan bool), paused: make(chan struct{}, 1), closed: make(chan struct{}), ended: make(chan struct{}),
	}
	j.ctx, j.cancel = context.WithCancelCause(s.ctx)
	j.stream, j.reportedOutputs = newStream(j, e), withoutSecrets(e.Outputs)
	if j.hasFile = e.HasFile(); !j.hasFile {
		j.releaseFiles = func() {}
	}
	if !e.State.Running() {
		close(j.closed)
		close(j.ended)
	}
	return j
}

func (j *job) isCapturing() bool { return !isClosed(j.closed) }

func (j *job) current() recording.Entry {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.entry
}

// run captures, unless session is nil, and then finishes the recording.
func (j *job) run(session *bridge.Session) {
	defer j.service.removeJob(j)
	defer j.reportLoss()
	if session == nil || j.epoch == 0 { // otherwise after the overlap; see assistCapture
		j.claimFiles()
		close(j.settled)
	}
	if session != nil {
		j.capture(session)
	} else if j.stream != nil {
		j.stream.endOrphan(j.current())
	}
	if j.releaseFiles == nil { // the job has ended during the overlap
		_ = j.save(releaseEntry) // otherwise the lease expires
		return
	}
	defer j.releaseFiles()
	switch {
	case j.isLost() || j.current().State.Running():
	case j.hasFile:
		j.finish()
	default:
		j.finishStream()
	}
}

func (j *job) isLost() bool { return errors.Is(context.Cause(j.ctx), errLost) }

func (j *job) reportLoss() {
	if j.isLost() {
		j.service.log.Info("recording released: another node has taken it over, or it was deleted", "recording", j.id, "room", j.current().RoomName())
	}
}

// flush repeats a save that has failed, so that a successor knows of a pause.
func (j *job) flush() error {
	if !j.unsaved.Load() {
		return nil
	}
	return j.save(func(*recording.Entry) {})
}

// save changes the entry, stores it, and reports a new state. If the store fails, the next save includes the change.
func (j *job) save(change func(*recording.Entry)) error {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.saveLocked(change)
}

func (j *job) saveLocked(change func(*recording.Entry)) error {
	if j.isLost() {
		return errLost
	}
	was := j.entry
	if change(&j.entry); !was.State.Finished() || was.State != j.entry.State { // recorder.keep counts from Updated
		j.entry.Updated = time.Now().UTC()
	}
	_, err := j.service.cfg.Store.Change(j.service.storeCtx, j.id, func(e *recording.Entry) error {
		if !j.holds(*e) {
			return errLost
		}
		*e = j.entry
		return nil
	})
	if bridge.CodeOf(err) == bridge.NotFound && j.hasFiles(was) {
		err = j.recreateEntry()
	}
	j.unsaved.Store(err != nil)
	switch {
	case errors.Is(err, errLost) || bridge.CodeOf(err) == bridge.NotFound:
		j.entry = was
		j.cancel(errLost)
		return errLost
	case err != nil:
		j.service.log.Warn("storing the state of a recording failed", "recording", j.id, "err", err)
	case j.reported != j.entry.State:
		j.reported, j.reportedOutputs = j.entry.State, j.entry.Outputs
		j.service.notify(j.entry)
	case j.stream != nil && j.hasOutputNews():
		j.reportedOutputs = j.entry.Outputs
		j.service.cfg.Notify(j.service.storeCtx, j.entry.Recording)
	}
	return err
}

// saveRepeatedly is save for a final state. It retries until the service closes.
func (j *job) saveRepeatedly(change func(*recording.Entry)) error {
	err := j.save(change)
	for err != nil && !errors.Is(err, errLost) && bridge.Sleep(j.service.ctx, time.Second) {
		err = j.save(change)
	}
	return err
}

// control returns when the action has taken effect. It returns errMoved if another node has the recording.
func (j *job) control(ctx context.Context, a recording.Action) (recording.Recording, error) {
	return j.runControl(ctx, func() (recording.Recording, error) {
		switch a {
		case recording.Pause, recording.Resume:
			return j.setPaused(ctx, a == recording.Pause)
		case recording.Stop:
			return j.stopCapture(ctx)
		default:
			return recording.Recording{}, errUnknownAction
		}
	})
}

// runControl calls apply while the job captures, and no other control or handover runs.
func (j *job) runControl(ctx context.Context, apply func() (recording.Recording, error)) (r recording.Recording, err error) {
	select {
	case <-j.settled:
	case <-j.closed:
	case <-j.refused:
		return r, errMoved
	case <-ctx.Done():
		return r, errTimeout
	}
	j.controls.Lock()
	defer j.controls.Unlock()
	if j.isCapturing() {
		r, err = apply()
	} else {
		r, err = j.current().Recording, errEnded
	}
	if j.isLost() && j.current().State.Running() {
		return recording.Recording{}, errMoved
	}
	return r, err
}

func (j *job) stopCapture(ctx context.Context) (recording.Recording, error) {
	select {
	case j.stop <- stopped:
	default:
	}
	return j.awaitEnd(ctx)
}

func (j *job) awaitEnd(ctx context.Context) (recording.Recording, error) {
	select {
	case <-j.ended:
		return j.last, nil
	case <-ctx.Done():
		return recording.Recording{}, errTimeout
	}
}

var errMoved = bridge.Errorf(bridge.Unavailable, "the recording is moving to another node: try again in a moment").WithReason("refusal.noResponse")

var errUnknownAction = bridge.Errorf(bridge.BadRequest, "the action must be pause, resume, stop or retry")

var errTimeout = bridge.Errorf(bridge.Unavailable, "the recording has not responded in time").WithReason("refusal.noResponse")

func (j *job) setPaused(ctx context.Context, on bool) (recording.Recording, error) {
	select {
	case j.pause <- on:
		<-j.paused
	case <-j.closed:
		return j.current().Recording, errEnded
	case <-ctx.Done():
		return recording.Recording{}, errTimeout
	}
	_ = j.save(func(e *recording.Entry) { e.Paused = on && e.State.Running() }) // the capture has obeyed
	return j.current().Recording, nil
}

// capture records until the subject ends or the job is stopped. The capture loop does not use the store, so that the
// store cannot delay a withdrawal of consent.
func (j *job) capture(session *bridge.Session) {
	if j.current().State == recording.Starting {
		_ = j.save(func(e *recording.Entry) { e.State, e.Started = recording.Active, time.Now().UTC() })
	}
	if offset, err := j.service.cfg.Store.ClockOffset(j.ctx); err == nil {
		j.clockOffset = &offset
	}
	started := j.current()
	defer j.assistCapture()()
	if j.stream != nil {
		j.stream.start(session)
		defer j.stream.wait()
	}
	why := follow(j, session, started)
	close(j.closed)
	outlastsProcess := why == shutDown && !j.isLost() && j.service.outlastsRestart(started)
	if j.stream != nil {
		j.stream.close(session, why, outlastsProcess || j.isLost())
	}
	if outlastsProcess { // leaving would end the consent
		_ = j.save(func(e *recording.Entry) { e.Outcome = recording.Complete })
	} else {
		j.endCapture(session, why)
	}
	j.last = j.current().Recording
	close(j.ended)
}

// endCapture leaves the room, and stores the end of the capture. The room comes first: the store may hang, and a
// recording that starts after the reported end must not inherit the consent.
func (j *job) endCapture(session *bridge.Session, why ending) {
	if j.mayEndRoomRecording(why) {
		leave(j.ctx, session)
	} else {
		leaveFor(j.ctx, session, bridge.ByMove)
	}
	_ = j.save(func(e *recording.Entry) {
		j.stream.copyTo(e)
		endCapture(e, why)
	})
}

// holderTimeout bounds the check for a successor at the end of a capture.
const holderTimeout = time.Second

// mayEndRoomRecording reports whether no other node has taken the capture over. If the store does not respond, only a
// stop ends the room's recording.
func (j *job) mayEndRoomRecording(why ending) bool {
	if j.isLost() || j.service.cfg.Cluster == nil {
		return !j.isLost()
	}
	ctx, cancel := context.WithTimeout(j.service.storeCtx, holderTimeout)
	defer cancel()
	e, err := j.service.cfg.Store.Get(ctx, j.id)
	switch {
	case err == nil:
		return j.holds(e)
	case bridge.CodeOf(err) == bridge.NotFound:
		return j.hasFiles(j.current())
	}
	return why == stopped
}

// holds reports whether a stored entry is the job's. After a failover of the store, it may lack the job's takeover.
func (j *job) holds(e recording.Entry) bool {
	return e.Holder == j.service.holder || e.Epoch < j.epoch && e.State.Running()
}

func endCapture(e *recording.Entry, why ending) {
	e.State, e.Paused, e.Ended = recording.Ending, false, time.Now().UTC()
	e.Outcome, e.Reason, e.EndReason, e.Interrupted = why.outcome, why.reason, why.reason, why.interrupted
	if !e.Started.IsZero() {
		e.Duration = e.Ended.Sub(e.Started)
	}
}
