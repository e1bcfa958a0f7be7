package recording

import (
	"context"
	"time"

	"dragoman/bridge"
)

// WatchLinks is a Links that also issues the links to the watch page. A room has one link, which plays the Watch output
// of the room's stream with the key SharedStream. The methods do not authorize their callers. They return NotFound for
// a room that is neither running nor stored, and BadRequest for a breakout room.
type WatchLinks interface {
	// GetWatchLink returns a room's link, also before a stream starts. It returns the error of Streamer.CanStream.
	GetWatchLink(ctx context.Context, room bridge.RoomID) (WatchLink, error)
	// RevokeWatchLink ends a room's link on all nodes within seconds. GetWatchLink then returns another one.
	RevokeWatchLink(ctx context.Context, room bridge.RoomID) error
}

// WatchLink opens a room's watch page on any node.
type WatchLink struct {
	URL      bridge.Secret
	Path     bridge.Secret // URL without scheme and host
	Playlist bridge.Secret // the URL for HLS players; it ends with the link
	Issued   time.Time
	// Lasting is set for a stored or configured room, whose link also plays later meetings. Any other link ends when its
	// room closes.
	Lasting bool
}

// WatchOutputID is the ID of an output of the kind Watch.
const WatchOutputID = "watch"
