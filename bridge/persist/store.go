package persist

import (
	"context"
	"time"

	"dragoman/bridge"
)

// DialectStore is a Store without the tables that dialects change through package schedule.
type DialectStore interface {
	Accounts() Accounts
	DialIns() DialIns
	StreamingTargets() StreamingTargets
	History() bridge.History
	Checkpoints() bridge.Checkpoints
	Tickets() Tickets
	// Ready returns an error if the database does not respond.
	Ready(ctx context.Context) error
}

// Store holds the data that survives a restart. The state of running rooms is held by their owner nodes instead.
//
// An acknowledged write survives a crash. Methods are safe for concurrent use. They may block on disk or network
// I/O, so a room loop must not call them. Their errors have one of these codes: NotFound, Exists, BadRequest for
// values out of bounds, Unavailable if ctx is done or the database is unreachable, and Internal. Times are stored
// in microseconds and returned in UTC.
//
// Change methods take a function that modifies the stored value. Concurrent changes of the same value are
// serialized, so the second sees the result of the first. The function runs while a lock is held, and again if the
// transaction is retried. It must therefore have no side effects, not block, and not use the store. If it returns
// an error, that error is returned unchanged and nothing is stored.
//
// A zero Created is set to the current time, and a zero Updated to Created. The caller of Change sets Updated.
type Store interface {
	DialectStore
	Meetings() Meetings
	Rooms() Rooms
	Invites() Invites
	// Atomically stores all changes that f makes with its context, or none if f or the database fails. f runs again if the
	// transaction is retried. It must use the store only with that context, from one goroutine, and wait for nothing else.
	Atomically(ctx context.Context, f func(context.Context) error) error
	// IdentitySince returns the time from which all personal links are known to derive from the current identity key.
	IdentitySince() time.Time
}
