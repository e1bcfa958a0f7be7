package ctl

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"time"
)

const (
	// livenessInterval is the pause between the liveness checks during a request.
	livenessInterval = 2 * time.Second
	// maxSilence is how long a request waits for a node that passes no liveness check. A busy host may fail a few.
	maxSilence = 30 * time.Second
)

// Progress displays the wait for a response.
type Progress interface {
	// Show is called each second.
	Show(waited time.Duration)
	// Clear is called after the last Show of a request.
	Clear()
}

// watchNode reports the progress of a request, and aborts the request if the node hangs. It does both until stop is called.
func (c *Client) watchNode(ctx context.Context, abort context.CancelCauseFunc) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var tasks sync.WaitGroup
	tasks.Go(func() {
		silence := time.AfterFunc(maxSilence, func() { abort(fmt.Errorf("the node has passed no liveness check for %v", maxSilence)) })
		defer silence.Stop()
		for pause(ctx, livenessInterval) {
			if c.isAlive(ctx) {
				silence.Reset(maxSilence)
			}
		}
	})
	if c.Progress != nil {
		tasks.Go(func() { showProgress(ctx, c.Progress) })
	}
	return func() {
		cancel()
		tasks.Wait()
	}
}

// isAlive counts a client error as alive, because a proxy may forward only the API.
func (c *Client) isAlive(ctx context.Context) bool {
	err := c.Health(ctx, "livez")
	r, refused := errors.AsType[*Refusal](err)
	return err == nil || refused && r.Status < http.StatusInternalServerError
}

func showProgress(ctx context.Context, p Progress) {
	start := time.Now()
	if !pause(ctx, time.Second) {
		return
	}
	defer p.Clear()
	for waiting := true; waiting; waiting = pause(ctx, time.Second) {
		p.Show(time.Since(start))
	}
}

// pause reports whether a duration has passed before ctx is done.
func pause(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-ctx.Done():
		return false
	}
}
