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
	room bridge.RoomID
	text string
}

// failureNotice returns the text for moderators about an entry's new state, or "" if nothing has gone wrong.
func failureNotice(e recording.Entry) string {
	switch {
	case e.State == recording.Ending && (e.Outcome != recording.Complete || e.EndReason == shutDown.reason):
		return "The recording has stopped: " + e.Reason + "."
	case e.State == recording.Aborted && e.Scope == recording.Room: // a plan can start one for each track
		return "The recording was not saved: no audio or video was captured."
	case e.HasResult && e.LacksParts():
		return "The recording is incomplete: " + errPartMissing.Error() + "."
	case e.State != recording.Failed || e.HasResult: // with a result, the capture has failed, which was reported
		return ""
	case !e.RetryAt.IsZero():
		return "The recording is delayed: " + e.Reason + ". The server will try again."
	}
	return "The recording has failed: " + e.Reason + "."
}

// notifyModerators sends a notice to the moderators in a recording's room and its breakout rooms. It does not block.
func (s *Service) notifyModerators(room bridge.RoomID, created time.Time, text string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.notices, func(_ roomNotice, at time.Time) bool { return time.Since(at) > noticeInterval })
	if _, sent := s.notices[roomNotice{room, text}]; sent || text == "" {
		return
	}
	s.notices[roomNotice{room, text}] = time.Now()
	s.tasks.Go(func() {
		ctx, cancel := context.WithTimeout(s.storeCtx, roomTimeout)
		defer cancel()
		err := bridge.AsService(ctx, s.cfg.Rooms, room, Dialect, func(x *bridge.Session) error {
			if isSameRoom(x.At.Room, created) {
				s.sendNotice(ctx, x, text)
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

func (s *Service) sendNotice(ctx context.Context, x *bridge.Session, text string) {
	for _, p := range slices.Concat(x.At.Participants, x.At.Elsewhere) {
		if !p.Can.Has(bridge.Managing) || p.IsRemote() {
			continue
		}
		send := bridge.Send{To: p.ID, Topic: bridge.TopicNotice, Data: []byte(text)}
		if group, ok := x.At.Room.Breakouts.Find(p.In); ok {
			_ = bridge.RunCommands(ctx, s.cfg.Rooms, group.Room, Dialect, send) // the moderator may have left
		} else {
			_ = x.Do(ctx, send) // likewise
		}
	}
}
