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

// roomProxy holds this node's members of one room, wherever the room runs, and the mirror of its state. When the
// room moves, the members move with it, and their sessions only receive events for the differences.
//
// The mutex guards the fields below it. It may be held while pushing to an outbox, which never blocks.
type roomProxy struct {
	h        *Host
	room     bridge.RoomID
	ctx      context.Context
	stop     context.CancelFunc
	sendLock chan struct{} // held while sending on the stream; capacity 1

	mu          sync.Mutex
	at          link.Holding
	local       bool      // the room runs on this node
	moving      bool      // the local room is being handed over
	moves       uint64    // number of handovers away from this node
	pausedUntil time.Time // commands to the local room wait until this time
	closed      bool
	entering    int // joins of the local room in progress; they keep the proxy from being idle
	members     map[uint32]*member
	calls       map[uint64]*call
	lastN       uint32       // last member number assigned
	stream      *link.Stream // nil while disconnected from the owner
	changed     chan struct{}
	mirror      mirror
	known       uint64 // epoch of the mirrored room; 0 if none
}

// call is a pending request to the owner.
type call struct {
	number uint64
	member *member
	body   any
	on     *link.Stream // the stream on which it was last sent
	done   chan error   // capacity 1
	at     bridge.Snapshot
}

func newRoomProxy(h *Host, at link.Holding) *roomProxy {
	p := &roomProxy{
		h: h, room: at.Room, at: at, local: at.Owner == h.self, sendLock: make(chan struct{}, 1),
		members: map[uint32]*member{}, calls: map[uint64]*call{}, changed: make(chan struct{}),
		mirror: mirror{catchUp: h.local.CatchUpLimit()},
	}
	p.ctx, p.stop = context.WithCancel(h.ctx)
	return p
}

// notifyChanged wakes the goroutines that wait for a change of the room's location or stream. The caller holds the
// mutex.
func (p *roomProxy) notifyChanged() {
	close(p.changed)
	p.changed = make(chan struct{})
}

// errGone means that the proxy has closed; the caller must get a new one.
var errGone = bridge.Errorf(bridge.Moved, "the room has moved")

// errHere means that the room has moved to this node; the caller must use it directly.
var errHere = bridge.Errorf(bridge.Moved, "the room has moved to this node")

// join adds a local client to the room.
func (p *roomProxy) join(ctx context.Context, req bridge.JoinRequest, out *bridge.Outbox) (bridge.Link, bridge.Snapshot, error) {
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
	s := &member{p: p, n: p.lastN, req: req, out: out, subscriptions: map[bridge.PublicationID]string{}}
	local := p.local
	if local {
		p.entering++
	}
	p.mu.Unlock()
	if local {
		return p.joinLocal(ctx, s)
	}
	ctx, cancel := context.WithTimeout(ctx, joinTimeout)
	defer cancel()
	at, err := p.roundTrip(ctx, s, link.Join{Request: req})
	if err != nil {
		p.release(s)
		return nil, bridge.Snapshot{}, err
	}
	return s, at, nil
}

// joinLocal adds a local client to a room that runs on this node.
func (p *roomProxy) joinLocal(ctx context.Context, s *member) (bridge.Link, bridge.Snapshot, error) {
	p.mu.Lock()
	moves, gone := p.moves, p.moving
	p.mu.Unlock()
	in, at, err := p.h.local.AddMember(ctx, s.req, s.out)
	p.mu.Lock()
	p.entering--
	moved, closed := gone || p.moves != moves || !p.local, p.closed
	if err == nil && !moved && !closed {
		s.link, s.self = in, at.Self
		s.req.Secret, s.req.Create = "", nil // no longer needed
		p.members[s.n] = s
		p.mu.Unlock()
		p.h.markRunning(p.room)
		return s, at, nil
	}
	p.mu.Unlock()
	switch {
	case moved: // the new member moved with the room and gets a fresh snapshot from the new owner
		_, _ = s.out.Drain()
		p.h.discardUnowned(p.room)
		err = errGone
	case err == nil:
		_ = in.Leave(ctx, bridge.ByMove)
		err = errGone
	}
	p.release(s)
	return nil, at, err
}

