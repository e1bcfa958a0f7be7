package recorder

import (
	"errors"
	"slices"
	"sync"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/recording"
)

// This file stores again what a failover of the database to a lagging standby has lost.
//
// A deleted recording has no entry either. Its entry is removed only after its files, so the files distinguish the two cases.

const (
	// finalLife is how long a node checks that the store still has a recording's end or deletion.
	finalLife = 15 * time.Minute
	maxFinals = 256 // the oldest are evicted
	// maxConflicts is how often a job tries to store its entry with a key or a location that another entry has. The end of
	// that recording may have been lost too.
	maxConflicts = 15

	restoredWarning = "the database has lost a recording's state, as after a failover to a lagging standby; stored it again"
)

// refreshEntry stores a job's entry, unless it was last changed at the given time.
func (j *job) refreshEntry(updated time.Time) {
	if !j.stored.Load() {
		return
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.entry.Holder == j.service.holder && !j.entry.Updated.Equal(updated) {
		_ = j.saveLocked(func(*recording.Entry) {}) // the next renewal or sweep repeats it
	}
}

// hasFiles reports whether the job's recording was not deleted, given its entry before the current change.
func (j *job) hasFiles(e recording.Entry) bool {
	if !j.hasFile { // only a finished stream can be deleted
		return !e.State.Finished()
	}
	exists, err := j.service.dir.exists(capturePath(j.id, ""))
	return !j.hasLostFiles() && (exists || err != nil || e.State == recording.Starting)
}

// recreateEntry stores the entry that the store has lost. It needs j.mu.
func (j *job) recreateEntry() error {
	s, e := j.service, &j.entry
	if j.conflicts >= maxConflicts {
		e.Key, e.Location = "", "" // finisher.place reserves a location
	}
	if j.target != nil {
		if err := s.storeCredentials(s.storeCtx, j.id, *j.target); err != nil {
			return err
		}
	}
	if j.stream != nil {
		j.stream.forgetStoredSecrets()
	}
	err := s.cfg.Store.Create(s.storeCtx, *e)
	if bridge.CodeOf(err) == bridge.Exists {
		j.conflicts++
	} else if err == nil {
		s.log.Warn(restoredWarning, "recording", j.id, "room", e.RoomName())
	}
	return err
}

// finalEntries holds the entries that this process has recently finished or deleted, oldest first.
type finalEntries struct {
	mu  sync.Mutex
	all []*finalEntry
}

type finalEntry struct {
	recording.Entry
	stored time.Time
}

func (f *finalEntries) add(e recording.Entry) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.all = slices.DeleteFunc(f.all, func(o *finalEntry) bool { return o.ID == e.ID })
	f.all = append(slices.Delete(f.all, 0, max(0, len(f.all)+1-maxFinals)), &finalEntry{e, time.Now()})
}

func (f *finalEntries) remove(e *finalEntry) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.all = slices.DeleteFunc(f.all, func(o *finalEntry) bool { return o == e })
}

func (f *finalEntries) list() []*finalEntry {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Clone(f.all)
}

// restoreFinalEntries compares the final entries with the store. It returns those that were outdated there, or may
// still be. An entry expires only after a comparison, because a failover can take long.
func (s *Service) restoreFinalEntries() (outdated map[bridge.UUID]bool) {
	outdated = map[bridge.UUID]bool{}
	var err error
	for _, e := range s.finals.list() {
		restored := false
		if bridge.CodeOf(err) != bridge.Unavailable && s.findJob(e.ID) == nil {
			restored, err = s.restoreFinalEntry(e.Entry)
		}
		switch outdated[e.ID] = restored || err != nil; {
		case restored:
			s.log.Warn(restoredWarning, "recording", e.ID, "room", e.RoomName())
		case bridge.CodeOf(err) != bridge.Unavailable && time.Since(e.stored) > finalLife:
			s.finals.remove(e)
		}
	}
	return outdated
}

func (s *Service) restoreFinalEntry(final recording.Entry) (restored bool, err error) {
	stored, err := s.cfg.Store.Get(s.ctx, final.ID)
	switch {
	case bridge.CodeOf(err) == bridge.NotFound && final.Deleted && len(final.Files) > 0: // another node has removed them
		s.finals.add(withoutFiles(final, nil))
		return false, nil
	case bridge.CodeOf(err) == bridge.NotFound && (final.Deleted || !s.hasMainFile(final)):
		return false, nil
	case bridge.CodeOf(err) == bridge.NotFound:
		err = s.cfg.Store.Create(s.ctx, final)
		return err == nil, err
	case err != nil || !precedes(stored, final):
		return false, err
	}
	_, err = s.cfg.Store.Change(s.ctx, final.ID, func(e *recording.Entry) error {
		if !precedes(*e, final) {
			return errLost
		}
		*e = final
		return nil
	})
	if errors.Is(err, errLost) {
		return false, nil
	}
	return err == nil, err
}

// precedes reports whether a stored entry is an earlier state than a final one. It uses no times, because they are
// from the clocks of different nodes.
func precedes(stored, final recording.Entry) bool {
	switch {
	case stored.Deleted:
		return final.Deleted && len(final.Files) == 0 && len(stored.Files) > 0
	case final.Deleted, !stored.State.Finished():
		return true
	}
	isIdle := stored.Holder == "" || stored.Lease == 0
	return isIdle && final.HasResult && !stored.HasResult
}

// hasMainFile reports whether a finished recording's first file is in this node's directory or in the operator's bucket.
func (s *Service) hasMainFile(e recording.Entry) bool {
	switch {
	case len(e.Files) == 0 || e.External && e.HasResult:
		return false
	case e.Volume == "":
		return s.bucket != nil && s.bucket.has(s.ctx, filePath(e, 0), e.Files[0].Size)
	}
	info, err := s.dir.root.Stat(localPath(filePath(e, 0))) // a later recording may have the path of a deleted one
	return err == nil && e.Volume == s.dir.volume && info.Size() == e.Files[0].Size
}
