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
	// guestGrace is how long the owner of a room keeps the seats of a node that it
	// has lost.
	guestGrace = 5 * time.Second
	// maxJoins is how many clients of one node may be coming into one room at once.
	maxJoins = 64
)

// guests are the seats that another node has in a room of this one, over one stream.
type guests struct {
	h           *Host
	room        bridge.RoomID
	s           *link.Stream
	trunk       *bridge.NodeQueue
	again       *replay
	joins       chan struct{} // held by those who are coming in
	epoch       uint64
	pausedUntil time.Time // when the room takes commands

	moving atomic.Bool   // the room has been handed over, or is about to be
	serves chan struct{} // held by who has something done in the room, until it is answered; capacity 1

	mu    sync.Mutex
	seats map[uint32]guest
	over  bool
}

type guest struct {
	bridge.Link
	out *bridge.Outbox
	id  bridge.ParticipantID
}

// serveGuests serves a stream of another node to a room of this one.
func (h *Host) serveGuests(ctx context.Context, a link.Attach, s *link.Stream) {
	g := &guests{
		h: h, room: a.Room, s: s, trunk: bridge.NewNodeQueue(0), seats: map[uint32]guest{},
		epoch: a.Epoch, joins: make(chan struct{}, maxJoins), again: h.replayOf(s.Peer, a.Room), serves: make(chan struct{}, 1),
	}
	attached, to, err := g.attach(ctx, a)
	if to != nil {
		_ = s.Send(&link.Envelope{Body: link.Moving{To: *to}})
		return
	}
	if err != nil {
		_ = s.Send(&link.Envelope{Body: attached, Err: err}) // the stream is over in any case
		return
	}
	defer func() {
		h.removeGuests(g)
		_ = h.local.AbandonNodeQueue(h.ctx, g.room, g.trunk, guestGrace)
	}()
	if s.Send(&link.Envelope{Body: attached}) != nil {
		return
	}
	var tasks sync.WaitGroup
	tasks.Go(func() { g.write(ctx) })
	for {
		e, err := s.Recv()
		if e == nil {
			break
		}
		if err != nil {
			g.answer(e, nil, err)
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

// attach gives the node the seats that it claims, unless the room has gone: then it
// returns where.
func (g *guests) attach(ctx context.Context, a link.Attach) (attached link.Attached, to *link.Holding, err error) {
	defer g.h.roomLocks.lock(a.Room)()
	if to, gone := g.h.ownUnlessGone(link.Holding{Room: a.Room, Owner: g.h.self, Epoch: a.Epoch}); gone {
		return attached, &to, nil
	}
	if len(a.Claims) > 0 {
		attached, err = g.claim(ctx, a)
	}
	if err == nil {
		g.h.addGuests(g)
	}
	return attached, nil, err
}

func (g *guests) claim(ctx context.Context, a link.Attach) (link.Attached, error) {
	if a.Was != nil {
		if err := g.h.reopen(*a.Was); err != nil {
			return link.Attached{}, err
		}
	}
	outs := make([]*bridge.Outbox, len(a.Claims))
	for i, c := range a.Claims {
		outs[i] = g.trunk.Branch(c.Seat)
	}
	state, links, err := g.h.local.ClaimLocalMembers(ctx, a.Room, a.Claims, outs, a.Was, nil)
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
			g.seats[a.Claims[i].Seat] = guest{l, outs[i], a.Claims[i].Member.Participant.ID}
		}
	}
	return attached, nil
}

// write sends what the room tells, and the answers, in order.
func (g *guests) write(ctx context.Context) {
	defer g.s.Close()
	for {
		select {
		case <-g.trunk.Ready():
		case <-ctx.Done():
			return
		}
		parcels, lost := g.trunk.Take()
		for _, p := range parcels {
			if p.Over != nil {
				g.forget(p.To[0])
			}
			e := envelope(p)
			if err := g.s.Send(e); err != nil {
				return
			}
			if _, last := e.Body.(link.Moving); last {
				pause(ctx, time.Second) // the other end closes the stream when it has read it
				return
			}
		}
		if lost != nil {
			g.h.lagged.Add(1)
			g.h.log.Warn("a node is too slow for a room", "peer", string(g.s.Peer), "room", string(g.room))
			return
		}
	}
}

// forget forgets a seat that is lost. Its number is not used again.
func (g *guests) forget(seat uint32) {
	g.mu.Lock()
	defer g.mu.Unlock()
	delete(g.seats, seat)
}

// envelope is what a parcel is on a link.
func envelope(p bridge.NodeMessage) *link.Envelope {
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

// answer puts an answer behind all that followed from what it answers.
func (g *guests) answer(e *link.Envelope, body any, err error) {
	g.trunk.Put(&link.Envelope{Seat: e.Seat, Number: e.Number, Body: body, Err: err})
}

// serve does what the node asks for. What needs long is done beside; all else in
// order, so that a node that asks too much has to wait.
func (g *guests) serve(ctx context.Context, e *link.Envelope, tasks *sync.WaitGroup) {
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
	seat, ok := g.seats[e.Seat]
	g.mu.Unlock()
	if _, retake := e.Body.(link.Retake); retake {
		g.retake(ctx, e, seat)
		return
	}
	if err, again := g.again.get(e.Number); again {
		g.answer(e, nil, err)
		return
	}
	var err error
	silent := false // a room that is over does not say that nothing was done
	switch body := e.Body.(type) {
	case link.Leave:
		if ok {
			err = seat.Leave(ctx, body.Reason)
		}
		silent = true
		g.forget(e.Seat)
	case link.Away:
		if ok {
			err = seat.Away(ctx, body.Away, body.Grace)
		}
		silent = true
	case bridge.Command:
		if err = bridge.Errorf(bridge.Closed, "you are not in the room any more"); ok {
			err = seat.Do(ctx, body)
		}
	default:
		err = bridge.Errorf(bridge.BadRequest, "a seat cannot be asked that")
	}
	if g.unanswered(ctx, err) || silent && g.moving.Load() {
		return
	}
	g.again.put(e.Number, err)
	g.answer(e, nil, err)
}

// joinAsync does a join while other things go on, if there are not too many.
func (g *guests) joinAsync(ctx context.Context, tasks *sync.WaitGroup, join func()) {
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

// unanswered reports whether what was asked failed only because the room was handed
// over, or the stream has ended: the node asks again, by another stream or another
// owner. An answer that was kept would be found when the room comes back.
func (g *guests) unanswered(ctx context.Context, err error) bool {
	code := bridge.CodeOf(err)
	return code == bridge.Closed && g.moving.Load() || code == bridge.Unavailable && (g.moving.Load() || ctx.Err() != nil)
}

// depart tells the node where the room has gone, behind the answers to all that was done
// in it here. It asks there for what has none.
func (g *guests) depart(to link.Holding) {
	g.serves <- struct{}{}
	defer func() { <-g.serves }()
	g.trunk.Put(&link.Envelope{Body: link.Moving{To: to}})
}

func (g *guests) retake(ctx context.Context, e *link.Envelope, s guest) {
	r, ok := s.Link.(bridge.Resumer)
	if !ok {
		g.answer(e, nil, bridge.Errorf(bridge.NotFound, "the seat is gone"))
		return
	}
	at, err := r.Retake(ctx, s.out)
	g.answer(e, link.Seated{At: at}, err)
}

// join seats a client of the node.
func (g *guests) join(ctx context.Context, e *link.Envelope, req bridge.JoinRequest) {
	if req.Room != g.room {
		g.answer(e, nil, bridge.Errorf(bridge.BadRequest, "this is the way to another room"))
		return
	}
	out := g.trunk.Branch(e.Seat)
	in, at, err := g.h.local.AddMember(ctx, req, out)
	if g.moving.Load() {
		if err == nil {
			_ = in.Leave(ctx, bridge.ByMove) // if the room is here again, the client comes anew
		}
		return // it is asked again where the room is
	}
	if err != nil {
		g.answer(e, nil, err)
		return
	}
	g.mu.Lock()
	late := g.over
	if !late {
		g.seats[e.Seat] = guest{in, out, at.Self.ID}
	}
	g.mu.Unlock()
	if late {
		_ = in.Leave(ctx, bridge.ByLoss)
		return
	}
	g.h.markRunning(g.room)
	g.answer(e, link.Seated{At: at}, nil)
}

func (h *Host) guestsOf(room bridge.RoomID) (of []*guests) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for g := range h.guests {
		if g.room == room {
			of = append(of, g)
		}
	}
	return of
}

// addGuests notes a stream of guests.
func (h *Host) addGuests(g *guests) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.guests[g] = struct{}{}
}

func (h *Host) removeGuests(g *guests) {
	h.mu.Lock()
	defer h.mu.Unlock()
	delete(h.guests, g)
}
