package recorder

import (
	"context"
	"slices"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/recording"
)

// restartWait is how long a recording waits after a restart until a participant has opened its room again.
const restartWait = time.Minute

// outlastsRestart reports whether this node's next process should continue a recording. Participants and tracks have
// other IDs then.
func (s *Service) outlastsRestart(e recording.Entry) bool {
	return e.Scope == recording.Room && e.NodeName == s.cfg.NodeName && len(s.otherNodes()) == 0 && s.restartWait > 0
}

// awaitsRoom reports whether a recording without a job is between the shutdown and the return of its room.
func (s *Service) awaitsRoom(e recording.Entry) bool {
	return e.State.Running() && s.outlastsRestart(e) && min(time.Since(s.opened), time.Since(e.Updated)) < s.restartWait
}

// isRestartedRoom reports whether the running room continues the one in which a recording ran.
func (s *Service) isRestartedRoom(ctx context.Context, e recording.Entry) bool {
	room, err := s.cfg.Rooms.Lookup(ctx, e.Room)
	return err == nil && e.Scope == recording.Room && !room.Resumes.IsZero() && room.Resumes.UnixMicro() == e.RoomCreated.UnixMicro()
}

// controlWaiting controls a recording for which awaitsRoom is true.
func (s *Service) controlWaiting(ctx context.Context, seen recording.Entry, a recording.Action) (recording.Recording, error) {
	if a == recording.Stop {
		return s.finishOrphan(seen)
	}
	if a != recording.Pause && a != recording.Resume {
		return recording.Recording{}, errUnknownAction
	}
	e, err := s.cfg.Store.Change(ctx, seen.ID, func(e *recording.Entry) error {
		if e.Epoch != seen.Epoch || !e.State.Running() {
			return errMoved
		}
		e.Paused = a == recording.Pause
		return nil
	})
	return e.Recording, err
}

// resetStaleConsent makes a restarted room ask for consent again if the recording that it expects has ended.
func (j *job) resetStaleConsent(ctx context.Context, session *bridge.Session) error {
	room := session.At.Room
	if !room.Recording {
		return nil
	}
	pending, err := j.service.cfg.Store.Pending(ctx, j.service.dir.volume)
	continues := func(e recording.Entry) bool {
		return e.Room == room.ID && e.State == recording.Active && (e.HasFile() && j.hasFile || e.IsStream() && j.stream != nil)
	}
	if err != nil || slices.ContainsFunc(pending, continues) {
		return err
	}
	return session.Do(ctx, bridge.Record{})
}
