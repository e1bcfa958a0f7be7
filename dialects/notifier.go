package dialects

import (
	"context"
	"net/http"

	"dragoman/bridge"
)

// A Notifier is a Dialect whose protocol has webhooks. Its methods are called after Mount.
type Notifier interface {
	// Webhooks returns the configured receivers.
	Webhooks() []Webhook
	// Notify reports what happens in the rooms of this node until ctx ends. post hands an event
	// to all receivers and does not wait.
	Notify(ctx context.Context, rooms NodeRooms, post func(room, kind string, body []byte))
}

// Webhook is one receiver.
type Webhook struct {
	URL   string
	Queue int                                    // events that may wait; 0: the default
	Sign  func(h http.Header, body []byte) error // sets the headers of a request
}

// NodeRooms are the rooms that run on this node.
type NodeRooms interface {
	Rooms() []bridge.RoomID
	Join(ctx context.Context, req bridge.JoinRequest) (*bridge.Session, error)
}
