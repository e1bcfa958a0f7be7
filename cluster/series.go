package cluster

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"sync"

	"dragoman/bridge"
	"dragoman/cluster/link"
)

// This file separates applying a command from waiting for its write, so that the commands of one node can share a write.

// maxUnanswered limits the applied commands of one stream that wait for the store.
const maxUnanswered = 1024

var _ bridge.Starter = (*member)(nil)

// Start implements bridge.Starter. A remote call stays pending until its response, so a new owner receives it again.
func (mb *member) Start(ctx context.Context, c bridge.Command) (wait func() error, err error) {
	if mb.req.Kind.Hidden() { // a service leaves after its command, which could then not be resent
		return nil, mb.Do(ctx, c)
	}
	return mb.start(ctx, c, false)
}

// start does not let a new command overtake the retries of its series.
func (mb *member) start(ctx context.Context, c bridge.Command, isRetry bool) (wait func() error, err error) {
	if err := ctx.Err(); err != nil {
		return nil, interrupted(err)
	}
	ctx, cancel := context.WithTimeout(ctx, commandTimeout)
	defer cancel()
	for {
		if in, moves := mb.localLink(); in != nil {
			mb.waitForPause(ctx)
			if !isRetry {
				mb.proxy.waitForRetries(ctx)
			}
			wait, err = in.(bridge.Starter).Start(ctx, c)
			if bridge.CodeOf(err) != bridge.Closed || !mb.movedSince(ctx, moves) {
				return wait, err
			}
		}
		if wait, err = mb.proxy.startCommand(ctx, mb, c); !errors.Is(err, errHere) {
			return wait, err
		}
	}
}

func (p *roomProxy) waitForRetries(ctx context.Context) {
	p.mu.Lock()
	retried := p.retried
	p.mu.Unlock()
	if retried != nil {
		wait(ctx, retried)
	}
}

// startCommand is Start for a remote room.
func (p *roomProxy) startCommand(ctx context.Context, mb *member, command bridge.Command) (wait func() error, err error) {
	c, err := p.startCall(ctx, mb, command)
	if err != nil {
		return nil, err
	}
	select {
	case err := <-c.done:
		return nil, err
	case <-ctx.Done():
		return nil, p.awaitCall(ctx, c)
	case <-c.applied:
	}
	return func() error {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), commandTimeout)
		defer cancel()
		return bridge.IgnoreCode(p.awaitCall(ctx, c), bridge.NotFound) // a new owner knows that the target is gone
	}, nil
}

// noteApplied handles link.Applied. The caller holds the mutex.
func (p *roomProxy) noteApplied(number uint64) {
	if c := p.calls[number]; c != nil {
		select {
		case c.applied <- struct{}{}:
		default: // the call was sent twice
		}
	}
}

// retryAllLocally calls retryLocally, but keeps the order of the commands that a client may have sent as a series.
func (p *roomProxy) retryAllLocally(calls map[uint64]*call) {
	for _, number := range slices.Sorted(maps.Keys(calls)) {
		c := calls[number]
		command, _ := c.body.(bridge.Command)
		if !bridge.IsSeriesCommand(command) || c.member.req.Kind.Hidden() {
			p.host.tasks.Go(func() { p.retryLocally(c) })
			continue
		}
		wait, err := c.member.start(p.ctx, command, true)
		if wait == nil {
			c.done <- err
			continue
		}
		p.host.tasks.Go(func() { c.done <- cmp.Or(wait(), err) })
	}
}

// respondWhenStored sends a reply after its wait, while the stream serves further requests. Such replies keep their order,
// because an edge must not resend a decision after it has the response to a later one. The caller holds es.serves.
func (es *edgeStream) respondWhenStored(e *link.Envelope, r reply, tasks *sync.WaitGroup) {
	if r.wait == nil {
		es.respond(e, nil, r.err)
		return
	}
	es.unanswered <- struct{}{}
	if command, _ := e.Body.(bridge.Command); r.err == nil && bridge.IsSeriesCommand(command) {
		es.respond(e, link.Applied{}, nil)
	}
	previous, done := es.answered, make(chan struct{})
	es.answered = done
	tasks.Go(func() {
		_ = r.wait() // cannot fail in a local room
		if previous != nil {
			<-previous
		}
		es.replies.put(e.Number, reply{err: r.err})
		es.respond(e, nil, r.err)
		close(done)
		<-es.unanswered
	})
}
