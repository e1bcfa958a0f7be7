package cluster

import (
	"context"
	"time"

	"dragoman/bridge"
	"dragoman/cluster/placement"
)

const (
	// askTime bounds one question to another node.
	askTime = placement.AskTimeout
	// answerTime is how long the owner of a room may take to answer.
	answerTime = 2 * time.Second
	// commandTime is how long a command waits. An owner that hangs is known to be lost
	// after three heartbeats; the next one is given what it has not answered, so that what
	// is said in between reaches everybody.
	commandTime = 6 * time.Second
	// handoverTime is how long a room that is handed over may take.
	handoverTime = time.Second
	// redialTime is how long a broken link to a healthy node may take to come back.
	redialTime = time.Second
	// joinTime is the same for those who come in: a secret may take long to check,
	// and a room to be found.
	joinTime = 10 * time.Second
	// unreachableTimeout is how long clients are kept whose room cannot be reached.
	unreachableTimeout = 30 * time.Second
)

// wait waits for a channel, but not longer than ctx and a second.
func wait(ctx context.Context, c <-chan struct{}) {
	t := time.NewTimer(time.Second)
	defer t.Stop()
	select {
	case <-c:
	case <-t.C:
	case <-ctx.Done():
	}
}

// pause waits for a time, or until ctx ends.
func pause(ctx context.Context, d time.Duration) {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
	case <-ctx.Done():
	}
}

// pauseUntil waits for a time, or until ctx ends.
func pauseUntil(ctx context.Context, t time.Time) {
	if d := time.Until(t); !t.IsZero() && d > 0 {
		pause(ctx, d)
	}
}

// signal leaves a signal in a channel of capacity 1.
func signal(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default: // there is one already
	}
}

func interrupted(cause error) error {
	return &bridge.Error{Code: bridge.Unavailable, Msg: "the cluster did not answer in time", Err: cause}
}
