package recorder

import (
	"context"
	"crypto/rand"
	"errors"
	"io/fs"
	"path"
	"slices"

	"dragoman/bridge"
	"dragoman/bridge/recording"
)

var _ recording.Mover = (*Service)(nil)

var errChanged = bridge.Errorf(bridge.Unavailable, "the recording has changed during the move: try again")

// ListUnshared implements recording.Mover.
func (s *Service) ListUnshared(ctx context.Context, node string) (page []recording.Recording, total int, err error) {
	if s.cfg.Cluster == nil {
		return nil, 0, bridge.Errorf(bridge.NotSupported, "this node is in no cluster")
	}
	volume, err := s.findVolumeOf(ctx, node)
	if err != nil {
		return nil, 0, err
	}
	users := len(s.findVolume(ctx, volume))
	if volume == s.dir.volume {
		users++
	}
	if users > 1 {
		return nil, 0, nil
	}
	return s.cfg.Store.ListVolume(ctx, volume)
}

func (s *Service) isNamed(node string) bool {
	return node == s.cfg.NodeName || node == string(s.cfg.Node)
}

func (s *Service) findVolumeOf(ctx context.Context, node string) (string, error) {
	if node == "" || s.isNamed(node) {
		return s.dir.volume, nil
	}
	for _, volume := range s.cfg.Cluster.RequestAll(ctx, nodeRequest{Op: opVolume, Node: node}.encode()) {
		if len(volume) > 0 {
			return string(volume), nil
		}
	}
	return "", bridge.Errorf(bridge.Unavailable, "node %q is not running, or has no recorder.dir", node)
}

// MoveHere implements recording.Mover. The other node deletes its files only after the store names this volume.
func (s *Service) MoveHere(ctx context.Context, id bridge.UUID) (recording.Recording, error) {
	was, err := s.cfg.Store.Change(ctx, id, func(e *recording.Entry) error {
		if err := s.checkMovable(*e); err != nil {
			return err
		}
		e.Remnants = withRemnant(e.Remnants, s.ownCopy()) // an interrupted copy is deleted with the recording
		return nil
	})
	if err != nil {
		return recording.Recording{}, err
	}
	m := &move{Service: s, was: was, staging: capturePath(id, "move-"+rand.Text())}
	err = m.copyFiles(ctx)
	ctx = s.storeCtx // a client that disconnects now must not leave two copies
	if err == nil {
		err = m.commit(ctx)
	}
	m.cleanUp(ctx)
	if err == nil {
		err = m.discardOriginal(ctx)
	}
	if _, explained := errors.AsType[*bridge.Error](err); err != nil && !explained {
		err = &bridge.Error{Code: bridge.Unavailable, Msg: "cannot move the recording: " + rootCause(err).Error(), Err: err}
	}
	return m.now.Recording, err
}

func (s *Service) ownCopy() recording.Remnant {
	return recording.Remnant{Volume: s.dir.volume, Copied: true}
}

func (s *Service) checkMovable(e recording.Entry) error {
	isInBucket := e.Volume == "" || e.External && e.HasResult
	isInWork := !e.State.Finished() || e.Unrepaired || e.Holder != "" && e.Lease > 0
	switch {
	case e.Deleted:
		return errUnknown
	case s.cfg.Draining() || e.Volume == s.dir.volume:
		return bridge.Errorf(bridge.BadRequest, "this node is draining or already has the recording: send the request to the node that is to get it")
	case isInBucket:
		return bridge.Errorf(bridge.BadRequest, "the recording is in a bucket, or has no files")
	case isInWork || slices.Contains(e.Remnants, recording.Remnant{Volume: s.dir.volume}):
		return bridge.Errorf(bridge.BadRequest, "the recording has not finished: try again later")
	}
	return nil
}

// move is one call of MoveHere.
type move struct {
	*Service
	was, now recording.Entry
	staging  string // a directory of its own, so that concurrent moves do not write to one file
}

