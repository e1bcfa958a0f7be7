package bridgetest

import (
	"context"
	"sync"
	"time"

	"dragoman/bridge"
)

// Outcome is the result of a call to an overloaded database.
type Outcome int

// The outcomes. The last three are timeouts, which differ only for a write.
const (
	Succeeds     Outcome = iota // the call runs after the delay
	RespondsLate                // the call runs before the delay, so its result may be outdated
	Lost                        // the write is rolled back
	Committed                   // the write is committed before the delay
	CommitsLate                 // the write reaches the database one more delay after the timeout
)

// OverloadedCheckpoints is one node's connection to a store whose calls are slow or time out.
type OverloadedCheckpoints struct {
	bridge.Checkpoints

	// Life ends when the node crashes. A write that has started can still be committed.
	Life context.Context
	// Plan returns the outcome and the delay of the next call. It is called concurrently.
	Plan func(isWrite bool) (Outcome, time.Duration)
	// Late has the pending writes with CommitsLate.
	Late sync.WaitGroup
}

// Read implements bridge.Checkpoints.
func (s *OverloadedCheckpoints) Read(ctx context.Context, room bridge.RoomID) (bridge.RoomRecord, error) {
	return callOverloaded(ctx, s, false, func(ctx context.Context) (bridge.RoomRecord, error) { return s.Checkpoints.Read(ctx, room) })
}

// Replace implements bridge.Checkpoints.
func (s *OverloadedCheckpoints) Replace(ctx context.Context, room bridge.RoomID, rec bridge.RoomRecord, expires time.Time) (int64, error) {
	return callOverloaded(ctx, s, true, func(ctx context.Context) (int64, error) { return s.Checkpoints.Replace(ctx, room, rec, expires) })
}

// Changes implements bridge.Checkpoints.
func (s *OverloadedCheckpoints) Changes(ctx context.Context, cursor int64) (epochs map[bridge.RoomID]int64, next int64, err error) {
	epochs, err = callOverloaded(ctx, s, false, func(ctx context.Context) (changed map[bridge.RoomID]int64, err error) {
		changed, next, err = s.Checkpoints.Changes(ctx, cursor)
		return changed, err
	})
	return epochs, next, err
}

func callOverloaded[T any](ctx context.Context, s *OverloadedCheckpoints, isWrite bool, call func(context.Context) (T, error)) (none T, _ error) {
	timeout := bridge.Errorf(bridge.Unavailable, "the database did not answer in time")
	if s.Life.Err() != nil || ctx.Err() != nil {
		return none, timeout
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(s.Life, cancel)()
	outcome, delay := s.Plan(isWrite)
	if outcome == RespondsLate || outcome == Committed {
		result, err := call(ctx)
		if bridge.Sleep(ctx, delay) && outcome == RespondsLate {
			return result, err
		}
		return none, timeout
	}
	if bridge.Sleep(ctx, delay) && outcome == Succeeds {
		return call(ctx)
	}
	if outcome == CommitsLate && isWrite {
		s.Late.Go(func() {
			ctx := context.WithoutCancel(ctx)
			bridge.Sleep(ctx, delay)
			_, _ = call(ctx) // the caller has given up
		})
	}
	return none, timeout
}
