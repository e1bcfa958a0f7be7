package cluster

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"dragoman/bridge"
	"dragoman/cluster/link"
)

// presence is what this node's clients have of one room: seats, wherever the room
// runs, and what is known of it. When the room goes to another node the seats go with
// it, and the sessions that hold them notice only what is different then.
//
// The mutex guards everything below it. Outboxes are pushed to while it is held, as
// they never wait.
type presence struct {
	h    *Host
	room bridge.RoomID
	ctx  context.Context
	stop context.CancelFunc
	turn chan struct{} // held by who sends on the stream; capacity 1

	mu          sync.Mutex
	at          link.Holding
	local       bool      // the room runs here
	moving      bool      // and is about to go elsewhere
	moves       uint64    // how often it did so
	pausedUntil time.Time // when it takes commands, if it runs here
	closed      bool
	entering    int // clients that are being seated in a room of this node: it is not idle
	seats       map[uint32]*seat
	calls       map[uint64]*call
	lastN       uint32       // number of the last seat
	stream      *link.Stream // nil: there is no way to the room
	changed     chan struct{}
	mirror      mirror
	known       uint64 // epoch of the room that the mirror is of; 0: of none
}

// call is something that the owner is asked and has not answered.
type call struct {
	number uint64
	seat   *seat
	body   any
	on     *link.Stream // where it was sent last
	done   chan error   // capacity 1
	at     bridge.Snapshot
}

func newPresence(h *Host, at link.Holding) *presence {
	p := &presence{
		h: h, room: at.Room, at: at, local: at.Owner == h.self, turn: make(chan struct{}, 1),
		seats: map[uint32]*seat{}, calls: map[uint64]*call{}, changed: make(chan struct{}),
	}
	p.ctx, p.stop = context.WithCancel(h.ctx)
	return p
}

// wake tells those who wait that the way to the room is another one. The mutex is
// held.
func (p *presence) wake() {
	close(p.changed)
	p.changed = make(chan struct{})
}

// errGone says that a presence has ended: ask for another one.
var errGone = bridge.Errorf(bridge.Moved, "the room has moved") //nolint:gochecknoglobals // a constant

// errHere says that the room has come to this node: it need not be asked.
var errHere = bridge.Errorf(bridge.Moved, "the room is here") //nolint:gochecknoglobals // a constant

// join seats a client.
func (p *presence) join(ctx context.Context, req bridge.JoinRequest, out *bridge.Outbox) (bridge.Link, bridge.Snapshot, error) {
	p.mu.Lock()
	if p.closed || p.moving {
		changed, moving := p.changed, p.moving
		p.mu.Unlock()
		if moving {
			wait(ctx, changed)
		}
		return nil, bridge.Snapshot{}, errGone
	}
	p.lastN++
	s := &seat{p: p, n: p.lastN, req: req, out: out, watches: map[bridge.PublicationID]string{}}
	local := p.local
	if local {
		p.entering++
	}
	p.mu.Unlock()
	if local {
		return p.joinHere(ctx, s)
	}
	ctx, cancel := context.WithTimeout(ctx, joinTime)
	defer cancel()
	at, err := p.do(ctx, s, link.Join{Request: req})
	if err != nil {
		p.release(s)
		return nil, bridge.Snapshot{}, err
	}
	return s, at, nil
}

// joinHere seats a client in a room of this node.
func (p *presence) joinHere(ctx context.Context, s *seat) (bridge.Link, bridge.Snapshot, error) {
	p.mu.Lock()
	moves, gone := p.moves, p.moving
	p.mu.Unlock()
	in, at, err := p.h.local.AddMember(ctx, s.req, s.out)
	p.mu.Lock()
	p.entering--
	moved, closed := gone || p.moves != moves || !p.local, p.closed
	if err == nil && !moved && !closed {
		s.link, s.self = in, at.Self
		s.req.Secret, s.req.Create = "", nil // not needed any more
		p.seats[s.n] = s
		p.mu.Unlock()
		p.h.markRunning(p.room)
		return s, at, nil
	}
	p.mu.Unlock()
	switch {
	case moved: // and with it one who has just sat down, who is told the room anew there
		_, _ = s.out.Drain()
		p.h.discard(p.room)
		err = errGone
	case err == nil:
		_ = in.Leave(ctx, bridge.ByMove)
		err = errGone
	}
	p.release(s)
	return nil, at, err
}

// do asks the owner something for a seat and waits for the answer.
func (p *presence) do(ctx context.Context, s *seat, body any) (bridge.Snapshot, error) {
	c, err := p.ask(ctx, s, body)
	if err != nil {
		return bridge.Snapshot{}, err
	}
	select {
	case err := <-c.done:
		return c.at, err
	case <-ctx.Done():
		p.mu.Lock()
		delete(p.calls, c.number)
		p.mu.Unlock()
		return bridge.Snapshot{}, interrupted(ctx.Err())
	}
}

