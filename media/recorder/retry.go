package recorder

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"syscall"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/recording"
	"dragoman/media/recorder/capture"
)

const (
	quickRetries  = 6   // while a recording is Ending, after 1, 2, 4 ... seconds
	maxAttempts   = 170 // afterwards, at intervals of up to an hour: about a week
	maxBackground = 4   // postponed recordings that a node works on concurrently

	partsWait = 7 * 24 * time.Hour // for a node with a missing part
)

// finish attempts to create and store the result, and stores the outcome.
func (j *job) finish() {
	f := j.attemptRepeatedly()
	change := func(e *recording.Entry) { *e = f.e }
	interrupted := f.err != nil && j.ctx.Err() != nil
	if f.conclude(); interrupted {
		change = releaseEntry
	}
	err := j.saveRepeatedly(change)
	if err == nil && !interrupted {
		j.service.finals.add(j.current())
	}
	switch {
	case err != nil:
		f.removeIfDeleted()
	case interrupted:
	case f.err == nil:
		j.cleanUp(f.e)
		if f.removeUnlistedObjects(); f.isImproved() {
			j.service.cfg.Notify(j.service.storeCtx, f.e.Recording)
		}
	case f.e.RetryAt.IsZero() || f.e.Awaits == recording.AwaitsSpace: // new recordings need the space
		_ = capture.DiscardWork(j.directory()) // otherwise it is deleted with the recording
	}
}

// removeIfDeleted removes the files of a recording that was deleted during the attempt. Its entry lacks the new ones.
func (f *finisher) removeIfDeleted() {
	s := f.service
	if e, err := s.cfg.Store.Get(s.storeCtx, f.id); err == nil && e.Deleted {
		if err := s.removeFiles(s.storeCtx, f.e); err != nil {
			s.log.Warn("deleting the files of a recording failed", "recording", f.id, "err", err)
		}
	}
}

// isImproved reports whether a retry has delivered a new result without changing the state.
func (f *finisher) isImproved() bool { return f.e.HasResult && f.e.State == f.was.State }

// releaseEntry leaves the work to the next process that has access to the files.
func releaseEntry(e *recording.Entry) {
	if e.Progress, e.Lease = (recording.Progress{}), restartLease; e.State.Finished() {
		e.Holder, e.Lease = "", 0
	}
}

// attemptRepeatedly bridges brief faults, so that they are not reported as failures. It returns the last attempt.
func (j *job) attemptRepeatedly() *finisher {
	for n := 0; ; n++ {
		last := n >= j.service.quickRetries || j.current().State.Finished()
		f := j.attempt(last)
		if f.err == nil || j.ctx.Err() != nil {
			return f
		}
		j.service.faults.Add(1)
		j.service.log.Warn("finishing a recording failed", "recording", j.id, "step", f.step, "err", f.err)
		if last || isPermanent(f.err) || isRefusedByS3(f.err) {
			return f
		}
		wait := time.Second << n
		_ = j.save(func(e *recording.Entry) {
			e.Reason, e.RetryAt, e.Progress = joinReasons(f.e.EndReason, f.describeError()), time.Now().Add(wait).UTC(), recording.Progress{}
		})
		if !bridge.Sleep(j.ctx, wait) {
			return f
		}
		_ = j.save(func(e *recording.Entry) { e.Reason, e.RetryAt = f.e.EndReason, time.Time{} })
	}
}

func isPermanent(err error) bool { return capture.IsPermanent(err) || errors.Is(err, errNoCredentials) }

func isOutOfSpace(err error) bool {
	return errors.Is(err, errDiskFull) || errors.Is(err, syscall.ENOSPC)
}

func joinReasons(reasons ...string) string {
	return strings.Join(slices.DeleteFunc(reasons, func(s string) bool { return s == "" }), "; ")
}

func (f *finisher) describeError() string {
	if errors.Is(f.err, errPartMissing) {
		return f.err.Error()
	}
	return f.step + " the recording failed: " + strings.ReplaceAll(f.err.Error(), f.service.dir.name, "recorder.dir")
}

// conclude completes the final entry, and plans the next attempt if the result is missing or incomplete.
func (f *finisher) conclude() {
	e := &f.e
	if f.err != nil {
		e.State, e.Reason = recording.Failed, joinReasons(e.EndReason, f.describeError())
		if was := f.current(); was.State.Finished() && (was.State != recording.Failed || was.HasResult || was.Volume == "") {
			was.Reason, was.Target = e.Reason, e.Path // the delivered files stay
			*e = was
		}
	}
	if !e.HasResult && len(e.Files) > 0 {
		e.Target, e.Path = cmp.Or(e.Target, e.Path), filePath(*e, 0)
		if e.Location = f.service.dir.absolute(localPath(e.Path)); e.Volume == "" {
			e.Location = f.service.locate(nil, e.Path)
		}
	}
	e.Holder, e.Lease, e.Unrepaired, e.Progress = "", 0, false, recording.Progress{}
	f.planRetry()
}