// copyFiles copies the captured files to their places, and the result to the staging directory.
func (m *move) copyFiles(ctx context.Context) error {
	for i, f := range m.was.Files {
		if !m.hasWorkSpace(uint64(f.Size) + spaceMargin) {
			return errDiskFull
		}
		name, staged := filePath(m.was, i), path.Join(m.staging, "captured")
		if i == 0 && m.was.HasResult {
			staged = m.stagedResult()
		}
		from, err := m.openRemote(ctx, nodeRequest{Volume: m.was.Volume, Path: name}, f.Size)
		if err != nil {
			return err
		}
		err = m.dir.writeAtomically(staged, from)
		from.Close()
		if err == nil && staged != m.stagedResult() {
			err = m.dir.replace(staged, localPath(name))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (m *move) stagedResult() string { return path.Join(m.staging, "result") }

// commit places the result and stores the new location. If the result's path is taken here, it gets one with the id.
func (m *move) commit(ctx context.Context) error {
	name := m.was.Path
	if !m.was.HasResult {
		return m.storeLocation(ctx, name)
	}
	staged := m.stagedResult()
	if err := m.dir.root.Chmod(staged, fileMode); err != nil {
		return err
	}
	err := m.dir.linkNew(staged, name)
	if errors.Is(err, fs.ErrExist) {
		name = withID(name, m.was.ID)
		err = m.dir.replace(staged, name)
	}
	if err != nil {
		return err
	}
	if err = m.storeLocation(ctx, name); err == nil {
		return nil
	}
	e, failed := m.getEntry(ctx, m.was.ID) // the store may have committed although its response was lost
	isUsed := e.Volume == m.dir.volume && e.Path == name
	if bridge.CodeOf(failed) == bridge.NotFound || failed == nil && !isUsed {
		_ = m.dir.removeResult(name) // err is the error to report
	}
	return err
}

func (m *move) storeLocation(ctx context.Context, name string) (err error) {
	m.discarding.Lock()
	defer m.discarding.Unlock()
	m.now, err = m.cfg.Store.Change(ctx, m.was.ID, func(e *recording.Entry) error {
		if err := m.checkMovable(*e); err != nil {
			return err
		}
		isUnchanged := e.Volume == m.was.Volume && e.Attempts == m.was.Attempts && slices.Equal(e.Files, m.was.Files)
		if !isUnchanged || !slices.Contains(e.Remnants, m.ownCopy()) {
			return errChanged
		}
		e.Remnants = withRemnant(withoutVolume(e.Remnants, m.dir.volume), recording.Remnant{Volume: e.Volume, Copied: true})
		e.Volume, e.NodeName, e.Holder = m.dir.volume, m.cfg.NodeName, ""
		e.Path, e.Location = name, m.dir.absolute(localPath(name))
		return nil
	})
	return err
}

// cleanUp removes the staging directory, and all copies if the recording was deleted meanwhile.
func (m *move) cleanUp(ctx context.Context) {
	dir := m.staging
	if _, err := m.getEntry(ctx, m.was.ID); bridge.CodeOf(err) == bridge.NotFound {
		dir = capturePath(m.was.ID, "")
	}
	if err := m.dir.root.RemoveAll(dir); err != nil {
		m.log.Warn("removing the intermediate files of a recording failed", "recording", m.was.ID, "err", err)
	}
}

func (m *move) discardOriginal(ctx context.Context) error {
	r := nodeRequest{ID: m.was.ID, Op: opDiscard, Volume: m.was.Volume}
	if m.was.HasResult {
		r.Path = m.was.Path
	}
	if !m.requestDiscard(ctx, r) {
		return bridge.Errorf(bridge.Unavailable, "the recording was moved, but the other node has not deleted %s", m.was.Location)
	}
	_, err := m.cfg.Store.Change(ctx, m.was.ID, func(e *recording.Entry) error {
		e.Remnants = withoutVolume(e.Remnants, m.was.Volume)
		return nil
	})
	return err
}
