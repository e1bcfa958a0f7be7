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
	service *Service
	id      bridge.UUID
	client  bridge.Creator

	ctx      context.Context // ends at shutdown, or with errLost
	cancel   context.CancelCauseFunc
	refused  chan struct{}       // closed if Start fails
	stop     chan ending         // capacity 1
	pause    chan bool           // received by the capture loop
	paused   chan struct{}       // acknowledges pause; capacity 1
	closed   chan struct{}       // closed when the capture has ended
	ended    chan struct{}       // closed after the attempt to store that
	last     recording.Recording // when ended was closed
	stored   atomic.Bool         // the entry exists, and this process holds it
	controls sync.Mutex          // orders pauses and resumptions

	mu       sync.Mutex // held while the entry is stored
	entry    recording.Entry
	reported recording.State
}

// errLost ends a job whose lease another node has taken.
var errLost = errors.New("another node has taken over the recording")

func (s *Service) newJob(e recording.Entry) *job {
	j := &job{
		service: s, id: e.ID, client: e.Client, entry: e, reported: e.State, refused: make(chan struct{}),
		stop: make(chan ending, 1), pause: make(chan bool), paused: make(chan struct{}, 1), closed: make(chan struct{}), ended: make(chan struct{}),
	}
	j.ctx, j.cancel = context.WithCancelCause(s.ctx)
	if !e.State.Running() {
		close(j.closed)
		close(j.ended)
	}
	return j
}

func (j *job) isCapturing() bool {
	select {
	case <-j.closed:
		return false
	default:
		return true
	}
}

func (j *job) current() recording.Entry {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.entry
}

// run calls produce, which leaves complete files in the recording's directory, and then finishes the recording.
func (j *job) run(produce func()) {
	defer j.service.removeJob(j)
	release := j.claimFiles()
	defer release()
	if produce(); errors.Is(context.Cause(j.ctx), errLost) {
		return
	}
	final, ok := j.finish()
	change := func(e *recording.Entry) { *e = final }
	if !ok { // the next holder starts again
		change = func(e *recording.Entry) { e.Lease = restartLease }
	}
	err := j.save(change)
	for err != nil && !errors.Is(err, errLost) && sleep(j.service.ctx, time.Second) {
		err = j.save(change)
	}
	if e := j.current(); err == nil && e.Holder == "" && !e.Unrepaired {
		j.cleanUp(e)
	}
}

// save changes the entry, stores it, and reports a new state. If the store fails, the next save includes the change.
func (j *job) save(change func(*recording.Entry)) error {
	j.mu.Lock()
	defer j.mu.Unlock()
	change(&j.entry)
	j.entry.Updated = time.Now().UTC()
	_, err := j.service.cfg.Store.Change(j.service.storeCtx, j.id, func(e *recording.Entry) error {
		if e.Holder != j.service.holder {
			return errLost
		}
		*e = j.entry
		return nil
	})
	switch {
	case errors.Is(err, errLost) || bridge.CodeOf(err) == bridge.NotFound:
		j.cancel(errLost)
		return errLost
	case err != nil:
		j.service.log.Warn("storing the state of a recording failed", "recording", j.id, "err", err)
	case j.reported != j.entry.State:
		j.reported = j.entry.State
		j.service.notify(j.entry.Recording)
	}
	return err
}

// end asks the capture loop to end. The first reason counts.
func (j *job) end(why ending) {
	select {
	case j.stop <- why:
	default:
	}
}

// control returns when the action has taken effect.
func (j *job) control(ctx context.Context, a recording.Action) (recording.Recording, error) {
	switch {
	case !j.isCapturing():
		return j.current().Recording, errEnded
	case a == recording.Pause || a == recording.Resume:
		return j.setPaused(ctx, a == recording.Pause)
	case a != recording.Stop:
		return recording.Recording{}, bridge.Errorf(bridge.BadRequest, "the action must be pause, resume or stop")
	}
	j.end(ending{outcome: recording.Complete})
	select {
	case <-j.ended:
		return j.last, nil
	case <-j.refused:
		return recording.Recording{}, errUnknown
	case <-ctx.Done():
		return recording.Recording{}, errTimeout
	}
}

var errTimeout = bridge.Errorf(bridge.Unavailable, "the recording has not responded in time")

func (j *job) setPaused(ctx context.Context, on bool) (recording.Recording, error) {
	j.controls.Lock()
	defer j.controls.Unlock()
	select {
	case j.pause <- on:
		<-j.paused
	case <-j.closed:
		return j.current().Recording, errEnded
	case <-j.refused:
		return recording.Recording{}, errUnknown
	case <-ctx.Done():
		return recording.Recording{}, errTimeout
	}
	_ = j.save(func(e *recording.Entry) { e.Paused = on && e.State.Running() }) // the capture has obeyed
	return j.current().Recording, nil
}

// capture records until the subject ends or the job is stopped. The store is not used meanwhile, so that it cannot
// delay a withdrawal of consent.
func (j *job) capture(session *bridge.Session, owners []bridge.ParticipantID) {
	_ = j.save(func(e *recording.Entry) { e.State, e.Started = recording.Active, time.Now().UTC() })
	why := follow(j, session, owners)
	close(j.closed)
	leave(j.ctx, session)
	_ = j.save(func(e *recording.Entry) {
		e.State, e.Paused, e.Ended, e.Duration = recording.Ending, false, time.Now().UTC(), time.Since(e.Started)
		e.Outcome, e.Reason, e.Interrupted = why.outcome, why.reason, why.interrupted
	})
	j.last = j.current().Recording
	close(j.ended)
}
