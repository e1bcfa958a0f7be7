package cluster

import (
	"slices"

	"dragoman/bridge"
	"dragoman/cluster/link"
)

// listen takes what the owner says.
func (p *presence) listen(stream *link.Stream) error {
	for {
		e, err := stream.Recv()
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
			continue // of a newer node: an event that we could not render
		}
		if idle := p.take(e); idle {
			p.h.drop(p)
			p.stop()
			return nil
		}
	}
}

// take takes one thing that the owner says. It reports whether nobody is left.
func (p *presence) take(e *link.Envelope) (idle bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch body := e.Body.(type) {
	case link.Restart:
		if s := p.seats[e.Seat]; s != nil {
			_ = s.out.Restart() // one that has ended says so to whoever drains it
		}
	case link.Over:
		if s := p.seats[e.Seat]; s != nil {
			s.end(e.Err)
			delete(p.seats, e.Seat)
		}
	case bridge.Event:
		p.applyEvent(e, body)
	default:
		p.answered(e)
	}
	p.mirror.live = p.mirror.live && p.inside()
	idle = !p.closed && len(p.seats) == 0 && len(p.calls) == 0
	if idle {
		p.closed = true
		p.wake()
	}
	return idle
}

// applyEvent takes an event, once for all the seats that are told it.
func (p *presence) applyEvent(env *link.Envelope, e bridge.Event) {
	if len(env.To) == 0 {
		p.mirror.apply(e)
		return
	}
	// Owners of the first release may send an event in two parts.
	applied := p.mirror.version == env.Version
	for _, n := range env.To {
		s := p.seats[n]
		switch {
		case s == nil && p.joining(n) != nil: // not answered yet
			s = p.joining(n)
			s.early = append(s.early, early{e, env.Version})
		case s == nil:
		case applied:
			s.note(e)
			s.tell(e)
		default:
			p.applyEventFor(s, e)
			p.mirror.version, applied = env.Version, true
		}
	}
}

// applyEventFor takes an event in for the first of the seats that are told it.
func (p *presence) applyEventFor(s *seat, e bridge.Event) {
	switch k, own := e.(bridge.Knocked); {
	case own && k.P.ID == s.self.ID: // put into the waiting room
	default:
		if entered, ok := e.(bridge.Entered); ok {
			p.mirror.enter(entered.At)
			p.mirror.add(entered.At.Self)
		}
		p.mirror.apply(e)
	}
	s.note(e)
	s.tell(e)
}

// joining returns the seat of a number that has been asked for.
func (p *presence) joining(n uint32) *seat {
	for _, c := range p.calls {
		if _, ok := c.body.(link.Join); ok && c.seat.n == n {
			return c.seat
		}
	}
	return nil
}

// answered gives an answer to who waits for it.
func (p *presence) answered(e *link.Envelope) {
	c := p.calls[e.Number]
	delete(p.calls, e.Number)
	if c == nil {
		// Nobody waits any more. A seat that was taken for nobody is given up.
		if _, ok := e.Body.(link.Seated); ok && p.seats[e.Seat] == nil {
			p.sendAsync(&seat{p: p, n: e.Seat}, link.Leave{Reason: bridge.ByLoss})
		}
		return
	}
	if seated, ok := e.Body.(link.Seated); ok && e.Err == nil {
		c.at = seated.At
		p.confirmSeat(c.seat, seated.At)
	}
	c.done <- e.Err
}

// confirmSeat takes in that the owner has given a seat, or told it the room anew, and then
// what the seat was told before the answer came.
func (p *presence) confirmSeat(s *seat, at bridge.Snapshot) {
	if p.seats[s.n] == nil {
		s.self, s.waiting, s.knocking = at.Self, at.Waiting, slices.Clone(at.Knocking)
		s.req.Secret, s.req.Create = "", nil // not needed any more
		p.seats[s.n] = s
		if !s.waiting {
			p.mirror.enter(at)
			p.mirror.add(at.Self)
		}
	}
	early := s.early
	s.early = nil
	for _, e := range early {
		if e.version <= p.mirror.version {
			s.note(e.Event)
			s.tell(e.Event)
			continue
		}
		p.applyEventFor(s, e.Event)
		p.mirror.version = e.version
	}
}
