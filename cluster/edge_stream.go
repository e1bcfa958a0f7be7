package cluster

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"dragoman/bridge"
	"dragoman/cluster/link"
)

const (
	// edgeGrace is how long a room's owner keeps the participants of an edge after the stream to that edge is
	// lost.
	edgeGrace = 5 * time.Second
	// maxJoins limits the concurrent joins from one node to one room.
	maxJoins = 64
)

// edgeStream is the owner's side of a stream from an edge. It holds that edge's participants in one room.
type edgeStream struct {
	h           *Host
	room        bridge.RoomID
	s           *link.Stream
	queue       *bridge.NodeQueue
	replies     *replyCache
	joins       chan struct{} // semaphore for concurrent joins
	epoch       uint64
	pausedUntil time.Time // commands wait until this time

	moving atomic.Bool   // the room has been handed over, or is about to be
	serves chan struct{} // held from the start of a request until its response is queued; capacity 1

	mu      sync.Mutex
	members map[uint32]edgeMember
	over    bool
}

type edgeMember struct {
	bridge.Link
	out *bridge.Outbox
	id  bridge.ParticipantID
}

// serveEdge serves an edge's stream to a room on this node.
func (h *Host) serveEdge(ctx context.Context, a link.Attach, s *link.Stream) {
	g := &edgeStream{
		h: h, room: a.Room, s: s, queue: bridge.NewNodeQueue(0), members: map[uint32]edgeMember{},
		epoch: a.Epoch, joins: make(chan struct{}, maxJoins), replies: h.replyCacheFor(s.Peer, a.Room), serves: make(chan struct{}, 1),
	}
	attached, to, err := g.attach(ctx, a)
	if to != nil {
		_ = s.Send(&link.Envelope{Body: link.Moving{To: *to}})
		return
	}
	if err != nil {
		_ = s.Send(&link.Envelope{Body: attached, Err: err}) // the stream ends whether or not this succeeds
		return
	}
	defer func() {
		h.removeEdge(g)
		_ = h.local.AbandonNodeQueue(h.ctx, g.room, g.queue, edgeGrace)
	}()
	if s.Send(&link.Envelope{Body: attached}) != nil {
		return
	}
	var tasks sync.WaitGroup
	tasks.Go(func() { g.writeLoop(ctx) })
	for {
		e, err := s.Recv()
		if e == nil {
			break
		}
		if err != nil {
			g.respond(e, nil, err)
			continue
		}
		g.serve(ctx, e, &tasks)
	}
	s.Close()
	g.mu.Lock()
	g.over = true
	g.mu.Unlock()
	tasks.Wait()
}

// attach restores the members that the edge claims. If the room has moved, it returns the new owner instead.
func (g *edgeStream) attach(ctx context.Context, a link.Attach) (attached link.Attached, to *link.Holding, err error) {
	defer g.h.roomLocks.lock(a.Room)()
	if to, gone := g.h.markOwnedUnlessMoved(link.Holding{Room: a.Room, Owner: g.h.self, Epoch: a.Epoch}); gone {
		return attached, &to, nil
	}
	if len(a.Claims) > 0 {
		attached, err = g.claim(ctx, a)
	}
	if err == nil {
		g.h.addEdge(g)
	}
	return attached, nil, err
}

func (g *edgeStream) claim(ctx context.Context, a link.Attach) (link.Attached, error) {
	if a.Was != nil {
		if err := g.h.reopen(*a.Was); err != nil {
			return link.Attached{}, err
		}
	}
	outs := make([]*bridge.Outbox, len(a.Claims))
	for i, c := range a.Claims {
		outs[i] = g.queue.Branch(c.Seat)
	}
	state, links, err := g.h.local.ClaimMembers(ctx, a.Room, a.Claims, outs, a.Was, nil)
	if bridge.CodeOf(err) == bridge.NotFound {
		err = bridge.Errorf(bridge.Closed, "the room has ended")
	}
	if err != nil {
		return link.Attached{}, err
	}
	g.h.markRunning(a.Room)
	g.pausedUntil = g.h.pausedUntil(a.Room)
	attached := link.Attached{State: &state, Taken: make([]bool, len(links))}
	for i, l := range links {
		if attached.Taken[i] = l != nil; l != nil {
			g.members[a.Claims[i].Seat] = edgeMember{l, outs[i], a.Claims[i].Member.Participant.ID}
		}
	}
	return attached, nil
}

// writeLoop sends the room's events and the responses, in order.
func (g *edgeStream) writeLoop(ctx context.Context) {
	defer g.s.Close()
	for {
		select {
		case <-g.queue.Ready():
		case <-ctx.Done():
			return
		}
		parcels, lost := g.queue.Take()
		for _, p := range parcels {
			if p.Over != nil {
				g.removeMember(p.To[0])
			}
			e := toEnvelope(p)
			if err := g.s.Send(e); err != nil {
				return
			}
			if _, last := e.Body.(link.Moving); last {
				pause(ctx, time.Second) // the edge closes the stream after reading this message
				return
			}
		}
		if lost != nil {
			g.h.lagged.Add(1)
			g.h.log.Warn("closing the room's stream to a node that reads events too slowly", "peer", string(g.s.Peer), "room", string(g.room))
			return
		}
	}
}

// removeMember deletes a member whose session has ended. Its number is not reused.
func (g *edgeStream) removeMember(seat uint32) {
	g.mu.Lock()
	defer g.mu.Unlock()
	delete(g.members, seat)
}