// ask sends something to the owner, or as soon as there is a way to it.
func (p *presence) ask(ctx context.Context, s *seat, body any) (*call, error) {
	p.mu.Lock()
	if p.local && s.link != nil && s.over == nil {
		p.mu.Unlock()
		return nil, errHere
	}
	if s.over != nil || p.closed || p.local {
		p.mu.Unlock()
		if _, joins := body.(link.Join); joins {
			return nil, errGone // the last one who was here has just left
		}
		return nil, bridge.Errorf(bridge.Closed, "you are not in the room any more")
	}
	c := &call{number: p.h.calls.Add(1), seat: s, body: body, done: make(chan error, 1), on: p.stream}
	p.calls[c.number] = c
	stream := p.stream
	p.mu.Unlock()
	if stream != nil {
		p.send(ctx, stream, c)
	}
	return c, nil
}

// send sends a call. What cannot be sent is sent again on the next stream.
func (p *presence) send(ctx context.Context, stream *link.Stream, c *call) {
	select {
	case p.turn <- struct{}{}:
	case <-ctx.Done():
		return
	case <-stream.Context().Done():
		return
	}
	defer func() { <-p.turn }()
	if err := stream.Send(&link.Envelope{Seat: c.seat.n, Number: c.number, Body: c.body}); err != nil {
		stream.Close()
	}
}

// release forgets a seat, and ends the presence with the last one.
func (p *presence) release(s *seat) {
	p.mu.Lock()
	delete(p.seats, s.n)
	p.mirror.live = p.mirror.live && p.inside()
	if s.over == nil {
		s.over = bridge.Errorf(bridge.Closed, "you have left the room")
	}
	idle := !p.closed && !p.moving && len(p.seats) == 0 && len(p.calls) == 0 && p.entering == 0
	if idle {
		p.closed = true
		p.wake()
	}
	p.mu.Unlock()
	if idle {
		p.h.drop(p)
		p.stop()
	}
}

// sweep releases seats of a room of this node whose sessions are over.
func (p *presence) sweep() {
	p.mu.Lock()
	var over []*seat
	for _, s := range p.seats {
		if p.local && s.out.Over() {
			over = append(over, s)
		}
	}
	p.mu.Unlock()
	for _, s := range over {
		p.release(s)
	}
}

// claims are the seats that are taken to another owner, oldest first, with their
// outboxes. The mutex is held.
func (p *presence) claims() (claims []bridge.Claim, seats []*seat) {
	for _, s := range p.seats {
		if s.over == nil && !s.self.ID.IsZero() {
			seats = append(seats, s)
		}
	}
	// In the order of the room, as far as it is known.
	at := func(s *seat) int { return indexOf(p.mirror.people, s.self.ID) }
	slices.SortFunc(seats, func(a, b *seat) int { return cmp.Or(at(a)-at(b), int(a.n)-int(b.n)) })
	for _, s := range seats {
		claims = append(claims, s.claim())
	}
	return claims, seats
}

// adopt takes in the room as it is now, and tells the seats what is different from
// what they know. taken says which of the seats that were claimed it has. The mutex
// is held.
func (p *presence) adopt(is bridge.State, seats []*seat, taken func(i int) bool) {
	now := mirrorOf(is)
	tell, late := diffRoom(&p.mirror, &now), missedMessages(&p.mirror, &now)
	p.mirror, p.known = now, p.at.Epoch
	for i, s := range seats {
		if !taken(i) {
			s.end(bridge.Errorf(bridge.Closed, "you have joined this room from elsewhere"), bridge.Relocated{})
			delete(p.seats, s.n)
			continue
		}
		for _, m := range is.Members {
			if m.Participant.ID == s.self.ID {
				s.adopt(m, tell, &p.mirror)
				s.catchUp(late)
			}
		}
	}
	p.mirror.live = p.inside()
}

// drop forgets a presence that has ended.
func (h *Host) drop(p *presence) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.rooms[p.room] == p {
		delete(h.rooms, p.room)
	}
}

// inside reports whether one of the seats is inside, so that what all are told is told
// to this node.
func (p *presence) inside() bool {
	for _, s := range p.seats {
		if !s.waiting {
			return true
		}
	}
	return false
}

// sendAsync sends something whose answer nobody waits for. The mutex is held.
func (p *presence) sendAsync(s *seat, body any) {
	c := &call{number: p.h.calls.Add(1), seat: s, body: body, done: make(chan error, 1), on: p.stream}
	p.calls[c.number] = c
	if stream := p.stream; stream != nil {
		p.h.tasks.Go(func() { p.send(stream.Context(), stream, c) })
	}
}
