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
	host     *Host
	room     bridge.RoomID
	ctx      context.Context
	stop     context.CancelFunc
	sendLock chan struct{} // held while sending on the stream; capacity 1

	mu          sync.Mutex
	at          link.Holding
	local       bool          // the room runs on this node
	moving      bool          // the local room is being handed over
	moves       uint64        // number of handovers away from this node
	pausedUntil time.Time     // commands to the local room wait until this time
	retried     chan struct{} // closed when retryAllLocally has returned; may be nil
	closed      bool
	entering    int // joins of the local room in progress; they keep the proxy from being idle
	members     map[uint32]*member
	calls       map[uint64]*call
	joins       map[uint32]uint64 // the call number of each joining member
	lastN       uint32            // last member number assigned
	stream      *link.Stream      // nil while disconnected from the owner
	changed     chan struct{}
	mirror      mirror
	known       uint64 // epoch of the mirrored room; 0 if none
}

// call is a pending request to the owner.
type call struct {
	number  uint64
	member  *member
	body    any
	on      *link.Stream  // the stream on which it was last sent
	done    chan error    // capacity 1
	applied chan struct{} // signalled by link.Applied; capacity 1; may be nil
	at      bridge.Snapshot
}

func newRoomProxy(h *Host, at link.Holding) *roomProxy {
	p := &roomProxy{
		host: h, room: at.Room, at: at, local: at.Owner == h.self, sendLock: make(chan struct{}, 1),
		members: map[uint32]*member{}, calls: map[uint64]*call{}, joins: map[uint32]uint64{}, changed: make(chan struct{}),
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
	if !p.local && !p.mirror.live { // the mirror will start from the snapshot
		req.Only = nil
	}
	p.lastN++
	mb := &member{proxy: p, number: p.lastN, req: req, out: out, subscriptions: map[bridge.PublicationID]string{}}
	local := p.local
	if local {
		p.entering++
	}
	p.mu.Unlock()
	if local {
		return p.joinLocal(ctx, mb)
	}
	ctx, cancel := context.WithTimeout(ctx, joinTimeout)
	defer cancel()
	at, err := p.roundTrip(ctx, mb, link.Join{Request: req})
	if err != nil {
		p.release(mb)
		return nil, bridge.Snapshot{}, err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	mb.req.Grant = cmp.Or(at.Grant, req.Grant)
	return mb, at, nil
}

// joinLocal adds a local client to a room that runs on this node.
func (p *roomProxy) joinLocal(ctx context.Context, mb *member) (bridge.Link, bridge.Snapshot, error) {
	p.mu.Lock()
	moves, gone := p.moves, p.moving
	p.mu.Unlock()
	in, at, err := p.host.local.AddMember(ctx, mb.req, mb.out)
	p.mu.Lock()
	p.entering--
	moved, closed := gone || p.moves != moves || !p.local, p.closed
	if err == nil && !moved && !closed {
		mb.link, mb.self, mb.req.Grant = in, at.Self, at.Grant
		mb.req.Secret, mb.req.Create = "", nil // no longer needed
		p.members[mb.number] = mb
		p.mu.Unlock()
		p.host.markRunning(p.room)
		return mb, at, nil
	}
	p.mu.Unlock()
	switch {
	case moved: // the new member moved with the room and gets a fresh snapshot from the new owner
		_, _ = mb.out.Drain()
		p.host.discardUnowned(p.room)
		err = errGone
	case err == nil:
		_ = in.Leave(ctx, bridge.ByMove)
		err = errGone
	}
	p.release(mb)
	return nil, at, err
}

// roundTrip sends a member's request to the owner and waits for the response.
func (p *roomProxy) roundTrip(ctx context.Context, mb *member, body any) (bridge.Snapshot, error) {
	c, err := p.startCall(ctx, mb, body)
	if err != nil {
		return bridge.Snapshot{}, err
	}
	if _, joins := body.(link.Join); joins {
		defer p.deleteJoin(mb)
	}
	if err := p.awaitCall(ctx, c); err != nil {
		return bridge.Snapshot{}, err
	}
	return c.at, nil
}

func (p *roomProxy) deleteJoin(mb *member) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.joins, mb.number)
}

// awaitCall waits for the response to a call, and abandons the call when ctx is done.
func (p *roomProxy) awaitCall(ctx context.Context, c *call) error {
	select {
	case err := <-c.done:
		return err
	case <-ctx.Done():
		p.mu.Lock()
		delete(p.calls, c.number)
		p.mu.Unlock()
		return interrupted(ctx.Err())
	}
}

