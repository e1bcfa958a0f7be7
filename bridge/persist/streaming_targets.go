package persist

import (
	"context"

	"dragoman/bridge"
)

// MaxStreamingTargets limits the targets of a room. One stream can send to all of them.
const MaxStreamingTargets = 5

// StreamingTarget is an RTMP destination that the owner of a stored room has saved. It is deleted with the room.
type StreamingTarget struct {
	ID        bridge.UUID
	Name      string
	PublicURL string // where the stream can be watched
	// Endpoint and Key are stored encrypted. An endpoint may contain a password.
	Endpoint, Key bridge.Secret
}

// StreamingTargets stores the streaming targets of rooms.
type StreamingTargets interface {
	// OfRoom returns a room's targets in the stored order. An unknown room has none.
	OfRoom(ctx context.Context, room bridge.RoomID) ([]StreamingTarget, error)
	// Change replaces a room's targets with the result of change. It returns NotFound unless the room is stored,
	// BadRequest above MaxStreamingTargets, and Exists for an ID that is in use.
	Change(ctx context.Context, room bridge.RoomID, change func([]StreamingTarget) ([]StreamingTarget, error)) ([]StreamingTarget, error)
}
