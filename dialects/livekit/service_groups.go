package livekit

import (
	"context"
	"slices"

	"dragoman/bridge"
)

// For RoomService, a participant in a breakout room is still in the main room. That room holds its role and its
// attributes, but its tracks and its messages are in the group's room.

// inEachGroup calls f with a hidden moderator session in each occupied breakout room of a room.
func (srv *server) inEachGroup(ctx context.Context, at bridge.Snapshot, f func(*bridge.Session) error) error {
	visited := map[bridge.GroupID]bool{}
	for _, p := range at.Elsewhere {
		g, open := at.Room.Breakouts.Find(p.In)
		if !open || visited[g.ID] {
			continue
		}
		visited[g.ID] = true
		if err := srv.rooms.AsModerator(ctx, g.Room, f); err != nil && bridge.CodeOf(err) != bridge.NotFound { // NotFound: its room has just ended
			return err
		}
	}
	return nil
}

// withMeeting is AsModerator with a snapshot that includes the participants and streams of the breakout rooms.
func (srv *server) withMeeting(ctx context.Context, room bridge.RoomID, f func(*bridge.Session) error) error {
	return srv.rooms.AsModerator(ctx, room, func(x *bridge.Session) error {
		x.At.Participants = slices.Concat(x.At.Participants, x.At.Elsewhere)
		err := srv.inEachGroup(ctx, x.At, func(group *bridge.Session) error {
			x.At.Publications = slices.Concat(x.At.Publications, group.At.Publications)
			return nil
		})
		if err != nil {
			return err
		}
		return f(x)
	})
}

// inRoomOf calls f with a session whose messages reach a participant: x, or one in the participant's breakout room.
func (srv *server) inRoomOf(ctx context.Context, x *bridge.Session, id bridge.ParticipantID, f func(*bridge.Session) error) error {
	i := slices.IndexFunc(x.At.Elsewhere, func(p bridge.Participant) bool { return p.ID == id })
	if i < 0 {
		return f(x)
	}
	g, open := x.At.Room.Breakouts.Find(x.At.Elsewhere[i].In)
	if !open {
		return bridge.Errorf(bridge.Unavailable, "the participant is returning from a breakout room; try again")
	}
	return bridge.AsService(ctx, srv.env.Host, g.Room, Name, f)
}

// requestYield asks a participant's session to close its connection.
func (srv *server) requestYield(ctx context.Context, p connectParams) error {
	if p.ticket != nil {
		if err := bridge.ProbeJoin(ctx, srv.env.Host, p.ticket.Request(Name)); bridge.CodeOf(err) == bridge.Forbidden {
			return err
		}
	}
	id := p.memberID(p.room)
	return bridge.AsService(ctx, srv.env.Host, p.room, Name, func(x *bridge.Session) error {
		return srv.inRoomOf(ctx, x, id, func(x *bridge.Session) error { return x.Do(ctx, bridge.Send{To: id, Topic: topicYield}) })
	})
}