// startCall sends a request to the owner, or queues it until a stream is available.
func (p *roomProxy) startCall(ctx context.Context, mb *member, body any) (*call, error) {
	p.mu.Lock()
	if p.local && mb.link != nil && mb.over == nil {
		p.mu.Unlock()
		return nil, errHere
	}
	if mb.over != nil || p.closed || p.local {
		p.mu.Unlock()
		if _, joins := body.(link.Join); joins {
			return nil, errGone // the last local member has just left
		}
		return nil, bridge.Errorf(bridge.Closed, "you are no longer in the room").WithReason("refusal.notInRoom")
	}
	c := &call{number: p.host.calls.Add(1), member: mb, body: body, done: make(chan error, 1), applied: make(chan struct{}, 1), on: p.stream}
	p.calls[c.number] = c
	if _, joins := body.(link.Join); joins {
		p.joins[mb.number] = c.number
	}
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
	if err := stream.Send(&link.Envelope{Seat: c.member.number, Number: c.number, Body: c.body}); err != nil {
		stream.Close()
	}
}

// release removes a member, and closes the proxy if it was the last.
func (p *roomProxy) release(mb *member) {
	p.mu.Lock()
	delete(p.members, mb.number)
	p.mirror.live = p.mirror.live && p.hasActiveMember()
	if mb.over == nil {
		mb.over = bridge.Errorf(bridge.Closed, "you have left the room")
	}
	idle := !p.closed && !p.moving && len(p.members) == 0 && len(p.calls) == 0 && p.entering == 0
	if idle {
		p.closed = true
		p.notifyChanged()
	}
	p.mu.Unlock()
	if idle {
		p.host.removeProxy(p)
		p.stop()
	}
}

// sweep releases the members of a local room whose sessions have ended.
func (p *roomProxy) sweep() {
	p.mu.Lock()
	var over []*member
	for _, mb := range p.members {
		if p.local && mb.out.Over() {
			over = append(over, mb)
		}
	}
	p.mu.Unlock()
	for _, mb := range over {
		p.release(mb)
	}
}

// claims returns the members to restore at a new owner, oldest first, and a claim for each. The caller holds the
// mutex.
func (p *roomProxy) claims() (claims []bridge.Claim, seats []*member) {
	for _, mb := range p.members {
		if mb.over == nil && !mb.self.ID.IsZero() {
			seats = append(seats, mb)
		}
	}
	// Use the room's participant order where it is known.
	at := func(s *member) int { return indexOf(p.mirror.people, s.self.ID) }
	slices.SortFunc(seats, func(a, b *member) int { return cmp.Or(at(a)-at(b), int(a.number)-int(b.number)) })
	for _, mb := range seats {
		claims = append(claims, mb.claim())
	}
	return claims, seats
}

// resync replaces the mirror with the room's current state and sends the differences to the members. taken reports
// whether the owner accepted the i-th claim. The caller holds the mutex.
func (p *roomProxy) resync(is bridge.State, seats []*member, taken func(i int) bool) {
	now := mirrorOf(is, p.mirror.catchUp)
	events, missed, gap := diffRoom(&p.mirror, &now), p.mirror.recent.Missed(p.mirror.chat, is), false
	started := p.mirror.started
	p.mirror, p.known = now, p.at.Epoch
	for i, mb := range seats {
		if !taken(i) {
			if k := slices.IndexFunc(is.Refused, func(k bridge.Removal) bool { return k.ID == mb.self.ID }); k >= 0 {
				last, err := is.Refused[k].Notice()
				mb.end(err, last)
			}
			mb.end(bridge.Errorf(bridge.Closed, "you have joined this room from another connection"), bridge.Relocated{})
			delete(p.members, mb.number)
			continue
		}
		for _, m := range is.Members {
			if m.Participant.ID == mb.self.ID {
				inside := !mb.waiting && !m.Waiting // a member that enters now gets the history in its snapshot
				mb.resync(m, events, &p.mirror)
				gap = inside && mb.deliverMissed(missed, started) || gap
			}
		}
	}
	if gap {
		p.host.local.ReportChatGap(p.room)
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
	for _, mb := range p.members {
		if !mb.waiting {
			return true
		}
	}
	return false
}

// sendAsync sends a request without waiting for the response. The caller holds the mutex.
func (p *roomProxy) sendAsync(mb *member, body any) {
	c := &call{number: p.host.calls.Add(1), member: mb, body: body, done: make(chan error, 1), on: p.stream}
	p.calls[c.number] = c
	if stream := p.stream; stream != nil {
		p.host.tasks.Go(func() { p.send(stream.Context(), stream, c) })
	}
}
