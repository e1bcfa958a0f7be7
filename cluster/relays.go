package cluster

import (
	"context"

	"dragoman/bridge"
	"dragoman/cluster/link"
)

// This file provides the cluster functions that package relay needs.

// Ask sends a relay request to another node and returns the response.
func (h *Host) Ask(ctx context.Context, id bridge.NodeID, question any) (any, error) {
	return h.mesh.Ask(ctx, id, question)
}

// Open opens a stream to another node.
func (h *Host) Open(ctx context.Context, id bridge.NodeID) (*link.Stream, error) {
	return h.mesh.Open(ctx, id)
}

// Relay sets the handler for relay streams from other nodes. Until it is called, they fail with NotSupported.
func (h *Host) Relay(handler link.Handler) { h.relays.Store(&handler) }

// isRelay reports whether a stream whose first message is body belongs to the relay handler.
func isRelay(body any) bool {
	switch body.(type) {
	case link.RelayEnd, link.RelayBye, link.RelayPull:
		return true
	}
	return false
}

// Place asks a room's owner for the origin node of each publication in q.Pubs (empty if unknown), and whether
// q.Node has a participant who may subscribe. It returns NotFound if this node has no client in the room.
func (h *Host) Place(ctx context.Context, q link.Place) (link.Placed, error) {
	h.mu.Lock()
	p := h.rooms[q.Room]
	h.mu.Unlock()
	if p == nil {
		return link.Placed{}, bridge.Errorf(bridge.NotFound, "this node has no client in the room")
	}
	p.mu.Lock()
	owner := p.at.Owner
	if p.local {
		owner = h.self
	}
	p.mu.Unlock()
	ctx, cancel := context.WithTimeout(ctx, ownerTimeout)
	defer cancel()
	answer, err := h.request(ctx, owner, q)
	placed, ok := answer.(link.Placed)
	if err == nil && (!ok || len(placed.At) != len(q.Pubs)) {
		err = bridge.Errorf(bridge.Internal, "unexpected response from the room's owner node")
	}
	return placed, err
}

func (h *Host) answerPlace(ctx context.Context, _ bridge.NodeID, q link.Place) (any, error) {
	at, sitting := h.participantNodes(q.Room, q.Node)
	owners, can, err := h.local.OwnersAndPermissions(ctx, q.Room, q.Pubs, sitting)
	if err != nil {
		return nil, err
	}
	placed := link.Placed{At: make([]bridge.NodeID, len(owners))}
	for i, id := range owners {
		placed.At[i] = at[id]
	}
	for _, may := range can {
		placed.Sits = placed.Sits || may.Has(bridge.Subscribing)
	}
	return placed, nil
}

// participantNodes returns the node of each participant of a local room, and the participants on the given node.
func (h *Host) participantNodes(room bridge.RoomID, node bridge.NodeID) (at map[bridge.ParticipantID]bridge.NodeID, sitting []bridge.ParticipantID) {
	h.mu.Lock()
	here := h.rooms[room]
	var there []*edgeStream
	for es := range h.edges {
		if es.room == room {
			there = append(there, es)
		}
	}
	h.mu.Unlock()
	at = map[bridge.ParticipantID]bridge.NodeID{}
	note := func(id bridge.ParticipantID, of bridge.NodeID) {
		at[id] = of
		if of == node {
			sitting = append(sitting, id)
		}
	}
	for _, es := range there {
		es.mu.Lock()
		for _, s := range es.members {
			note(s.id, es.stream.Peer)
		}
		es.mu.Unlock()
	}
	if here != nil {
		here.mu.Lock()
		for _, mb := range here.members {
			if here.local {
				note(mb.self.ID, h.self)
			}
		}
		here.mu.Unlock()
	}
	return at, sitting
}
