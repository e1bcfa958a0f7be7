package nkmedia

import (
	"context"
	"slices"
	"strings"

	"dragoman/bridge"
	"dragoman/dialects"
)

// memberLocation is a member with its room and its participant.
type memberLocation struct {
	room bridge.RoomID
	member
	owner bridge.ParticipantID
	has   dialects.Kinds // the published tracks
}

// maxCached bounds each of a connection's caches about members and rooms.
const maxCached = 4096

// cacheRoom caches the room of a member that the client knows.
func (h *connHandler) cacheRoom(id string, room bridge.RoomID) {
	if h.memberRooms == nil || h.memberRooms.Len() >= maxCached {
		h.memberRooms = bridge.NewRoster[string](h.mailbox, bridge.EqualValues[bridge.RoomID])
	}
	h.memberRooms.Put(id, room)
}

// knowsMember reports whether a member is one of the client's sessions, is cached, or is in a watched room.
func (h *connHandler) knowsMember(id string) bool {
	if h.media[id] != nil || h.memberRooms.Value(id) != "" {
		return true
	}
	for room, w := range h.watches {
		if _, ok := findMember(w.roster.people.Values(), room, id); ok {
			return true
		}
	}
	return false
}

// errNoMember reports that a member does not exist or is not visible to this client.
func errNoMember() error { return bridge.Errorf(bridge.NotFound, "there is no such member") }

// locate finds a member. It tries the watched rooms, the member's last known room, hint, and the client's own
// rooms. For an ID that may belong to another dialect, it finally searches all listed rooms.
func (h *connHandler) locate(ctx context.Context, id string, hint bridge.RoomID) (memberLocation, error) {
	for room, w := range h.watches {
		if p, ok := findMember(w.roster.people.Values(), room, id); ok {
			return p, nil
		}
	}
	var rooms []bridge.RoomID
	if m := h.media[id]; m != nil && m.membership != nil {
		rooms = append(rooms, m.membership.room)
	}
	if room := h.memberRooms.Value(id); room != "" {
		rooms = append(rooms, room)
	}
	if hint != "" {
		rooms = append(rooms, hint)
	}
	for _, ms := range h.memberships {
		if !slices.Contains(rooms, ms.room) {
			rooms = append(rooms, ms.room)
		}
	}
	p, err := h.searchIn(ctx, rooms, id)
	if bridge.CodeOf(err) != bridge.NotFound || !isMemberID(id) {
		return p, err
	}
	return h.searchAllRooms(ctx, id)
}

// isMemberID reports whether id has the form of the IDs that the server generates.
func isMemberID(id string) bool {
	var uuid bridge.PublicationID
	text, ok := strings.CutPrefix(id, "session-")
	return ok && uuid.UnmarshalText([]byte(text)) == nil
}

// requestedMember finds the member that a request names.
func (h *connHandler) requestedMember(ctx context.Context, q *request) (memberLocation, error) {
	p, err := h.locate(ctx, q.values.text("session_id"), "")
	return p, remapError(err, map[bridge.Code]int{bridge.NotFound: sessionNotFound})
}

// searchAllRooms searches all listed rooms that are not empty. Its cost grows with their number, so it is
// rate-limited.
func (h *connHandler) searchAllRooms(ctx context.Context, id string) (memberLocation, error) {
	if most := h.server.cfg.Limits.Searches; !h.allowPerMinute(&h.searches, most) {
		return memberLocation{}, h.limitExceeded("searches", most)
	}
	infos, err := h.server.rooms.List(ctx)
	if err != nil {
		return memberLocation{}, err
	}
	var rooms []bridge.RoomID
	for _, i := range infos {
		if i.Members > 0 {
			rooms = append(rooms, i.ID)
		}
	}
	return h.searchIn(ctx, rooms, id)
}

// searchIn finds a member in the given rooms, skipping rooms that the client may not join. Without a match it
// returns Unavailable if a room could not be reached, and otherwise NotFound.
func (h *connHandler) searchIn(ctx context.Context, rooms []bridge.RoomID, id string) (memberLocation, error) {
	failure := errNoMember()
	for _, room := range rooms {
		var found memberLocation
		var ok bool
		err := h.withHiddenJoin(ctx, room, func(x *bridge.Session) error {
			found, ok = findMember(listEntries(x.At), room, id)
			return nil
		})
		if ok {
			h.cacheRoom(id, room)
			return found, nil
		}
		if bridge.CodeOf(err) == bridge.Unavailable {
			failure = err
		}
	}
	return memberLocation{}, failure
}

// findMember returns the location of a member among a room's participants.
func findMember(people []*rosterEntry, room bridge.RoomID, id string) (memberLocation, bool) {
	for _, e := range people {
		for _, m := range e.members() {
			if m.id == id {
				return memberLocation{room, m, e.id, e.tracksOf(m.pub)}, true
			}
		}
	}
	return memberLocation{}, false
}