// toEnvelope converts a queued message to its wire form.
func toEnvelope(p bridge.NodeMessage) *link.Envelope {
	switch {
	case p.Over != nil:
		return &link.Envelope{Seat: p.To[0], Err: p.Over, Body: link.Over{}}
	case p.Restart:
		return &link.Envelope{Seat: p.To[0], Body: link.Restart{}}
	case p.Event != nil:
		return &link.Envelope{To: p.To, Version: p.Version, Body: p.Event}
	}
	e, _ := p.Note.(*link.Envelope)
	return e
}

// respond queues a response behind all events that the request caused.
func (g *edgeStream) respond(e *link.Envelope, body any, err error) {
	g.queue.Put(&link.Envelope{Seat: e.Seat, Number: e.Number, Body: body, Err: err})
}

// serve handles one request from the edge. Joins can be slow and run concurrently. All other requests run in
// order, which applies backpressure to the edge.
func (g *edgeStream) serve(ctx context.Context, e *link.Envelope, tasks *sync.WaitGroup) {
	if join, ok := e.Body.(link.Join); ok {
		g.joinAsync(ctx, tasks, func() { g.join(ctx, e, join.Request) })
		return
	}
	if _, ok := e.Body.(bridge.Command); ok {
		pauseUntil(ctx, g.pausedUntil)
	}
	g.serves <- struct{}{}
	defer func() { <-g.serves }()
	g.mu.Lock()
	seat, ok := g.members[e.Seat]
	g.mu.Unlock()
	if _, retake := e.Body.(link.Retake); retake {
		g.retake(ctx, e, seat)
		return
	}
	if err, again := g.replies.get(e.Number); again {
		g.respond(e, nil, err)
		return
	}
	var err error
	silent := false // Leave and Away return no error from a stopped room, although they had no effect
	switch body := e.Body.(type) {
	case link.Leave:
		if ok {
			err = seat.Leave(ctx, body.Reason)
		}
		silent = true
		g.removeMember(e.Seat)
	case link.Away:
		if ok {
			err = seat.Away(ctx, body.Away, body.Grace)
		}
		silent = true
	case bridge.Command:
		if err = bridge.Errorf(bridge.Closed, "you are no longer in the room"); ok {
			err = seat.Do(ctx, body)
		}
	default:
		err = bridge.Errorf(bridge.BadRequest, "unsupported request type for a room member")
	}
	if g.edgeWillRetry(ctx, err) || silent && g.moving.Load() {
		return
	}
	g.replies.put(e.Number, err)
	g.respond(e, nil, err)
}

// joinAsync runs a join in a goroutine. It blocks while maxJoins joins are in progress.
func (g *edgeStream) joinAsync(ctx context.Context, tasks *sync.WaitGroup, join func()) {
	select {
	case g.joins <- struct{}{}:
	case <-ctx.Done():
		return
	}
	tasks.Go(func() {
		defer func() { <-g.joins }()
		join()
	})
}

// edgeWillRetry reports whether a request failed only because the room was handed over or the stream ended. The
// edge then retries on another stream or at the new owner. The error must not be cached, or the retry would get it
// if the room moved back.
func (g *edgeStream) edgeWillRetry(ctx context.Context, err error) bool {
	code := bridge.CodeOf(err)
	return code == bridge.Closed && g.moving.Load() || code == bridge.Unavailable && (g.moving.Load() || ctx.Err() != nil)
}

// sendMoving notifies the edge of the room's new owner, after the responses to all requests that were applied
// here. The edge resends the unanswered requests to the new owner.
func (g *edgeStream) sendMoving(to link.Holding) {
	g.serves <- struct{}{}
	defer func() { <-g.serves }()
	g.queue.Put(&link.Envelope{Body: link.Moving{To: to}})
}

func (g *edgeStream) retake(ctx context.Context, e *link.Envelope, s edgeMember) {
	r, ok := s.Link.(bridge.Resumer)
	if !ok {
		g.respond(e, nil, bridge.Errorf(bridge.NotFound, "session not found"))
		return
	}
	at, err := r.Retake(ctx, s.out)
	g.respond(e, link.Seated{At: at}, err)
}

// join adds a client of the edge to the room.
func (g *edgeStream) join(ctx context.Context, e *link.Envelope, req bridge.JoinRequest) {
	if req.Room != g.room {
		g.respond(e, nil, bridge.Errorf(bridge.BadRequest, "the join request names a different room than its stream"))
		return
	}
	out := g.queue.Branch(e.Seat)
	in, at, err := g.h.local.AddMember(ctx, req, out)
	if g.moving.Load() {
		if err == nil {
			_ = in.Leave(ctx, bridge.ByMove) // if the room has moved back, the client joins it again
		}
		return // the edge resends the join to the new owner
	}
	if err != nil {
		g.respond(e, nil, err)
		return
	}
	g.mu.Lock()
	late := g.over
	if !late {
		g.members[e.Seat] = edgeMember{in, out, at.Self.ID}
	}
	g.mu.Unlock()
	if late {
		_ = in.Leave(ctx, bridge.ByLoss)
		return
	}
	g.h.markRunning(g.room)
	g.respond(e, link.Seated{At: at}, nil)
}

func (h *Host) edgesOf(room bridge.RoomID) (of []*edgeStream) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for g := range h.edges {
		if g.room == room {
			of = append(of, g)
		}
	}
	return of
}

func (h *Host) addEdge(g *edgeStream) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.edges[g] = struct{}{}
}

func (h *Host) removeEdge(g *edgeStream) {
	h.mu.Lock()
	defer h.mu.Unlock()
	delete(h.edges, g)
}
