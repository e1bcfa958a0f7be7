package livekit

import (
	"context"
	"time"

	"github.com/livekit/protocol/livekit"

	"dragoman/bridge"
	"dragoman/dialects/livekit/internal/api"
)

// recountTime is the delay of a room_update with new counts, for each 100 participants or part thereof. It bounds the
// cost of counting in large rooms.
const recountTime = 250 * time.Millisecond

// roomCounts is the state of a client's num_participants and num_publishers.
type roomCounts struct {
	participants, publishers uint32 // as last sent
	scheduled                bool
}

// recount counts the participants that the client sees, including itself. As on a LiveKit server, agents and recorders
// count only as publishers.
func (c *roomCounts) recount(members *bridge.Roster[bridge.ParticipantID, member]) {
	c.participants, c.publishers = 0, 0
	for _, m := range members.All() {
		if !m.view().dependent {
			c.participants++
		}
		if len(m.pubs) > 0 {
			c.publishers++
		}
	}
}

// scheduleRecount sends a room_update soon if an event has changed the counts.
func (ms *membership) scheduleRecount(e bridge.Event) {
	switch e.(type) {
	case bridge.Joined, bridge.Left, bridge.Published, bridge.Unpublished:
	default:
		return
	}
	if ms.counts.scheduled || ms.isFederation() {
		return
	}
	ms.counts.scheduled = true
	ms.handler.conn.After(recountTime*time.Duration(1+ms.members.Len()/100), func(context.Context) error {
		ms.counts.scheduled = false
		sent := ms.counts
		if ms.counts.recount(ms.members); ms.counts == sent {
			return nil
		}
		return ms.sendRoomUpdate()
	})
}

// listedRoom describes a room that the Host has looked up, for RoomService.
func listedRoom(r bridge.Info) *livekit.Room {
	room := api.RoomInfo(r)
	room.NumParticipants = uint32(r.Members - r.Census.Dependents + r.Census.Hidden)
	room.NumPublishers = uint32(r.Census.Publishers)
	return room
}
