package cluster

import (
	"context"
	"reflect"
	"time"

	"dragoman/bridge"
	"dragoman/cluster/link"
	"dragoman/cluster/placement"
)

// Serve implements link.Handler. It serves a stream that another node has opened.
func (h *Host) Serve(ctx context.Context, first *link.Envelope, s *link.Stream) {
	first, err := joinParts(s, first)
	if err != nil {
		_ = s.Send(&link.Envelope{Err: err}) // the stream may be broken
		return
	}
	if a, ok := first.Body.(link.Attach); ok {
		h.serveEdge(ctx, a, s)
		return
	}
	if q, ok := first.Body.(link.Report); ok && q.Stream {
		h.serveReportStream(ctx, q.Topic, s)
		return
	}
	if relays := h.relays.Load(); relays != nil && isRelay(first.Body) {
		(*relays).Serve(ctx, first, s)
		return
	}
	ctx, cancel := context.WithTimeout(ctx, joinTimeout)
	defer cancel()
	answer, err := h.handleRequest(ctx, s.Peer, first.Body)
	_ = s.Send(&link.Envelope{Number: first.Number, Body: answer, Err: err})
}

func on[Q any](f func(h *Host, ctx context.Context, from bridge.NodeID, q Q) (any, error)) requestHandler {
	return func(h *Host, ctx context.Context, from bridge.NodeID, question any) (any, error) {
		return f(h, ctx, from, question.(Q))
	}
}

// requestHandlers returns the handler for each request type.
func requestHandlers() map[reflect.Type]requestHandler {
	return map[reflect.Type]requestHandler{
		reflect.TypeFor[link.Locate]():    on((*Host).answerLocate),
		reflect.TypeFor[link.Holds]():     on((*Host).answerHolds),
		reflect.TypeFor[link.Announce]():  on((*Host).answerAnnounce),
		reflect.TypeFor[link.Yield]():     on((*Host).answerYield),
		reflect.TypeFor[link.Adopt]():     on((*Host).answerAdopt),
		reflect.TypeFor[link.Create]():    on((*Host).answerCreate),
		reflect.TypeFor[link.LookUp]():    on((*Host).answerLookUp),
		reflect.TypeFor[link.ListRooms](): on((*Host).answerList),
		reflect.TypeFor[link.Drain]():     on((*Host).answerDrain),
		reflect.TypeFor[link.Report]():    on((*Host).answerReport),
		reflect.TypeFor[link.Inspect]():   on((*Host).answerInspect),
		reflect.TypeFor[link.Place]():     on((*Host).answerPlace),
		reflect.TypeFor[link.Release]():   on((*Host).answerRelease),
	}
}

func (h *Host) answerLocate(ctx context.Context, _ bridge.NodeID, q link.Locate) (any, error) {
	found, err := h.dir.Locate(ctx, q.Room, q.Make)
	if err != nil {
		return nil, err
	}
	return found, nil
}

func (h *Host) answerHolds(_ context.Context, _ bridge.NodeID, q link.Holds) (any, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if o, ok := h.owned[q.Room]; ok {
		return link.Located{Owner: h.self, Epoch: o.epoch}, nil
	}
	if p, ok := h.moved[q.Room]; ok && time.Since(p.at) < requestTimeout { // the room is being handed over
		return link.Located{Owner: p.to.Owner, Epoch: p.to.Epoch}, nil
	}
	return nil, bridge.Errorf(bridge.NotFound, "room not found").WithReason("refusal.noRoom")
}

func (h *Host) answerAnnounce(_ context.Context, from bridge.NodeID, q link.Announce) (any, error) {
	lost, won := h.dir.Announced(from, q)
	for _, w := range won {
		loser := w.Owner
		for _, have := range q.Have {
			if have.Room != w.Room {
				continue
			}
			have.Owner = from
			h.tasks.Go(func() {
				ctx, cancel := context.WithTimeout(h.ctx, requestTimeout)
				defer cancel()
				if _, err := h.request(ctx, loser, link.Yield{To: have}); err != nil {
					h.log.Warn("could not ask a node to hand over a duplicate room", "remote_node", string(loser), "room", string(have.Room), "err", err)
				}
			})
		}
	}
	return link.Conflicts{Rooms: lost}, nil
}

func (h *Host) answerYield(_ context.Context, _ bridge.NodeID, q link.Yield) (any, error) {
	h.yieldRoom(q.To)
	return nil, nil // the response has no body
}

func (h *Host) answerAdopt(ctx context.Context, _ bridge.NodeID, q link.Adopt) (any, error) {
	defer h.roomLocks.lock(q.At.Room)()
	h.markOwned(q.At)
	if err := h.reopen(q.Was); err != nil {
		return nil, err
	}
	h.markRunning(q.At.Room)
	_, _, err := h.local.ClaimMembers(ctx, q.At.Room, nil, nil, &q.Was, nil)
	return nil, err
}

func (h *Host) answerCreate(ctx context.Context, _ bridge.NodeID, q link.Create) (any, error) {
	id, err := bridge.Normalize(string(q.Spec.ID))
	if err != nil {
		return nil, err
	}
	// During a handover, the room runs on neither node.
	switch _, err := h.answerLookUp(ctx, h.self, link.LookUp{Room: id, Epoch: q.Epoch}); {
	case err == nil:
		return nil, bridge.Errorf(bridge.Exists, "the room already exists")
	case bridge.CodeOf(err) != bridge.NotFound: // the room may be running on a node that did not respond
		return nil, err
	}
	defer h.roomLocks.lock(id)()
	h.markOwned(link.Holding{Room: id, Owner: h.self, Epoch: q.Epoch})
	if err := h.local.Create(ctx, q.Spec); err != nil {
		return nil, err
	}
	h.markRunning(id)
	return nil, nil // the response has no body
}

// answerLookUp follows a room that has left this node, and waits for one that is being handed to it.
func (h *Host) answerLookUp(ctx context.Context, from bridge.NodeID, q link.LookUp) (any, error) {
	for begun := time.Now(); ; {
		mayArrive := placement.HasMoved(q.Epoch) && !h.hasAnnounced(q.Room) && time.Since(begun) < handoverTime
		found, err := h.lookUpHere(ctx, from, q)
		if err == nil {
			return found, nil
		}
		if bridge.CodeOf(err) != bridge.NotFound {
			return nil, err
		}
		to, gone := h.movedTo(q.Room, q.Epoch)
		if gone || q.Epoch == 0 && to.Owner != "" { // the room's home node has not learned of the handover yet
			return h.request(ctx, to.Owner, link.LookUp{Room: q.Room, Epoch: to.Epoch})
		}
		if !mayArrive {
			return nil, err
		}
		if !bridge.Sleep(ctx, 10*time.Millisecond) {
			return nil, interrupted(ctx.Err())
		}
	}
}

func (h *Host) answerDrain(_ context.Context, from bridge.NodeID, q link.Drain) (any, error) {
	if h.cfg.Asked == nil {
		return nil, bridge.Errorf(bridge.NotSupported, "this node does not accept drain requests from other nodes")
	}
	h.log.Info("drain request received from another node", "on", q.On, "remote_node", string(from))
	h.cfg.Asked(q.On)
	return nil, nil // the response has no body
}

func (h *Host) answerReport(ctx context.Context, _ bridge.NodeID, q link.Report) (any, error) {
	if h.cfg.Report == nil {
		return nil, bridge.Errorf(bridge.NotSupported, "this node does not serve status reports")
	}
	data, err := h.cfg.Report(ctx, q.Topic)
	if err != nil {
		return nil, err
	}
	return link.Reported{Data: data}, nil
}
