package cluster

import (
	"cmp"
	"context"
	"math/rand/v2"
	"slices"
	"time"

	"dragoman/bridge"
	"dragoman/cluster/link"
)

// run maintains the stream to a remote room's owner and reconnects when it breaks. If the owner has failed, the
// home node chooses a new one. run returns when the last member leaves or the room moves to this node.
func (p *roomProxy) run() {
	lost := time.Time{}
	for p.ctx.Err() == nil {
		began := time.Now()
		err := p.attach()
		if p.ctx.Err() != nil {
			return
		}
		if err == nil || time.Since(began) > time.Second {
			lost = time.Time{} // the owner was reachable
		}
		if lost.IsZero() {
			lost = time.Now()
		}
		switch code := bridge.CodeOf(err); {
		case err == nil: // the room has moved, and its new owner is known
		case code == bridge.Closed:
			p.closeWithError(bridge.Errorf(bridge.Closed, "the room has ended"), bridge.Ended{Reason: bridge.ByEnd})
			return
		case time.Since(lost) > unreachableTimeout:
			p.closeWithError(bridge.Errorf(bridge.Closed, "the server that runs the room is unreachable"), bridge.Relocated{})
			return
		default:
			p.host.log.Debug("could not attach to a room's owner node; retrying", "room", string(p.room), "err", err)
			bridge.Sleep(p.ctx, 50*time.Millisecond+rand.N(150*time.Millisecond))
		}
		if p.findOwner(err) && (p.closeIfEmpty() || p.openHere()) {
			return
		}
	}
}

// findOwner locates the room again if attach failed and the owner is unreachable. It reports whether this node is
// to run the room.
func (p *roomProxy) findOwner(err error) (here bool) {
	p.mu.Lock()
	at := p.at
	p.mu.Unlock()
	if at.Owner != p.host.self && err != nil && !p.host.mesh.Usable(at.Owner) {
		p.reportPrivateLoss()
		ctx, cancel := context.WithTimeout(p.ctx, 2*requestTimeout)
		defer cancel()
		found, err := p.host.locate(ctx, p.room, true)
		if err != nil {
			return false
		}
		at = link.Holding{Room: p.room, Owner: found.Owner, Epoch: found.Epoch}
		p.mu.Lock()
		p.at = at
		p.mu.Unlock()
	}
	return at.Owner == p.host.self
}

// attach opens a stream to the owner, restores the members there and processes events until the stream ends. It
// returns nil if the room has moved.
func (p *roomProxy) attach() error {
	p.mu.Lock()
	at := p.at
	claims, seats := p.claims()
	hello := link.Attach{Room: p.room, Epoch: at.Epoch, Claims: claims}
	if len(claims) > 0 && p.known != at.Epoch {
		was := p.mirror.state()
		hello.Was = &was
	}
	p.mu.Unlock()
	stream, err := p.host.mesh.Open(p.ctx, at.Owner)
	if err != nil {
		return err
	}
	defer stream.Close()
	if err := sendLarge(stream, &link.Envelope{Body: hello}); err != nil {
		return err
	}
	answer, err := receiveLarge(stream)
	if err != nil {
		return err
	}
	if answer.Err != nil {
		return answer.Err
	}
	if moving, ok := answer.Body.(link.Moving); ok {
		p.mu.Lock()
		p.at = moving.To
		p.mu.Unlock()
		return nil
	}
	attached, ok := answer.Body.(link.Attached)
	if !ok || attached.State != nil && len(attached.Taken) != len(claims) {
		return bridge.Errorf(bridge.Internal, "unexpected response from the room's owner node")
	}
	p.mu.Lock()
	p.known = at.Epoch
	if attached.State != nil {
		p.resync(*attached.State, seats, func(i int) bool { return attached.Taken[i] })
	}
	p.mu.Unlock()
	defer p.detach(stream)
	p.host.tasks.Go(func() { p.resendCalls(stream) })
	return p.readLoop(stream)
}

