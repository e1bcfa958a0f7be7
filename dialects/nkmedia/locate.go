package nkmedia

import (
	"context"
	"slices"
	"strings"

	"dragoman/bridge"
)

// place is where a member is.
type place struct {
	room bridge.RoomID
	member
	owner bridge.ParticipantID
	has   kinds // what is published
}

// maxCached bounds each of a connection's caches about members and rooms.
const maxCached = 4096

// remember caches the room of a member that the client has heard of.
func (s *speaker) remember(id string, room bridge.RoomID) {
	if len(s.heard) >= maxCached {
		clear(s.heard)
	}
	s.heard[id] = room
}

// knows reports whether the client was told of a member, or has it itself.
func (s *speaker) knows(id string) bool {
	if s.media[id] != nil || s.heard[id] != "" {
		return true
	}
	for room, w := range s.watches {
		if _, ok := placeIn(w.roster, room, id); ok {
			return true
		}
	}
	return false
}

// errNowhere says that there is no such member, or none that this client can see.
func errNowhere() error { return bridge.Errorf(bridge.NotFound, "there is no such member") }

// locate finds a member. It tries the watched rooms, the member's last known room, hint, and the
// client's own rooms. For an id that may be of another dialect it finally searches all listed
// rooms.
func (s *speaker) locate(ctx context.Context, id string, hint bridge.RoomID) (place, error) {
	for room, w := range s.watches {
		if p, ok := placeIn(w.roster, room, id); ok {
			return p, nil
		}
	}
	var rooms []bridge.RoomID
	if m := s.media[id]; m != nil && m.seat != nil {
		rooms = append(rooms, m.seat.room)
	}
	if room, ok := s.heard[id]; ok {
		rooms = append(rooms, room)
	}
	if hint != "" {
		rooms = append(rooms, hint)
	}
	for _, t := range s.seats {
		if !slices.Contains(rooms, t.room) {
			rooms = append(rooms, t.room)
		}
	}
	p, err := s.searchIn(ctx, rooms, id)
	if bridge.CodeOf(err) != bridge.NotFound || !isMemberID(id) {
		return p, err
	}
	return s.search(ctx, id)
}

// isMemberID reports whether an id has the form of those that the server makes.
func isMemberID(id string) bool {
	var uuid bridge.PublicationID
	text, ok := strings.CutPrefix(id, "session-")
	return ok && uuid.UnmarshalText([]byte(text)) == nil
}

// member finds the member that a request names.
func (s *speaker) member(ctx context.Context, q *request) (place, error) {
	p, err := s.locate(ctx, q.v.text("session_id"), "")
	return p, translated(err, map[bridge.Code]int{bridge.NotFound: sessionNotFound})
}

// search looks through all listed rooms that are not empty. Its cost grows with their number, so
// it is rate-limited.
func (s *speaker) search(ctx context.Context, id string) (place, error) {
	if most := s.d.cfg.Limits.Searches; !s.allowPerMinute(&s.searches, most) {
		return place{}, s.exceeded("searches", most)
	}
	infos, err := s.d.rooms.List(ctx)
	if err != nil {
		return place{}, err
	}
	var rooms []bridge.RoomID
	for _, i := range infos {
		if i.Members > 0 {
			rooms = append(rooms, i.ID)
		}
	}
	return s.searchIn(ctx, rooms, id)
}

// searchIn finds a member in those of the rooms that the client may enter. Without a match it
// returns Unavailable if a room could not be reached, and otherwise NotFound.
func (s *speaker) searchIn(ctx context.Context, rooms []bridge.RoomID, id string) (place, error) {
	failure := errNowhere()
	for _, room := range rooms {
		var found place
		var ok bool
		err := s.visiting(ctx, room, func(x *bridge.Session) error {
			found, ok = placeIn(newRoster(x.At), room, id)
			return nil
		})
		if ok {
			s.remember(id, room)
			return found, nil
		}
		if bridge.CodeOf(err) == bridge.Unavailable {
			failure = err
		}
	}
	return place{}, failure
}

func placeIn(r *roster, room bridge.RoomID, id string) (place, bool) {
	m, p := r.member(id)
	if p == nil {
		return place{}, false
	}
	return place{room, m, p.id, p.publishes(m.pub)}, true
}
