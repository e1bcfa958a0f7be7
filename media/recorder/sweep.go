package recorder

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/recording"
)

const (
	lease          = 15 * time.Second
	restartLease   = 5 * time.Minute // for a node that has shut down with unfinished recordings
	sweepInterval  = lease / 3
	renewInterval  = time.Second // in a cluster
	rescueInterval = 500 * time.Millisecond
	diskInterval   = time.Second
	expiryInterval = 10 * time.Minute
)

func (s *Service) renewLeases() {
	interval := renewInterval
	if s.cfg.Cluster == nil {
		interval = lease / 3
	}
	for bridge.Sleep(s.ctx, interval) {
		s.renew()
	}
}

// renew renews the leases. A job without one stores its entry again, or ends if another node has taken it.
func (s *Service) renew() {
	jobs := slices.DeleteFunc(s.listJobs(), func(j *job) bool { return !j.stored.Load() })
	if len(jobs) == 0 {
		return
	}
	held, err := s.cfg.Store.Renew(s.ctx, s.holder, lease)
	for _, j := range jobs {
		if err == nil && !slices.Contains(held, j.id) {
			j.refreshEntry(time.Time{})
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
	hasResumed  bool
	unreachable map[string]bool // by volume, since probedAt
	probedAt    time.Time
}

func (s *sweeper) run() {
	for s.sweep(); bridge.Sleep(s.ctx, sweepInterval); {
		s.sweep()
	}
}

// watchNodes calls rescue after a start, and after the reachable nodes have changed. It is not part of the sweep, which
// can wait for S3.
func (s *Service) watchNodes() {
	var nodes []bridge.NodeID
	var changedAt time.Time
	isNew := func() bool { return time.Since(s.opened) < s.restartWait }
	for (s.cfg.Cluster != nil || isNew()) && bridge.Sleep(s.ctx, rescueInterval) {
		if now := slices.Sorted(slices.Values(s.otherNodes())); !slices.Equal(now, nodes) {
			nodes, changedAt = now, time.Now()
			s.nodesChanged.Store(true)
		}
		if time.Since(changedAt) < lease || isNew() {
			s.rescue()
		}
	}
}

// rescue continues the captures of dead nodes before their leases expire. A node counts as dead if it is unreachable
// and has stopped renewing: either alone also happens in a partition or an outage of the store.
func (s *Service) rescue() {
	pending, _ := s.cfg.Store.Pending(s.ctx, s.dir.volume) // the health check reports an unusable store
	nodes := s.otherNodes()
	var all sync.WaitGroup
	for _, e := range pending {
		dead := e.NodeName == s.cfg.NodeName || e.Lease < lease-3*renewInterval && !slices.Contains(nodes, e.Node)
		if dead && e.State.Running() && s.findJob(e.ID) == nil {
			all.Go(func() { _ = s.continueCapture(s.ctx, e) }) // sweep ends a recording that no node continues
		}
	}
	all.Wait()
}

func (s *sweeper) sweep() {
	s.watched.evict()
	if s.cfg.Keep > 0 && time.Since(s.expiredAt) >= expiryInterval {
		if n, err := s.cfg.Store.Expire(s.ctx, time.Now().Add(-s.cfg.Keep)); err == nil {
			s.expiredAt = time.Now()
			s.expired.Add(uint64(n))
		}
	}
	pending, _ := s.cfg.Store.Pending(s.ctx, s.dir.volume) // the health check reports an unusable store
	outdated := s.restoreFinalEntries()                    // after Pending, which may already show a failover of the store
	before := s.overdue
	s.overdue = map[bridge.UUID]bool{}
	for _, e := range pending {
		s.overdue[e.ID] = e.Lease == 0
		switch j := s.findJob(e.ID); {
		case j != nil:
			j.refreshEntry(e.Updated)
		case outdated[e.ID]:
		case e.Deleted:
			s.purgeOrPostpone(e)
		case s.isAbandoned(e) || e.Lease == 0 && before[e.ID]:
			s.takeOver(e)
		}
	}
	s.resumePostponed()
}

// isAbandoned reports whether this node, which has no job for an entry, need not wait for the entry's lease.
func (s *Service) isAbandoned(e recording.Entry) bool {
	switch {
	case e.Holder == "" || e.Holder == s.holder:
		return true
	case e.NodeName == s.cfg.NodeName: // after a restart; another node may be about to continue the capture
		return !e.State.Running() || s.cfg.Cluster == nil
	}
	return e.Lease > lease && e.Volume == s.dir.volume && !s.cfg.Draining() // see releaseEntry
}

func (s *sweeper) purgeOrPostpone(e recording.Entry) {
	if e.Lease > 0 || !s.canReach(e) || time.Since(s.purgeFailed) < time.Minute {
		return
	}
	if err := s.purge(s.ctx, e); err != nil && s.ctx.Err() == nil {
		s.purgeFailed = time.Now()
		s.log.Warn("deleting the files of a recording failed; retrying in a minute", "recording", e.ID, "err", err)
	}
}

// canReach reports whether this node has access to a recording's files.
func (s *Service) canReach(e recording.Entry) bool {
	if _, ok := findSegments(e.Request, recording.InBucket); ok && s.bucket == nil {
		return false
	}
	return e.Volume == s.dir.volume || e.Volume == "" && (e.External || len(e.Files) == 0 || s.bucket != nil)
}

// purge removes a deleted recording's files, and then its entry. If a remnant is unreachable, the entry passes to it.
func (s *Service) purge(ctx context.Context, e recording.Entry) error {
	if err := s.removeFiles(ctx, e); err != nil {
		return err
	}
	for _, volume := range e.SegmentVolumes {
		e.Remnants = withRemnant(e.Remnants, recording.Remnant{Volume: volume})
	}
	left := slices.DeleteFunc(withoutVolume(e.Remnants, s.dir.volume), func(r recording.Remnant) bool { return s.discardRemnant(ctx, e.ID, r.Volume) })
	s.finals.add(withoutFiles(e, left))
	if len(left) == 0 {
		return s.cfg.Store.Remove(ctx, e.ID)
	}
	_, err := s.cfg.Store.Change(ctx, e.ID, func(e *recording.Entry) error {
		*e = withoutFiles(*e, left)
		return nil
	})
	return err
}

// withoutFiles returns a deleted entry after the removal of its files, whose path a later recording may get. The entry
// passes to the first of the remnants that are left.
func withoutFiles(e recording.Entry, left []recording.Remnant) recording.Entry {
	e.Volume, e.Remnants, e.Files, e.Location, e.HasResult, e.Uploaded = "", nil, nil, "", false, false
	if e.SegmentVolumes = nil; len(left) > 0 {
		e.Volume, e.Remnants = left[0].Volume, left[1:]
	}
	return e
}

func (s *Service) removeFiles(ctx context.Context, e recording.Entry) error {
	switch err := cmp.Or(s.removeCaptured(e.ID), s.removeSegments(ctx, e)); {
	case err != nil:
		return err
	case e.External:
		s.deleteCredentials(e.ID)
	case e.Volume != "" && e.HasResult:
		return s.dir.removeResult(e.Path)
	case e.Volume == "" || e.Uploaded && s.bucket != nil:
		for i := range e.Files {
			if err := s.bucket.remove(ctx, filePath(e, i)); err != nil {
				return errors.New(describeS3Error(err))
			}
		}
	}
	return nil
}

// takeOver continues or finishes the recording of a dead process.
func (s *Service) takeOver(seen recording.Entry) {
	if !s.keepCapturing(seen) {
		_, _ = s.finishOrphan(seen) // the next sweep retries
	}
}

// finishOrphan finishes the recording of a dead process, or reports its failure if the files are unavailable.
func (s *Service) finishOrphan(seen recording.Entry) (recording.Recording, error) {
	local := seen.Volume == s.volumeFor(seen.Request)
	e, err := s.cfg.Store.Change(s.ctx, seen.ID, func(e *recording.Entry) error {
		if e.Holder != seen.Holder || e.State != seen.State || e.Deleted || e.Holder != s.holder && e.Lease > seen.Lease {
			return errMoved
		}
		if e.State.Running() && e.Outcome == recording.Complete {
			endCapture(e, shutDown)
			e.Ended = e.Updated // the time of the shutdown
			e.Duration = e.Ended.Sub(cmp.Or(e.Started, e.Ended))
		} else if e.State.Running() {
			endCapture(e, ending{recording.Failed, recording.ReasonNodeFailed, true})
		}
		e.Holder, e.Lease, e.NodeName, e.Updated = s.holder, lease, s.cfg.NodeName, time.Now().UTC()
		if !local {
			e.State, e.Holder, e.Lease, e.NodeName, e.Unrepaired = recording.Failed, "", 0, seen.NodeName, true
			e.Outputs = endOutputs(e.Outputs, recording.ReasonNodeFailed)
			e.Reason, e.Progress = joinReasons(e.Reason, recording.ReasonUnavailable), recording.Progress{}
		}
		return nil
	})
	if err != nil {
		return recording.Recording{}, err
	}
	if e.State != seen.State {
		s.notify(e)
	}
	if local {
		s.startFinishing(e)
	} else if e.IsStream() {
		s.deleteSecrets(e.ID)
	}
	return e.Recording, nil
}

// keepCapturing reports whether the holder of an expired lease still captures, or this node does now or soon. A holder
// that has lost only the store may have accepted a pause or a stop that the entry lacks, so no node continues for it.
func (s *Service) keepCapturing(e recording.Entry) bool {
	if !e.State.Running() || !slices.Contains(s.otherNodes(), e.Node) {
		err := s.continueCapture(s.ctx, e)
		return err == nil || !errors.Is(err, errEnded) && s.awaitsRoom(e)
	}
	return s.isHeldBy(s.ctx, e.Node, e.ID)
}

// isHeldBy reports whether another node confirms that it has a job for a recording.
func (s *Service) isHeldBy(ctx context.Context, node bridge.NodeID, id bridge.UUID) bool {
	response, err := s.cfg.Cluster.Request(ctx, node, nodeRequest{ID: id, Op: opHolds}.encode())
	return err == nil && string(response) == opHolds
}

// startFinishing starts a job for an entry that this process holds, and whose capture has ended.
func (s *Service) startFinishing(e recording.Entry) {
	j := s.newJob(e)
	j.stored.Store(true)
	if s.addJob(j) == nil {
		go j.run(nil)
	}
}