// resendCalls sends the pending calls in order, then makes the stream available for new calls.
func (p *roomProxy) resendCalls(stream *link.Stream) {
	for {
		p.mu.Lock()
		var unsent []*call
		for _, c := range p.calls {
			if c.on != stream {
				unsent = append(unsent, c)
				c.on, c.member.early = stream, nil // a resent join gets a new snapshot
			}
		}
		if len(unsent) == 0 {
			if stream.Context().Err() == nil {
				p.stream = stream
				p.notifyChanged()
			}
			p.mu.Unlock()
			return
		}
		p.mu.Unlock()
		slices.SortFunc(unsent, func(a, b *call) int { return cmp.Compare(a.number, b.number) })
		for _, c := range unsent {
			p.send(stream.Context(), stream, c)
		}
	}
}

func (p *roomProxy) detach(stream *link.Stream) {
	stream.Close()
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.stream == stream {
		p.stream = nil
		p.notifyChanged()
	}
}

// closeWithError ends the sessions of all members and fails all pending calls.
func (p *roomProxy) closeWithError(err error, last bridge.Event) {
	p.mu.Lock()
	p.closed = true
	for _, mb := range p.members {
		mb.end(err, last)
	}
	for _, c := range p.calls {
		c.done <- err
	}
	clear(p.members)
	clear(p.calls)
	p.notifyChanged()
	p.mu.Unlock()
	p.host.removeProxy(p)
	p.stop()
}

// closeIfEmpty closes a proxy whose room has moved to this node, if it has no members to restore there. Pending joins
// then retry with a new, local proxy. It reports whether the proxy is closed.
func (p *roomProxy) closeIfEmpty() bool {
	p.mu.Lock()
	if claims, _ := p.claims(); len(claims) > 0 {
		p.mu.Unlock()
		return false
	}
	p.closed = true
	for _, c := range p.calls {
		if _, joins := c.body.(link.Join); joins {
			c.done <- errGone
		} else {
			c.done <- bridge.Errorf(bridge.Closed, "you are no longer in the room").WithReason("refusal.notInRoom")
		}
	}
	clear(p.calls)
	p.notifyChanged()
	p.mu.Unlock()
	p.host.removeProxy(p)
	p.stop()
	return true
}

// openHere reopens the room on this node and restores the local members. Other nodes restore theirs when they
// attach. It reports whether the room now runs here.
func (p *roomProxy) openHere() bool {
	defer p.host.roomLocks.lock(p.room)()
	p.mu.Lock()
	was, at := p.mirror.state(), p.at
	claims, seats := p.claims()
	p.mu.Unlock()
	if len(claims) == 0 {
		return false
	}
	if to, gone := p.host.markOwnedUnlessMoved(at); gone {
		p.mu.Lock()
		p.at, p.known = to, 0
		p.mu.Unlock()
		return false
	}
	if err := p.host.reopen(was); err != nil {
		p.host.log.Warn("could not reopen a room on this node", "room", string(p.room), "err", err)
		return false
	}
	outs := make([]*bridge.Outbox, len(seats))
	for i, mb := range seats {
		outs[i] = mb.out
	}
	_, links, err := p.host.local.ClaimMembers(p.ctx, p.room, claims, outs, &was, func(is bridge.State, links []bridge.Link) {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.resync(is, seats, func(i int) bool { return links[i] != nil })
	})
	if err != nil {
		return false
	}
	p.mu.Lock()
	for i, mb := range seats {
		mb.link = links[i]
	}
	p.local, p.pausedUntil = true, p.host.pausedUntil(p.room)
	pending, retried := p.calls, make(chan struct{})
	p.calls, p.retried = map[uint64]*call{}, retried
	p.notifyChanged()
	p.mu.Unlock()
	p.host.markRunning(p.room)
	p.host.log.Info("room reopened on this node", "room", string(p.room))
	p.host.tasks.Go(func() {
		p.retryAllLocally(pending)
		close(retried)
	})
	return true
}

// retryLocally applies a call that the previous owner did not answer to the now local room.
func (p *roomProxy) retryLocally(c *call) {
	if _, joins := c.body.(link.Join); joins {
		c.done <- errGone // AddMember retries the join
		return
	}
	var err error
	c.at, err = c.member.execute(p.ctx, c.body)
	c.done <- err
}
