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
	host        *Host
	room        bridge.RoomID
	stream      *link.Stream
	queue       *bridge.NodeQueue
	replies     *replyCache
	joins       chan struct{} // semaphore for concurrent joins
	epoch       uint64
	opened      time.Time
	pausedUntil time.Time // commands wait until this time

	moving atomic.Bool   // the room has been handed over, or is about to be
	serves chan struct{} // held from the start of a request until respondWhenStored returns; capacity 1

	unanswered chan struct{} // semaphore for respondWhenStored
	answered   chan struct{} // closed when its latest response is queued; guarded by serves; may be nil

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
	es := &edgeStream{
		host: h, room: a.Room, stream: s, queue: bridge.NewNodeQueue(0), members: map[uint32]edgeMember{}, opened: time.Now(),
		epoch: a.Epoch, joins: make(chan struct{}, maxJoins), replies: h.replyCacheFor(s.Peer, a.Room), serves: make(chan struct{}, 1),
		unanswered: make(chan struct{}, maxUnanswered),
	}
	attached, to, err := es.attach(ctx, a)
	if to != nil {
		_ = s.Send(&link.Envelope{Body: link.Moving{To: *to}})
		return
	}
	if err != nil {
		_ = s.Send(&link.Envelope{Body: attached, Err: err}) // the stream ends whether or not this succeeds
		return
	}
	defer func() {
		h.removeEdge(es)
		_ = h.local.AbandonNodeQueue(h.ctx, es.room, es.queue, edgeGrace)
	}()
	if sendLarge(s, &link.Envelope{Body: attached}) != nil {
		return
	}
	s.SendDeltas()
	var tasks sync.WaitGroup
	tasks.Go(func() { es.writeLoop(ctx) })
	for {
		e, err := s.Recv()
		if e == nil || es.mayBeOutdated(e.Body) { // the edge attaches again, and resends the requests that are still pending
			break
		}
		if err != nil {
			es.respond(e, nil, err)
			continue
		}
		es.serve(ctx, e, &tasks)
	}
	s.Close()
	es.mu.Lock()
	es.over = true
	es.mu.Unlock()
	tasks.Wait()
}

// attach restores the members that the edge claims. If the room has moved, it returns the new owner instead.
func (es *edgeStream) attach(ctx context.Context, a link.Attach) (attached link.Attached, to *link.Holding, err error) {
	defer es.host.roomLocks.lock(a.Room)()
	if to, gone := es.host.markOwnedUnlessMoved(link.Holding{Room: a.Room, Owner: es.host.self, Epoch: a.Epoch}); gone {
		return attached, &to, nil
	}
	if len(a.Claims) > 0 {
		attached, err = es.claim(ctx, a)
	}
	if err == nil {
		es.host.addEdge(es)
	}
	return attached, nil, err
}

func (es *edgeStream) claim(ctx context.Context, a link.Attach) (link.Attached, error) {
	if a.Was != nil {
		if err := es.host.reopen(*a.Was); err != nil {
			return link.Attached{}, err
		}
	}
	outs := make([]*bridge.Outbox, len(a.Claims))
	for i, c := range a.Claims {
		outs[i] = es.queue.Branch(c.Seat)
	}
	state, links, err := es.host.local.ClaimMembers(ctx, a.Room, a.Claims, outs, a.Was, nil)
	if bridge.CodeOf(err) == bridge.NotFound {
		err = bridge.Errorf(bridge.Closed, "the room has ended").WithReason("refusal.ended")
	}
	if err != nil {
		return link.Attached{}, err
	}
	es.host.markRunning(a.Room)
	es.pausedUntil = es.host.pausedUntil(a.Room)
	attached := link.Attached{State: &state, Taken: make([]bool, len(links))}
	for i, l := range links {
		if attached.Taken[i] = l != nil; l != nil {
			es.members[a.Claims[i].Seat] = edgeMember{l, outs[i], a.Claims[i].Member.Participant.ID}
		}
	}
	return attached, nil
}

// writeLoop sends the room's events and the responses, in order.
func (es *edgeStream) writeLoop(ctx context.Context) {
	defer es.stream.Close()
	for {
		select {
		case <-es.queue.Ready():
		case <-ctx.Done():
			return
		}
		parcels, lost := es.queue.Take()
		for _, p := range parcels {
			if p.Over != nil {
				es.removeMember(p.To[0])
			}
			e := toEnvelope(p)
			if err := sendLarge(es.stream, e); err != nil {
				return
			}
			if _, last := e.Body.(link.Moving); last {
				bridge.Sleep(ctx, time.Second) // the edge closes the stream after reading this message
				return
			}
		}
		if lost != nil {
			es.host.lagged.Add(1)
			es.host.log.Warn("closing the room's stream to a node that reads events too slowly", "remote_node", string(es.stream.Peer), "room", string(es.room))
			return
		}
	}
}

