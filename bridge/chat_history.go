package bridge

import (
	"context"
	"slices"
	"time"
)

// History stores the chat of rooms, in memory or in a database.
type History interface {
	// Append stores a message and retains at least the room's latest most messages, at most MaxKeepChat. Appending the
	// same message again has no effect.
	Append(ctx context.Context, room RoomID, said Said, most int) error
	// Last returns the last messages of a room, oldest first; at most MaxKeepChat.
	Last(ctx context.Context, room RoomID, most int) ([]Said, error)
	Clear(ctx context.Context, room RoomID) error
}

// MeetingChat starts the History name of a room without Spec.Keep, whose chat is stored only while its meeting runs. No
// room's ID has a control character.
const MeetingChat = "\x1f"

// startArchive starts a room's chat archive, if it has one. The goroutine that runs the room stops it.
func (l *Local) startArchive(r *room) {
	s := r.spec
	survivesRestart := s.Keep || l.hasCheckpoints(s)
	if l.cfg.History == nil || s.KeepChat == 0 || !survivesRestart {
		return
	}
	r.chat.archive = &archive{history: l.cfg.History, name: s.ID, log: r.log, count: &l.count, wake: make(chan struct{}, 1)}
	if !s.Keep {
		r.chat.archive.name = MeetingChat + s.ID
	}
	l.tasks.Go(r.chat.archive.run)
}

// findChat returns ChatFrom if a room with the spec s continues the checkpoint's chat, and otherwise zero.
func (c Checkpoint) findChat(s Spec) time.Time {
	isOver := time.Since(c.Saved) > restartLife || c.Vacancy.hasEndedRoom()
	if s.Keep || c.Spec.realm() != s.realm() || isOver {
		return time.Time{}
	}
	return c.ChatFrom
}

// loadHistory returns the chat messages that earlier processes stored for a room. Its checkpoint may be nil.
func loadHistory(ctx context.Context, h History, s Spec, c *Checkpoint) (past []Said, err error) {
	if h == nil || s.KeepChat == 0 {
		return nil, nil
	}
	if s.Keep || s.Inherits {
		past, err = h.Last(ctx, s.ID, s.KeepChat)
	}
	if err != nil || c == nil || c.findChat(s).IsZero() {
		return past, err
	}
	own, err := h.Last(ctx, MeetingChat+s.ID, s.KeepChat)
	isEarlier := func(m Said) bool { return m.At.UnixMicro() < c.ChatFrom.UnixMicro() } // of a meeting that a crash has ended
	return append(past, slices.DeleteFunc(own, isEarlier)...), err
}

// size returns the approximate size of a message in bytes.
func (s Said) size() int {
	n := len(s.Text) + len(s.Name) + len(s.ToName)
	for k, v := range s.Attrs {
		n += len(k) + len(v)
	}
	return n
}
