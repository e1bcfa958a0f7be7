package recorder

import (
	"context"
	"maps"
	"slices"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/recording"
)

// noticeInterval is how long a room does not get the same notice again. One fault can affect many of its recordings.
const noticeInterval = 10 * time.Second

type roomNotice struct {
	room   bridge.RoomID
	notice string // encoded
}

// isCutOff reports whether a capture has just ended against its users' wish.
func isCutOff(e recording.Entry) bool {
	return e.State == recording.Ending && (e.Outcome != recording.Complete || e.EndReason == shutDown.reason)
}

// failureNotice returns the notice for moderators about an entry's new state. It is zero if nothing has gone wrong.
func failureNotice(e recording.Entry) bridge.Notice {
	switch {
	case isCutOff(e) && e.IsStream(), !e.HasFile() && e.State == recording.Failed && e.Started.IsZero():
		return streamFailedNotice(e.Reason)
	case !e.HasFile(): // its failed outputs were reported
		return bridge.Notice{}
	case isCutOff(e):
		return bridge.NewNotice("notice.recorder.stopped", "reason", recording.DescribeReasons(e.Reason))
	case e.State == recording.Aborted && e.Scope == recording.Room: // a plan can start one for each track
		return bridge.NewNotice("notice.recorder.notSaved", "reason", recording.DescribeReasons(recording.ReasonEmpty))
	case e.HasResult && e.LacksParts():
		return bridge.NewNotice("notice.recorder.incomplete", "reason", recording.DescribeReasons(recording.ReasonPartMissing))
	case e.State != recording.Failed || e.HasResult: // with a result, the capture has failed, which was reported
		return bridge.Notice{}
	case !e.RetryAt.IsZero():
		return bridge.NewNotice("notice.recorder.delayed", "reason", recording.DescribeReasons(e.Reason))
	}
	return bridge.NewNotice("notice.recorder.failed", "reason", recording.DescribeReasons(e.Reason))
}

// notifyModerators sends a notice to the moderators in a recording's room and its breakout rooms. It does not block.
func (s *Service) notifyModerators(room bridge.RoomID, created time.Time, n bridge.Notice) {
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.notices, func(_ roomNotice, at time.Time) bool { return time.Since(at) > noticeInterval })
	key := roomNotice{room, n.Encode()}
	if _, sent := s.notices[key]; sent || n.IsZero() {
		return
	}
	s.notices[key] = time.Now()
	s.tasks.Go(func() {
		ctx, cancel := context.WithTimeout(s.storeCtx, roomTimeout)
		defer cancel()
		err := bridge.AsService(ctx, s.cfg.Rooms, room, Dialect, func(x *bridge.Session) error {
			if isSameRoom(x.At.Room, created) {
				s.sendNotice(ctx, x, n)
			}
			return nil
		})
		if err != nil && bridge.CodeOf(err) != bridge.NotFound && s.ctx.Err() == nil {
			s.log.Warn("notifying the moderators of a recording failed", "err", err)
		}
	})
}

// isSameRoom reports whether a room is the one created at a time, and not a later one with its name.
func isSameRoom(room bridge.Info, created time.Time) bool {
	return room.Created.UnixMicro() == created.UnixMicro()
}

func (s *Service) sendNotice(ctx context.Context, x *bridge.Session, n bridge.Notice) {
	for _, p := range slices.Concat(x.At.Participants, x.At.Elsewhere) {
		if !p.Can.Has(bridge.Managing) || p.IsRemote() {
			continue
		}
		send := n.Command(p.ID)
		if group, ok := x.At.Room.Breakouts.Find(p.In); ok {
			_ = bridge.RunCommands(ctx, s.cfg.Rooms, group.Room, Dialect, send) // the moderator may have left
		} else {
			_ = x.Do(ctx, send) // likewise
		}
	}
}
