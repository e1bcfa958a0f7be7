package livekit

import (
	"context"
	"slices"

	"dragoman/bridge"
)

// For RoomService, a participant in a breakout room is still in the main room. That room holds its role and its
// attributes, but its tracks and its messages are in the group's room.

// occupiedGroups returns the rooms of the breakout groups in which a snapshot has participants.
func occupiedGroups(at bridge.Snapshot) (rooms []bridge.RoomID) {
	for i := range at.Elsewhere {
		if g, open := at.Room.Breakouts.Find(at.Elsewhere[i].In); open && !slices.Contains(rooms, g.Room) {
			rooms = append(rooms, g.Room)
		}
	}
	return rooms
}

// inEachGroup calls f with a hidden moderator session in each occupied breakout room of a room.
func (srv *server) inEachGroup(ctx context.Context, at bridge.Snapshot, f func(*bridge.Session) error) error {
	for _, room := range occupiedGroups(at) {
		if err := srv.rooms.AsModerator(ctx, room, f); err != nil && bridge.CodeOf(err) != bridge.NotFound { // NotFound: its room has just ended
			return err
		}
	}
	return nil
}

// addGroups adds the participants and streams of the breakout rooms to those of the main room.
func (srv *server) addGroups(ctx context.Context, at *bridge.Snapshot, only *bridge.Selection) error {
	at.Participants = append(slices.Clip(at.Participants), at.Elsewhere...)
	at.Publications = slices.Clip(at.Publications)
	for _, room := range occupiedGroups(*at) {
		group, err := srv.rooms.ReadMembers(ctx, room, only)
		if err != nil && bridge.CodeOf(err) != bridge.NotFound { // NotFound: its room has just ended
			return err
		}
		at.Publications = append(at.Publications, group.Publications...)
	}
	return nil
}

// readMeeting returns the selected participants of a room and its breakout rooms, with their streams.
func (srv *server) readMeeting(ctx context.Context, room bridge.RoomID, only *bridge.Selection) (bridge.Snapshot, error) {
	at, err := srv.rooms.ReadMembers(ctx, room, only)
	if err == nil {
		err = srv.addGroups(ctx, &at, only)
	}
	return at, err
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
