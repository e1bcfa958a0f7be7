package cluster

import (
	"slices"

	"dragoman/bridge"
	"dragoman/cluster/link"
)

// readLoop processes the owner's messages until the stream ends.
func (p *roomProxy) readLoop(stream *link.Stream) error {
	for {
		e, err := receiveLarge(stream)
		if err != nil && e == nil {
			return err
		}
		if moving, ok := e.Body.(link.Moving); ok {
			p.mu.Lock()
			p.at = moving.To
			p.mu.Unlock()
			return nil
		}
		if err != nil {
			continue // an unknown event type from a newer node
		}
		if idle := p.handleMessage(e); idle {
			p.host.removeProxy(p)
			p.stop()
			return nil
		}
	}
}

// handleMessage processes one message from the owner. It reports whether the proxy has become idle.
func (p *roomProxy) handleMessage(e *link.Envelope) (idle bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch body := e.Body.(type) {
	case link.Restart:
		if mb := p.members[e.Seat]; mb != nil {
			_ = mb.out.Restart() // a closed outbox reports its error to its reader
		}
	case link.Over:
		if mb := p.members[e.Seat]; mb != nil {
			mb.end(e.Err)
			delete(p.members, e.Seat)
		}
	case link.Applied:
		p.noteApplied(e.Number)
	case bridge.Event:
		p.applyEvent(e, body)
	default:
		p.completeCall(e)
	}
	p.mirror.live = p.mirror.live && p.hasActiveMember()
	idle = !p.closed && len(p.members) == 0 && len(p.calls) == 0
	if idle {
		p.closed = true
		p.notifyChanged()
	}
	return idle
}

// applyEvent applies an event to the mirror once and delivers it to each recipient.
func (p *roomProxy) applyEvent(env *link.Envelope, e bridge.Event) {
	if len(env.To) == 0 {
		p.mirror.apply(e)
		return
	}
	applied := p.mirror.version == env.Version
	for _, n := range env.To {
		mb := p.members[n]
		switch {
		case mb == nil && p.pendingJoin(n) != nil: // the response to the join is still pending
			mb = p.pendingJoin(n)
			mb.early = append(mb.early, earlyEvent{e, env.Version})
		case mb == nil:
		case applied:
			mb.updateState(e)
			mb.deliver(e)
		default:
			p.applyEventFor(mb, e)
			p.mirror.version, applied = env.Version, true
		}
	}
}

// applyEventFor applies an event to the mirror and delivers it to its first recipient.
func (p *roomProxy) applyEventFor(mb *member, e bridge.Event) {
	switch k, own := e.(bridge.Knocked); {
	case own && k.P.ID == mb.self.ID: // the recipient itself was moved to the waiting room
	default:
		if entered, ok := e.(bridge.Entered); ok {
			p.mirror.enter(entered.At)
			p.mirror.add(entered.At.Self)
		}
		p.mirror.apply(e)
	}
	mb.updateState(e)
	mb.deliver(e)
}

// pendingJoin returns the member with number n if its join is pending, or nil.
func (p *roomProxy) pendingJoin(n uint32) *member {
	if c := p.calls[p.joins[n]]; c != nil {
		return c.member
	}
	return nil
}

// completeCall passes a response to the waiting caller.
func (p *roomProxy) completeCall(e *link.Envelope) {
	c := p.calls[e.Number]
	delete(p.calls, e.Number)
	if c == nil {
		// The caller has given up. If the call was a successful join, leave the room again.
		if _, ok := e.Body.(link.Seated); ok && p.members[e.Seat] == nil {
			p.sendAsync(&member{proxy: p, number: e.Seat}, link.Leave{Reason: bridge.ByLoss})
		}
		return
	}
	if seated, ok := e.Body.(link.Seated); ok && e.Err == nil {
		if _, joins := c.body.(link.Join); joins && c.member.req.Only != nil && !p.mirror.live {
			// The last other member has left meanwhile, and the mirror cannot start from a selection.
			p.sendAsync(c.member, link.Leave{Reason: bridge.ByLoss})
			c.done <- errGone
			return
		}
		c.at = seated.At
		p.confirmMember(c.member, seated.At)
	}
	c.done <- e.Err
}

// confirmMember records the snapshot of a successful join or resume, then delivers the events that arrived before
// the response.
func (p *roomProxy) confirmMember(mb *member, at bridge.Snapshot) {
	if p.members[mb.number] == nil {
		mb.self, mb.waiting, mb.knocking = at.Self, at.Waiting, slices.Clone(at.Knocking)
		mb.req.Secret, mb.req.Create = "", nil // no longer needed
		p.members[mb.number] = mb
		if !mb.waiting {
			p.mirror.enter(at)
			p.mirror.add(at.Self)
		}
	}
	early := mb.early
	mb.early = nil
	for _, e := range early {
		if e.version <= p.mirror.version {
			mb.updateState(e.Event)
			mb.deliver(e.Event)
			continue
		}
		p.applyEventFor(mb, e.Event)
		p.mirror.version = e.version
	}
}
