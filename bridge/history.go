package bridge

import (
	"context"
	"slices"
)

// History stores the chat of rooms, in memory or in a database.
type History interface {
	// Append stores a message and retains only the room's latest most messages, at most MaxKeepChat. Appending the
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

// Limits of the list of recent messages; see AppendRecent.
const (
	maxRecent      = 100
	maxRecentBytes = 64 << 10
)

// AppendRecent appends a message to the bounded list of recent ones. Nodes keep this list
// even if the room keeps no chat, to replay it to the other half after a network split.
func AppendRecent(all []Said, s Said) []Said {
	all = append(all, s)
	size := 0
	for i := len(all) - 1; i >= 0; i-- {
		if size += all[i].size(); size > maxRecentBytes || len(all)-i > maxRecent {
			return slices.Delete(all, 0, i+1)
		}
	}
	return all
}
