package persist

import (
	"context"
	"time"

	"dragoman/bridge"
)

// RoomChange is a change of a room that webhook receivers have not been notified of.
type RoomChange struct {
	// Event is Entered when the room opens, and otherwise an event that a bridge.Observer receives.
	Event bridge.Event
	At    time.Time
	Room  bridge.Info // after the change
	// State is the room's first state for Entered, and its last state for Ended.
	State bridge.Snapshot
	// Participant is the previous state for Changed, and the owner for an event of a publication. It is zero if
	// the owner is hidden.
	Participant bridge.Participant
	// Publication is the previous state for PublicationChanged.
	Publication bridge.Publication
	// First is set for Entered and Joined if no receiver can have been notified that the subject has ended.
	First bool
}

// WebhookMessage is the content of one webhook request.
type WebhookMessage struct {
	Type  string
	Body  []byte          // UTF-8
	Users []bridge.UserID // whose personal data the body contains; may include empty IDs
}

// A WebhookFormat converts a change to any number of messages. It has no state.
type WebhookFormat func(RoomChange) []WebhookMessage

// Webhooks stores the state of rooms as it was reported to webhook receivers, and the undelivered events.
type Webhooks interface {
	// Update calls change with a room's record and stores the result, in one transaction that excludes other
	// updates of the room. The Entries of the instance own are not loaded. change may be called more than once.
	// Update returns the number of events that did not fit their queues.
	Update(ctx context.Context, room bridge.RoomID, own string, change func(*ReportedRoom) error) (lost int, err error)
	// Renew extends the leases of instances that have not retired, and returns their IDs.
	Renew(ctx context.Context, instances []string, hold time.Duration) ([]string, error)
	// Expired returns the rooms that have an instance whose lease has expired.
	Expired(ctx context.Context) ([]bridge.RoomID, error)
	// Take leases up to limit of a receiver's queues that are due, and returns their first events.
	Take(ctx context.Context, receiver string, hold time.Duration, limit int) ([]WebhookBatch, WebhookBacklog, error)
	// Finish deletes the first done events of a batch, stores its Tries, and makes the queue due after pause. It
	// does nothing if the queue has been taken again.
	Finish(ctx context.Context, b WebhookBatch, done int, pause time.Duration) error
	// Discard deletes a receiver's queues, and returns the number of their events.
	Discard(ctx context.Context, receiver string) (int, error)
	// Prune deletes the queues and instances that no node has touched for age, and the records of ended rooms.
	Prune(ctx context.Context, age time.Duration) error
}

// EndedRoomLife is how long the record of a room outlasts its instances; see ReportedRoom.Known.
const EndedRoomLife = 10 * time.Minute

// ReportedRoom is the record of a room in Webhooks.Update.
type ReportedRoom struct {
	Now       time.Time // the store's clock
	Known     bool      // the room has been reported recently
	Number    uint64    // of the last numbered event
	Instances []*RoomInstance
	Erased    Erasures
	Enqueue   []WebhookEvents // set by the caller

	// Updated is the time of the last transaction, and NextUpdated that of this one, which the caller may change. It is
	// later also if the store's clock has been set back.
	Updated, NextUpdated time.Time
}

// RoomInstance is one run of a room on one node. A room has several during a failover or a network partition.
// Removing it from ReportedRoom.Instances deletes it.
type RoomInstance struct {
	ID      string
	Started time.Time
	Expires time.Time
	Version int64 // counts the updates of the entries
	Retired bool  // the node has handed the room over
	Entries map[string][]byte
	Changed map[string][]byte // set by the caller: entries to store; a nil value deletes one
}

// WebhookEvents are events to append to a room's queue for one receiver.
type WebhookEvents struct {
	Receiver string
	Limit    int // of the events in all queues of the receiver
	Events   []WebhookEvent
}

// WebhookEvent is a queued message.
type WebhookEvent struct {
	WebhookMessage
	ID string // the same for all attempts

	// Set by Take.
	Position int64
	Age      time.Duration
}

// WebhookBatch is the start of a room's queue for one receiver.
type WebhookBatch struct {
	Receiver string
	Room     bridge.RoomID
	Lease    string
	Tries    int // failed attempts to deliver the first event
	Events   []WebhookEvent
}

// WebhookBacklog describes the queues of a receiver.
type WebhookBacklog struct {
	Events int           // a large number may be out of date by a second
	Next   time.Duration // until a queue is due, at most the time of a lease
}

// Erasures holds the times at which accounts were recently erased.
type Erasures map[AccountID]time.Time

// Covers reports whether a participant's account was erased after it had joined.
func (e Erasures) Covers(p bridge.Participant) bool {
	return len(e) > 0 && p.User != "" && p.Joined.Before(e[AccountOf(p.User)])
}
