package persist

import (
	"context"
	"time"

	"dragoman/bridge"
)

// Store is what outlives a process. Running rooms are not in it: their owner node
// has them.
//
// What a method of it has acknowledged is there after a crash. Methods may be
// called from any goroutine; they may wait for a disk or a network and are not
// for the loop of a room. Their errors have a code: NotFound, Exists, BadRequest
// for what is out of bounds, Unavailable when ctx ended or the database is away,
// Internal. Times are kept in microseconds and come back in UTC.
//
// Changes are functions: they are given what is stored and change it. Of two that
// change the same at the same time, the second is given what the first left. A
// function is called while others wait, and again when the database asks for that:
// it has no other effects, does not wait and does not use the store. An error that
// it returns is returned as it is, and nothing is stored.
//
// A zero Created is set to now, a zero Updated to Created; whoever changes
// something sets Updated.
type Store interface {
	Accounts() Accounts
	Meetings() Meetings
	Rooms() Rooms
	Invites() Invites
	History() bridge.History
	Checkpoints() bridge.Checkpoints
	Tickets() Tickets
	// Ready tells whether the database answers.
	Ready(ctx context.Context) error
}

// Tickets are secrets that are good for a short time, on every node. They are
// stored as hashes, and what they stand for is sealed.
type Tickets interface {
	// Put stores what a ticket stands for, at most 64 KiB, until it expires. A ticket
	// that is there gets the new value and expiry.
	Put(ctx context.Context, ticket bridge.Secret, value []byte, expires time.Time) error
	// Get returns what a ticket stands for; NotFound for one that is unknown, taken or
	// expired.
	Get(ctx context.Context, ticket bridge.Secret) ([]byte, error)
	// Take is Get for the only one who gets it: of several at the same time one
	// succeeds, and afterwards nobody.
	Take(ctx context.Context, ticket bridge.Secret) ([]byte, error)
}
