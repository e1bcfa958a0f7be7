package admin

import (
	"context"
	"reflect"
	"slices"

	"dragoman/bridge"
)

// This file chooses the rooms that an event stream watches. The stream reports all others from the room list.

func isOccupied(room bridge.Info) bool { return room.Members+room.Waiting+room.Census.Hidden > 0 }

// pollRooms reports the rooms that have appeared, and the changes of those that the stream does not watch.
func (s *stream) pollRooms(ctx context.Context) error {
	if s.only != "" {
		return s.watchRoom(ctx, s.only)
	}
	running, _, err := s.dialect.listRunning(ctx, s.unlisted)
	if err != nil {
		return err
	}
	s.mask.retain(func(name string) bool { return s.rooms[bridge.RoomID(name)] != nil || s.polled[name].Unwatched })
	s.mask.learn(running...)
	if err := s.watchOccupiedFirst(ctx, running); err != nil {
		return err
	}
	return s.reportPolled(ctx, running)
}

// watchOccupiedFirst joins rooms up to MaxWatched. At that limit, an occupied room replaces an empty one.
func (s *stream) watchOccupiedFirst(ctx context.Context, running []bridge.Info) error {
	var occupied, empty, replaceable []bridge.RoomID
	for _, room := range running {
		switch watched := s.rooms[room.ID] != nil; {
		case !watched && isOccupied(room):
			occupied = append(occupied, room.ID)
		case !watched:
			empty = append(empty, room.ID)
		case !isOccupied(room):
			replaceable = append(replaceable, room.ID)
		}
	}
	if excess := min(len(s.rooms)+len(occupied)-MaxWatched, len(replaceable)); excess > 0 {
		if err := s.drain(ctx); err != nil { // the last departures from those rooms
			return err
		}
		s.leaveRooms(ctx, replaceable[:excess])
	}
	for _, id := range slices.Concat(occupied, empty) {
		if err := s.watchRoom(ctx, id); err != nil {
			return err
		}
	}
	return nil
}

// watchRoom joins a room if it can, and then sends "room". It fails only if the stream does.
func (s *stream) watchRoom(ctx context.Context, id bridge.RoomID) error {
	if s.rooms[id] != nil || len(s.rooms) >= MaxWatched {
		return nil
	}
	req := bridge.ServiceRequest(id, "admin")
	req.Wake = s.wake
	x, err := s.dialect.host.Join(ctx, req)
	if err != nil {
		return nil //nolint:nilerr // the room has just ended, or does not exist yet; the next poll tries again
	}
	s.rooms[id] = x
	delete(s.polled, string(id))
	is := viewOf(x.At)
	s.dialect.markDeletable(&is)
	// Release the snapshot, which holds the chat and documents, except the fields of renderInRoom.
	x.At = bridge.Snapshot{Room: bridge.Info{Recording: x.At.Room.Recording, Stream: x.At.Room.Stream}}
	return s.send(streamEvent{Kind: "room", Room: string(id), Is: &is})
}

func (s *stream) leaveRooms(ctx context.Context, ids []bridge.RoomID) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), writeTimeout)
	defer cancel()
	for _, id := range ids {
		x := s.rooms[id]
		if x == nil {
			continue
		}
		delete(s.rooms, id)
		if err := x.Leave(ctx, bridge.ByWish); err != nil {
			s.dialect.log.Warn("admin event stream could not leave a room", "room", string(id), "err", err)
		}
	}
}

// listPolled returns the rooms that the stream does not watch, including the configured and kept ones that do not run.
func (s *stream) listPolled(ctx context.Context, running []bridge.Info) (rooms []Room, complete bool) {
	rooms, complete = s.dialect.listStopped(ctx, running)
	for _, info := range running {
		room := roomOf(info)
		room.Unwatched, room.Waiting = true, info.Waiting
		rooms = append(rooms, room)
	}
	return slices.DeleteFunc(rooms, func(r Room) bool { return s.rooms[bridge.RoomID(r.ID)] != nil }), complete
}

// reportPolled sends "room" for each new or changed room of listPolled, and "closed" when it no longer exists.
func (s *stream) reportPolled(ctx context.Context, running []bridge.Info) error {
	was := s.polled
	s.polled = map[string]Room{}
	rooms, complete := s.listPolled(ctx, running)
	for _, room := range rooms {
		s.dialect.markDeletable(&room)
		s.polled[room.ID] = room
		if !reflect.DeepEqual(was[room.ID], room) {
			if err := s.send(streamEvent{Kind: "room", Room: room.ID, Is: &room}); err != nil {
				return err
			}
		}
	}
	for id, room := range was {
		switch {
		case s.polled[id].ID != "":
		case room.Stopped && !complete:
			s.polled[id] = room
		default:
			if err := s.send(streamEvent{Kind: "closed", Room: id, Reason: "the room no longer exists"}); err != nil {
				return err
			}
		}
	}
	return nil
}