func (f *finisher) planRetry() {
	e := &f.e
	e.Awaits, e.RetryAt = "", time.Time{}
	switch {
	case e.Attempts >= maxAttempts || isPermanent(f.err):
		return
	case isOutOfSpace(f.err):
		e.Awaits = recording.AwaitsSpace
	case errors.Is(f.err, errPartMissing), f.err == nil && e.LacksParts():
		e.Awaits = recording.AwaitsParts
	case errors.Is(f.err, capture.ErrNoFFmpeg), f.err == nil && f.uncomposed && f.service.cfg.FFmpeg != "":
		e.Awaits = recording.AwaitsFFmpeg
	case f.err == nil:
		return
	}
	if e.RetryAt = time.Now().UTC(); e.Awaits == "" || e.Attempts > 0 {
		e.RetryAt = e.RetryAt.Add(min(30*time.Second<<min(e.Attempts, 7), time.Hour))
	}
	e.Attempts++
}

// retry serves recording.Retry. Without access to the files, it leaves the attempt to another node's sweeper.
func (s *Service) retry(ctx context.Context, id bridge.UUID) (recording.Recording, error) {
	e, err := s.cfg.Store.Change(ctx, id, func(e *recording.Entry) error {
		switch {
		case e.Deleted:
			return errUnknown
		case !e.State.Finished() || e.Holder != "" && e.Lease > 0:
			return bridge.Errorf(bridge.BadRequest, "the recording is still being captured, composed or stored")
		case e.Unrepaired:
			return errNodeDown
		case !e.CanRetry():
			return bridge.Errorf(bridge.BadRequest, "there is nothing to retry: the recording has its result, or no captured files")
		}
		e.RetryAt, e.Attempts, e.Awaits = time.Now().UTC(), 0, ""
		return nil
	})
	if err != nil {
		return recording.Recording{}, err
	}
	if s.canReach(e) && !s.cfg.Draining() && s.Stats().Queued < int64(s.cfg.MaxQueued) {
		s.resume(e)
	}
	return s.Get(ctx, id)
}

// resume starts a job for a postponed entry.
func (s *Service) resume(seen recording.Entry) {
	if s.findJob(seen.ID) != nil { // the previous job is about to end
		return
	}
	e, err := s.cfg.Store.Change(s.ctx, seen.ID, func(e *recording.Entry) error {
		if e.Deleted || !e.CanRetry() || !e.RetryAt.Equal(seen.RetryAt) {
			return errLost
		}
		e.Holder, e.Lease, e.NodeName, e.Progress = s.holder, lease, s.cfg.NodeName, recording.Progress{Step: recording.Queued}
		if e.Volume == "" && !slices.Contains(e.Remnants, recording.Remnant{Volume: s.dir.volume}) { // for the downloaded files
			e.Remnants = withRemnant(e.Remnants, recording.Remnant{Volume: s.dir.volume, Copied: true})
		}
		return nil
	})
	if err == nil {
		s.startFinishing(e)
	}
}

// resumePostponed starts the attempts that are due. After a restart all are, because the configuration may be new.
func (s *sweeper) resumePostponed() {
	if s.cfg.Draining() {
		return
	}
	postponed, err := s.cfg.Store.Postponed(s.ctx, s.dir.volume, s.findFFmpeg() != "")
	for _, e := range postponed {
		running := slices.DeleteFunc(s.listJobs(), func(j *job) bool { return !j.background })
		if len(running) >= min(maxBackground, (s.cfg.MaxQueued+1)/2) {
			break
		}
		if (!s.hasResumed || !e.RetryAt.After(time.Now())) && s.canReach(e) && s.isConditionMet(e) {
			s.resume(e)
		}
	}
	s.hasResumed = s.hasResumed || err == nil
}

func (s *sweeper) isConditionMet(e recording.Entry) bool {
	switch e.Awaits {
	case recording.AwaitsSpace:
		return s.hasWorkSpace(spaceMargin)
	case recording.AwaitsParts:
		return !e.LacksParts() || time.Since(e.Ended) > partsWait ||
			slices.ContainsFunc(e.Remnants, func(r recording.Remnant) bool { return !r.Copied && s.isReachable(r.Volume) })
	default:
		return true
	}
}

// isReachable reports whether a node has a volume. It caches a negative result for a minute, or until the nodes change.
func (s *sweeper) isReachable(volume string) bool {
	if s.nodesChanged.Swap(false) || time.Since(s.probedAt) > time.Minute {
		s.unreachable, s.probedAt = map[string]bool{}, time.Now()
	}
	if volume != s.dir.volume && !s.unreachable[volume] {
		s.unreachable[volume] = len(s.findVolume(s.ctx, volume)) == 0
	}
	return !s.unreachable[volume]
}
