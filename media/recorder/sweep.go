package recorder

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/recording"
)

const (
	lease          = 15 * time.Second
	restartLease   = 5 * time.Minute // for a node that has shut down with unfinished recordings
	sweepInterval  = lease / 3
	diskInterval   = time.Second
	expiryInterval = 10 * time.Minute
)

const diskFull = "the server's disk is almost full (recorder.min_free)"

func (s *Service) isDiskFull() bool {
	free, known := s.cfg.DiskFree(s.dir.name)
	return known && free < s.cfg.MinFree
}

// watchDisk stops the captures when the disk is almost full.
func (s *Service) watchDisk() {
	for sleep(s.ctx, diskInterval) {
		if jobs := s.listJobs(); len(jobs) > 0 && s.isDiskFull() {
			for _, j := range jobs {
				j.end(ending{outcome: recording.Failed, reason: diskFull})
			}
		}
	}
}

// renewLeases also ends the jobs whose leases were lost.
func (s *Service) renewLeases() {
	for sleep(s.ctx, lease/3) {
		jobs := slices.DeleteFunc(s.listJobs(), func(j *job) bool { return !j.stored.Load() })
		if len(jobs) == 0 {
			continue
		}
		held, err := s.cfg.Store.Renew(s.ctx, s.holder, lease)
		for _, j := range jobs {
			if err == nil && !slices.Contains(held, j.id) {
				j.cancel(errLost)
			}
		}
	}
}

// sweeper finishes the recordings of dead processes, and removes deleted and expired ones.
type sweeper struct {
	*Service
	// overdue has the entries whose lease had expired at the previous pass. After an outage of the store all
	// leases have expired, and their holders need time to renew them.
	overdue     map[bridge.UUID]bool
	purgeFailed time.Time
	expiredAt   time.Time
}

func (s *sweeper) run() {
	for s.sweep(); sleep(s.ctx, sweepInterval); {
		s.sweep()
	}
}

func (s *sweeper) sweep() {
	if s.cfg.Keep > 0 && time.Since(s.expiredAt) >= expiryInterval {
		if n, err := s.cfg.Store.Expire(s.ctx, time.Now().Add(-s.cfg.Keep)); err == nil {
			s.expiredAt = time.Now()
			s.expired.Add(uint64(n))
		}
	}
	pending, _ := s.cfg.Store.Pending(s.ctx, s.dir.volume) // the health check reports an unusable store
	before := s.overdue
	s.overdue = map[bridge.UUID]bool{}
	for _, e := range pending {
		s.overdue[e.ID] = e.Lease == 0
		abandoned := e.Holder == "" || e.NodeName == s.cfg.NodeName // this node has no job for it
		switch {
		case s.findJob(e.ID) != nil:
		case e.Deleted:
			s.purgeOrPostpone(e)
		case abandoned || e.Lease == 0 && before[e.ID]:
			s.takeOver(e)
		}
	}
}

func (s *sweeper) purgeOrPostpone(e recording.Entry) {
	if !s.canReach(e) || time.Since(s.purgeFailed) < time.Minute {
		return
	}
	if err := s.purge(s.ctx, e); err != nil && s.ctx.Err() == nil {
		s.purgeFailed = time.Now()
		s.log.Warn("deleting the files of a recording failed; retrying in a minute", "recording", e.ID, "err", err)
	}
}

// canReach reports whether this node has access to a recording's files.
func (s *Service) canReach(e recording.Entry) bool {
	return e.Volume == s.dir.volume || e.Volume == "" && (e.External || len(e.Files) == 0 || s.bucket != nil)
}

// purge removes a deleted recording's files, and then its entry.
func (s *Service) purge(ctx context.Context, e recording.Entry) (err error) {
	switch {
	case e.Volume != "":
		_ = s.dir.root.Remove(holderPath(e.ID)) // it exists only after a crash
		if err = s.dir.root.RemoveAll(capturePath(e.ID, "")); err == nil && e.HasResult {
			err = s.dir.removeResult(e.Path)
		}
	case !e.External:
		for i := range e.Files {
			if err := s.bucket.remove(ctx, filePath(e, i)); err != nil {
				return errors.New(describeS3Error(err))
			}
		}
	}
	if err != nil {
		return err
	}
	return s.cfg.Store.Remove(ctx, e.ID)
}

// takeOver finishes the recording of a dead process. Without access to the files, it only reports the failure.
func (s *Service) takeOver(seen recording.Entry) {
	local := seen.Volume == s.dir.volume
	e, err := s.cfg.Store.Change(s.ctx, seen.ID, func(e *recording.Entry) error {
		if e.Holder != seen.Holder || e.State != seen.State || e.Deleted || e.Lease > seen.Lease {
			return errLost
		}
		if e.State.Running() {
			e.State, e.Paused, e.Ended, e.Interrupted = recording.Ending, false, time.Now().UTC(), true
			e.Outcome, e.Reason = recording.Failed, "the node that was recording has failed"
		}
		e.Holder, e.Lease, e.NodeName, e.Updated = s.holder, lease, s.cfg.NodeName, time.Now().UTC()
		if !local {
			e.State, e.Holder, e.Lease, e.NodeName, e.Unrepaired = recording.Failed, "", 0, seen.NodeName, true
			e.Reason = cmp.Or(e.Reason, "the node stopped before it had stored the recording")
		}
		return nil
	})
	if err != nil {
		return
	}
	if e.State != seen.State {
		s.notify(e.Recording)
	}
	if !local {
		return
	}
	j := s.newJob(e)
	j.stored.Store(true)
	if s.addJob(j) == nil {
		go j.run(j.repair)
	}
}
