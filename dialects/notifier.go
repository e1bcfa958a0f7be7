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
	// Notify reports events in this node's rooms until ctx is done. post queues an event for all receivers without
	// blocking.
	Notify(ctx context.Context, rooms NodeRooms, post func(room, kind string, body []byte))
}

// Webhook is one receiver.
type Webhook struct {
	URL   string
	Queue int                                    // maximum queued events; 0 for the default
	Sign  func(h http.Header, body []byte) error // sets the headers of a request
}

// NodeRooms are the rooms that run on this node.
type NodeRooms interface {
	Rooms() []bridge.RoomID
	Join(ctx context.Context, req bridge.JoinRequest) (*bridge.Session, error)
}