// removeMember deletes a member whose session has ended. Its number is not reused.
func (es *edgeStream) removeMember(seat uint32) {
	es.mu.Lock()
	defer es.mu.Unlock()
	delete(es.members, seat)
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
func (es *edgeStream) respond(e *link.Envelope, body any, err error) {
	es.queue.Put(&link.Envelope{Seat: e.Seat, Number: e.Number, Body: body, Err: err})
}

// serve handles one request from the edge. Joins can be slow and run concurrently. All other requests run in
// order, which applies backpressure to the edge.
func (es *edgeStream) serve(ctx context.Context, e *link.Envelope, tasks *sync.WaitGroup) {
	if join, ok := e.Body.(link.Join); ok {
		es.joinAsync(ctx, tasks, func() { es.join(ctx, e, join.Request) })
		return
	}
	if _, ok := e.Body.(bridge.Command); ok {
		pauseUntil(ctx, es.pausedUntil)
	}
	es.serves <- struct{}{}
	defer func() { <-es.serves }()
	es.mu.Lock()
	seat, ok := es.members[e.Seat]
	es.mu.Unlock()
	if _, retake := e.Body.(link.Retake); retake {
		es.retake(ctx, e, seat)
		return
	}
	if cached, again := es.replies.get(e.Number); again {
		es.respondWhenStored(e, cached, tasks)
		return
	}
	var err error
	var wait func() error
	silent := false // Leave and Away return no error from a stopped room, although they had no effect
	switch body := e.Body.(type) {
	case link.Leave:
		if ok {
			err = seat.Leave(ctx, body.Reason)
		}
		silent = true
		es.removeMember(e.Seat)
	case link.Away:
		if ok {
			err = seat.Away(ctx, body.Away, body.Grace)
		}
		silent = true
	case bridge.Command:
		if err = bridge.Errorf(bridge.Closed, "you are no longer in the room").WithReason("refusal.notInRoom"); ok {
			wait, err = seat.Link.(bridge.Starter).Start(ctx, body)
		}
	default:
		err = bridge.Errorf(bridge.BadRequest, "unsupported request type for a room member")
	}
	if es.edgeWillRetry(ctx, err) || silent && es.moving.Load() {
		return
	}
	es.replies.put(e.Number, reply{err, wait})
	es.respondWhenStored(e, reply{err, wait}, tasks)
}

// joinAsync runs a join in a goroutine. It blocks while maxJoins joins are in progress.
func (es *edgeStream) joinAsync(ctx context.Context, tasks *sync.WaitGroup, join func()) {
	select {
	case es.joins <- struct{}{}:
	case <-ctx.Done():
		return
	}
	tasks.Go(func() {
		defer func() { <-es.joins }()
		join()
	})
}

// edgeWillRetry reports whether a request failed only because the room was handed over or the stream ended. The
// edge then retries on another stream or at the new owner. The error must not be cached, or the retry would get it
// if the room moved back.
func (es *edgeStream) edgeWillRetry(ctx context.Context, err error) bool {
	code := bridge.CodeOf(err)
	return code == bridge.Closed && es.moving.Load() || code == bridge.Unavailable && (es.moving.Load() || ctx.Err() != nil)
}

// sendMoving notifies the edge of the room's new owner, after the responses to all requests that were applied
// here. The edge resends the unanswered requests to the new owner.
func (es *edgeStream) sendMoving(to link.Holding) {
	es.serves <- struct{}{}
	defer func() { <-es.serves }()
	if es.answered != nil {
		<-es.answered
	}
	es.queue.Put(&link.Envelope{Body: link.Moving{To: to}})
}

func (es *edgeStream) retake(ctx context.Context, e *link.Envelope, s edgeMember) {
	r, ok := s.Link.(bridge.Resumer)
	if !ok {
		es.respond(e, nil, bridge.Errorf(bridge.NotFound, "session not found"))
		return
	}
	at, err := r.Retake(ctx, s.out)
	es.respond(e, link.Seated{At: at}, err)
}

// join adds a client of the edge to the room.
func (es *edgeStream) join(ctx context.Context, e *link.Envelope, req bridge.JoinRequest) {
	if req.Room != es.room {
		es.respond(e, nil, bridge.Errorf(bridge.BadRequest, "the join request names a different room than its stream"))
		return
	}
	out := es.queue.Branch(e.Seat)
	in, at, err := es.host.local.AddMember(ctx, req, out)
	if es.moving.Load() {
		if err == nil {
			_ = in.Leave(ctx, bridge.ByMove) // if the room has moved back, the client joins it again
		}
		return // the edge resends the join to the new owner
	}
	if err != nil {
		es.respond(e, nil, err)
		return
	}
	es.mu.Lock()
	late := es.over
	if !late {
		es.members[e.Seat] = edgeMember{in, out, at.Self.ID}
	}
	es.mu.Unlock()
	if late {
		_ = in.Leave(ctx, bridge.ByLoss)
		return
	}
	es.host.markRunning(es.room)
	es.respond(e, link.Seated{At: at}, nil)
}

func (h *Host) edgesOf(room bridge.RoomID) (of []*edgeStream) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for es := range h.edges {
		if es.room == room {
			of = append(of, es)
		}
	}
	return of
}

func (h *Host) addEdge(es *edgeStream) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.edges[es] = struct{}{}
}

func (h *Host) removeEdge(es *edgeStream) {
	h.mu.Lock()
	defer h.mu.Unlock()
	delete(h.edges, es)
}
