package bridge

import "context"

// History stores the chat of rooms, in memory or in a database.
type History interface {
	// Append stores a message and retains at least the room's latest most messages, at most MaxKeepChat. Appending the
	// same message again has no effect.
	Append(ctx context.Context, room RoomID, said Said, most int) error
	// Last returns the last messages of a room, oldest first; at most MaxKeepChat.
	Last(ctx context.Context, room RoomID, most int) ([]Said, error)
	Clear(ctx context.Context, room RoomID) error
}

// size returns the approximate size of a message in bytes.
func (s Said) size() int {
	n := len(s.Text) + len(s.Name)
	for k, v := range s.Attrs {
		n += len(k) + len(v)
	}
	return n
}