// roundTrip sends a member's request to the owner and waits for the response.
func (p *roomProxy) roundTrip(ctx context.Context, s *member, body any) (bridge.Snapshot, error) {
	c, err := p.startCall(ctx, s, body)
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

// startCall sends a request to the owner, or queues it until a stream is available.
func (p *roomProxy) startCall(ctx context.Context, s *member, body any) (*call, error) {
	p.mu.Lock()
	if p.local && s.link != nil && s.over == nil {
		p.mu.Unlock()
		return nil, errHere
	}
	if s.over != nil || p.closed || p.local {
		p.mu.Unlock()
		if _, joins := body.(link.Join); joins {
			return nil, errGone // the last local member has just left
		}
		return nil, bridge.Errorf(bridge.Closed, "you are no longer in the room")
	}
	c := &call{number: p.h.calls.Add(1), member: s, body: body, done: make(chan error, 1), on: p.stream}
	p.calls[c.number] = c
	stream := p.stream
	p.mu.Unlock()
	if stream != nil {
		p.send(ctx, stream, c)
	}
	return c, nil
}

// send sends a call. If that fails, the call is resent on the next stream.
func (p *roomProxy) send(ctx context.Context, stream *link.Stream, c *call) {
	select {
	case p.sendLock <- struct{}{}:
	case <-ctx.Done():
		return
	case <-stream.Context().Done():
		return
	}
	defer func() { <-p.sendLock }()
	if err := stream.Send(&link.Envelope{Seat: c.member.n, Number: c.number, Body: c.body}); err != nil {
		stream.Close()
	}
}

// release removes a member, and closes the proxy if it was the last.
func (p *roomProxy) release(s *member) {
	p.mu.Lock()
	delete(p.members, s.n)
	p.mirror.live = p.mirror.live && p.hasActiveMember()
	if s.over == nil {
		s.over = bridge.Errorf(bridge.Closed, "you have left the room")
	}
	idle := !p.closed && !p.moving && len(p.members) == 0 && len(p.calls) == 0 && p.entering == 0
	if idle {
		p.closed = true
		p.notifyChanged()
	}
	p.mu.Unlock()
	if idle {
		p.h.removeProxy(p)
		p.stop()
	}
}

// sweep releases the members of a local room whose sessions have ended.
func (p *roomProxy) sweep() {
	p.mu.Lock()
	var over []*member
	for _, s := range p.members {
		if p.local && s.out.Over() {
			over = append(over, s)
		}
	}
	p.mu.Unlock()
	for _, s := range over {
		p.release(s)
	}
}

// claims returns the members to restore at a new owner, oldest first, and a claim for each. The caller holds the
// mutex.
func (p *roomProxy) claims() (claims []bridge.Claim, seats []*member) {
	for _, s := range p.members {
		if s.over == nil && !s.self.ID.IsZero() {
			seats = append(seats, s)
		}
	}
	// Use the room's participant order where it is known.
	at := func(s *member) int { return indexOf(p.mirror.people, s.self.ID) }
	slices.SortFunc(seats, func(a, b *member) int { return cmp.Or(at(a)-at(b), int(a.n)-int(b.n)) })
	for _, s := range seats {
		claims = append(claims, s.claim())
	}
	return claims, seats
}

// resync replaces the mirror with the room's current state and sends the differences to the members. taken reports
// whether the owner accepted the i-th claim. The caller holds the mutex.
func (p *roomProxy) resync(is bridge.State, seats []*member, taken func(i int) bool) {
	now := mirrorOf(is, p.mirror.catchUp)
	events, missed, gap := diffRoom(&p.mirror, &now), p.mirror.recent.Missed(p.mirror.chat, is), false
	p.mirror, p.known = now, p.at.Epoch
	for i, s := range seats {
		if !taken(i) {
			s.end(bridge.Errorf(bridge.Closed, "you have joined this room from another connection"), bridge.Relocated{})
			delete(p.members, s.n)
			continue
		}
		for _, m := range is.Members {
			if m.Participant.ID == s.self.ID {
				inside := !s.waiting && !m.Waiting // a member that enters now gets the history in its snapshot
				s.resync(m, events, &p.mirror)
				gap = inside && s.deliverMissed(missed) || gap
			}
		}
	}
	if gap {
		p.h.local.ReportChatGap(p.room)
	}
	p.mirror.live = p.hasActiveMember()
}

// removeProxy deletes a closed proxy.
func (h *Host) removeProxy(p *roomProxy) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.rooms[p.room] == p {
		delete(h.rooms, p.room)
	}
}

// hasActiveMember reports whether a member is past the waiting room, so that this node receives the room's
// broadcasts.
func (p *roomProxy) hasActiveMember() bool {
	for _, s := range p.members {
		if !s.waiting {
			return true
		}
	}
	return false
}

// sendAsync sends a request without waiting for the response. The caller holds the mutex.
func (p *roomProxy) sendAsync(s *member, body any) {
	c := &call{number: p.h.calls.Add(1), member: s, body: body, done: make(chan error, 1), on: p.stream}
	p.calls[c.number] = c
	if stream := p.stream; stream != nil {
		p.h.tasks.Go(func() { p.send(stream.Context(), stream, c) })
	}
}
