package cluster

import (
	"context"
	"time"

	"dragoman/bridge"
	"dragoman/cluster/placement"
)

const (
	// requestTimeout bounds one request to another node.
	requestTimeout = placement.AskTimeout
	// ownerTimeout is how long a room's owner may take to respond.
	ownerTimeout = 2 * time.Second
	// commandTimeout bounds a command. It outlasts the three heartbeats needed to detect a hung owner, so that the
	// command is resent to the next owner and chat messages sent in between are not lost.
	commandTimeout = 6 * time.Second
	// handoverTime is how long a handover may take.
	handoverTime = time.Second
	// redialTime is how long a broken link to a healthy node may take to come back.
	redialTime = time.Second
	// joinTimeout bounds a join. Verifying a password and locating the room can both be slow.
	joinTimeout = 10 * time.Second
	// unreachableTimeout is how long clients stay connected while their room is unreachable.
	unreachableTimeout = 30 * time.Second
)

// wait blocks until c is ready, ctx is done or one second has passed.
func wait(ctx context.Context, c <-chan struct{}) {
	t := time.NewTimer(time.Second)
	defer t.Stop()
	select {
	case <-c:
	case <-t.C:
	case <-ctx.Done():
	}
}

// pauseUntil sleeps until t, or until ctx is done.
func pauseUntil(ctx context.Context, t time.Time) {
	if d := time.Until(t); !t.IsZero() && d > 0 {
		bridge.Sleep(ctx, d)
	}
}

// signal does a non-blocking send on a channel of capacity 1.
func signal(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default: // a signal is already pending
	}
}

func interrupted(cause error) error {
	return &bridge.Error{Code: bridge.Unavailable, Msg: "the cluster did not respond in time", Err: cause, Reason: new(bridge.NewNotice("refusal.noResponse"))}
}
