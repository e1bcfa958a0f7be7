package admin

import (
	"cmp"
	"context"
	"reflect"
	"slices"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/roomlist"
)

// This file applies the changes of the shared room list to an event stream. No step visits the rooms that have not changed.

type roomSet = map[bridge.RoomID]struct{}

// listState is a stream's copy of the room list.
type listState struct {
	listed map[bridge.RoomID]*roomlist.Room
	shown  map[bridge.RoomID]*roomlist.Room // the rooms that are not watched, as last reported
	absent []roomlist.Absent

	// lost has the time at which a room's session has ended. A list from before then may still have the room.
	lost map[bridge.RoomID]time.Time

	wanted roomSet // occupied, and not watched
	spare  roomSet // empty, and not watched; an overview has none
	idle   roomSet // empty, and watched
}

func newListState() listState {
	return listState{
		listed: map[bridge.RoomID]*roomlist.Room{}, shown: map[bridge.RoomID]*roomlist.Room{}, lost: map[bridge.RoomID]time.Time{},
		wanted: roomSet{}, spare: roomSet{}, idle: roomSet{},
	}
}

func isOccupied(room *bridge.Info) bool { return room.Members+room.Waiting+room.Census.Hidden > 0 }

// applyUpdate reports the rooms that have appeared, and the changes of those that the stream does not watch.
func (s *stream) applyUpdate(ctx context.Context, u roomlist.Update) error {
	s.absent = u.Absent
	changed := s.storeUpdate(u)
	if s.overview { // an overview does not wait for joins
		if err := cmp.Or(s.reportListed(changed), s.sendReady()); err != nil {
			return err
		}
		changed = nil
	}
	replaced, err := s.leaveIdleRooms(ctx)
	if err == nil {
		err = s.watchRooms(ctx, s.chooseRooms())
	}
	if err != nil {
		return err
	}
	return s.reportListed(append(changed, replaced...))
}

// storeUpdate returns the rooms to report, sorted by ID.
func (s *stream) storeUpdate(u roomlist.Update) (changed []bridge.RoomID) {
	for id, room := range u.Rooms {
		if room == nil || room.Unlisted && !s.unlisted {
			delete(s.listed, id)
		} else {
			s.listed[id] = room
		}
		changed = append(changed, id)
	}
	for id, at := range s.lost {
		if room := s.listed[id]; room == nil || room.Stopped || u.Started.After(at) {
			delete(s.lost, id)
			changed = append(changed, id)
		}
	}
	slices.Sort(changed)
	for _, id := range changed {
		s.classifyRoom(id)
	}
	return changed
}

// classifyRoom puts a room into wanted, spare or idle, or into none of them.
func (s *stream) classifyRoom(id bridge.RoomID) {
	delete(s.wanted, id)
	delete(s.spare, id)
	delete(s.idle, id)
	_, joining := s.joining[id]
	_, lost := s.lost[id]
	switch room := s.listed[id]; {
	case room == nil || room.Stopped || joining || lost:
	case s.watched[id] != nil:
		if !isOccupied(room.Info) {
			s.idle[id] = struct{}{}
		}
	case isOccupied(room.Info):
		s.wanted[id] = struct{}{}
	case !s.overview:
		s.spare[id] = struct{}{}
	}
}

func (s *stream) countFreePlaces() int { return MaxWatched - len(s.watched) - len(s.joining) }

// leaveIdleRooms leaves empty rooms, if the stream cannot watch the occupied ones otherwise. It returns those rooms.
func (s *stream) leaveIdleRooms(ctx context.Context) ([]bridge.RoomID, error) {
	if len(s.idle) == 0 {
		return nil, nil
	}
	excess := len(s.pickRooms(s.wanted, MaxWatched)) - s.countFreePlaces()
	if excess <= 0 {
		return nil, nil
	}
	if err := s.drain(ctx); err != nil { // the last departures from those rooms
		return nil, err
	}
	replaced := s.pickRooms(s.idle, excess)
	for _, id := range replaced {
		s.forceReport(id)
		s.leaveRoom(ctx, id)
		s.classifyRoom(id)
	}
	return replaced, nil
}

// chooseRooms returns the rooms to join, occupied ones first.
func (s *stream) chooseRooms() []bridge.RoomID {
	free := s.countFreePlaces()
	occupied := s.pickRooms(s.wanted, free)
	return append(occupied, s.pickRooms(s.spare, free-len(occupied))...)
}

// pickRooms returns the first rooms by ID, so that all streams choose the same ones and share their links to other nodes.
// It skips the rooms of a node that does not respond.
func (s *stream) pickRooms(from roomSet, limit int) (ids []bridge.RoomID) {
	if len(from) == 0 || limit <= 0 {
		return nil
	}
	for id := range from {
		if len(ids) == limit && id > ids[limit-1] || s.isSilent(s.listed[id].Node) {
			continue
		}
		i, _ := slices.BinarySearch(ids, id)
		ids = slices.Insert(ids, i, id)
		ids = ids[:min(len(ids), limit)]
	}
	return ids
}

func (s *stream) isSilent(node string) bool {
	return slices.ContainsFunc(s.absent, func(a roomlist.Absent) bool { return a.Node == node && a.Reason == NodeNotResponding })
}

// forceReport makes reportUnwatched send an event for a room that the stream has watched.
func (s *stream) forceReport(id bridge.RoomID) { s.shown[id] = &roomlist.Room{Info: &bridge.Info{}} }

func (s *stream) reportListed(ids []bridge.RoomID) error {
	for _, id := range ids {
		var err error
		if w := s.watched[id]; w != nil {
			err = s.reportDetails(id, w)
		} else if _, lost := s.lost[id]; !lost {
			err = s.reportUnwatched(id)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// reportUnwatched sends "room" for a new or changed room, and "closed" when it no longer exists.
func (s *stream) reportUnwatched(id bridge.RoomID) error {
	room, was := s.listed[id], s.shown[id]
	switch room {
	case was:
		return nil
	case nil:
		return s.sendClosed(id, "the room no longer exists")
	}
	s.shown[id] = room
	is := s.renderListed(room)
	if was != nil && reflect.DeepEqual(is, s.renderListed(was)) {
		return nil
	}
	s.mask.learn(*room.Info)
	return s.send(streamEvent{Kind: "room", Room: string(id), Is: &is})
}

func (s *stream) sendClosed(id bridge.RoomID, reason string) error {
	delete(s.shown, id)
	defer s.mask.forget(id)
	return s.send(streamEvent{Kind: "closed", Room: string(id), Reason: reason})
}

func (s *stream) renderListed(room *roomlist.Room) Room {
	is := listedRoomOf(room)
	is.Unwatched = s.overview || !room.Stopped
	s.addDetails(&is, room)
	return is
}

// addDetails adds what only an overview has. room may be nil.
func (s *stream) addDetails(is *Room, room *roomlist.Room) {
	if !s.overview || room == nil {
		return
	}
	is.addDetails(room)
	is.setConfigured(room.Configured)
	if !room.Stopped {
		is.Node = cmp.Or(is.Node, s.dialect.cfg.NodeName)
	}
}

// reportDetails sends "changed" for the changes of a watched room that its session does not report.
func (s *stream) reportDetails(id bridge.RoomID, w *watch) error {
	room, was := s.listed[id], w.listed
	if !s.overview || room == nil || room.Stopped {
		return nil
	}
	w.listed = room
	if was != nil && room.Node == was.Node && room.Owner == was.Owner && room.Configured == was.Configured {
		return nil
	}
	info := w.session.At.Room
	info.Members, info.Ends = room.Members, room.Ends
	is := roomOf(info)
	s.addDetails(&is, room)
	return s.send(streamEvent{Kind: "changed", Room: string(id), Is: &is})
}
