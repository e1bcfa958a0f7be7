package spreed

import (
	"context"
	"fmt"
	"regexp"
	"strings"

	"dragoman/bridge"
	"dragoman/dialects/spreed/wire"
)

// roomKey identifies a room as clients do: the same name with another type is a different room (PROTOCOL.md 7).
type roomKey struct{ Kind, Name string }

// String returns the id of the room's conference, as clients write it.
func (k roomKey) String() string { return k.Kind + ":" + k.Name }

// automatic reports whether all participants of the room are connected automatically.
func (k roomKey) automatic() bool { return k.Kind == typeConference }

// FrontPageRoom is the default of Config.DefaultRoom. No name of a Spreed client leads to this room, and its default type
// is Room, so that visitors of the front page are not connected automatically.
const FrontPageRoom = "spreed-front-page"

// lobbyRoom replaces FrontPageRoom if the operator has defined it.
const lobbyRoom = "lobby"

// roomNamer maps the room names and types of clients to room ids.
type roomNamer struct {
	patterns    []pattern
	kind        string // type of rooms that match no pattern
	defaultRoom string // name of the default room
	ignoreCase  bool
	public      *regexp.Regexp // may be nil
}

type pattern struct {
	match *regexp.Regexp
	kind  string
}

func newRoomNamer(c Config) (roomNamer, error) {
	n := roomNamer{kind: c.Type, defaultRoom: c.DefaultRoom, ignoreCase: c.IgnoreRoomCase}
	flags := ""
	if n.ignoreCase {
		flags = "(?i)"
	}
	if public := c.Users.PublicRooms; public != "" {
		var err error
		if n.public, err = regexp.Compile(flags + public); err != nil {
			return n, fmt.Errorf("users.public_rooms: %w", err)
		}
	}
	for i, t := range c.Types {
		match, err := regexp.Compile(flags + t.Match)
		if err != nil {
			return n, fmt.Errorf("types[%d].match: %w", i, err)
		}
		if t.Type == "" {
			return n, fmt.Errorf("types[%d].type: must not be empty; use Conference or Room", i)
		}
		n.patterns = append(n.patterns, pattern{match, t.Type})
	}
	return n, nil
}

// defaultType returns the configured type for a room name.
func (n roomNamer) defaultType(name string) string {
	for _, p := range n.patterns {
		if p.match.MatchString(name) {
			return p.kind
		}
	}
	if name == "" && n.defaultRoom == FrontPageRoom {
		return typeRoom
	}
	return n.kind
}

// key returns the roomKey for a name and a type. An empty type selects the default type.
func (n roomNamer) key(name, kind string) roomKey {
	if kind == "" {
		kind = n.defaultType(name)
	}
	return roomKey{Kind: kind, Name: name}
}

// findRoom returns the key and the room for the name and the type in a Hello. All spellings of a room have one key. The
// room is empty if the name is invalid or the default room is disabled.
func (s *server) findRoom(ctx context.Context, name, kind string) (k roomKey, id bridge.RoomID, err error) {
	n := s.names
	if name == "" && n.defaultRoom == FrontPageRoom {
		if n.defaultRoom, err = s.findFrontPageRoom(ctx); err != nil {
			return n.key(name, kind), "", err
		}
	}
	k = n.key(name, kind)
	id, _ = n.roomID(k)
	if id != "" && n.ignoreCase {
		if id, err = s.env.ChooseSpelling(ctx, id, foldName(id)); name != "" {
			k.Name = n.nameOf(k, id)
		}
	}
	return k, id, err
}

// foldName is the dialects.Policy.FoldName. A type that roomID has added keeps its capital.
func foldName(id bridge.RoomID) bridge.RoomID {
	name := strings.ToLower(string(id))
	for _, kind := range []string{typeConference, typeRoom} {
		if rest, ok := strings.CutPrefix(name, strings.ToLower(kind)+":"); ok {
			return bridge.RoomID(kind + ":" + rest)
		}
	}
	return bridge.RoomID(name)
}

// findFrontPageRoom returns lobbyRoom if the operator has defined it, and otherwise FrontPageRoom.
func (s *server) findFrontPageRoom(ctx context.Context) (string, error) {
	room, err := s.env.Host.Lookup(ctx, lobbyRoom)
	if err == nil && room.Realm == bridge.OperatorRealm {
		return lobbyRoom, nil
	}
	if err = bridge.IgnoreCode(err, bridge.NotFound); err != nil {
		_, missing := s.env.Host.Lookup(ctx, FrontPageRoom)
		if missing == nil { // a running room stays reachable during an outage
			err = nil
		}
	}
	return FrontPageRoom, err
}

// nameOf returns a room's id without the type that roomID adds for the key.
func (n roomNamer) nameOf(k roomKey, id bridge.RoomID) string {
	if _, name, ok := strings.Cut(string(id), ":"); ok && k.Kind != n.defaultType(k.Name) {
		return name
	}
	return string(id)
}

// checkRoom returns an error unless a client may use the room that findRoom has returned for a key.
func (n roomNamer) checkRoom(k roomKey, id bridge.RoomID) error {
	if id == FrontPageRoom && k.Name != "" {
		return bridge.Errorf(bridge.BadRequest, "the room name is reserved for the front page")
	}
	_, err := n.roomID(k)
	return err
}

// isNamedBy reports whether a Room document names the meeting's room, in the spelling of the client's Hello.
func (m *meeting) isNamedBy(r *wire.Room) bool {
	if r.Name == "" && r.Type == "" { // the default type depends on findFrontPageRoom
		return m.name == ""
	}
	return m.handler.names.key(r.Name, r.Type) == roomKey{m.key.Kind, m.name}
}

// isNamed reports whether a room has a configured name, in any spelling that Config.IgnoreRoomCase accepts for it.
func (n roomNamer) isNamed(room bridge.RoomID, name string) bool {
	id, name := string(room), strings.TrimSpace(name)
	if n.ignoreCase {
		id, name = strings.ToLower(id), strings.ToLower(name)
	}
	return id == name
}

// isPublic reports whether a room matches Users.PublicRooms.
func (n roomNamer) isPublic(k roomKey) bool { return n.public != nil && n.public.MatchString(k.Name) }

// roomID returns the bridge's room id for a key. A type other than the name's default type becomes part of the id.
func (n roomNamer) roomID(k roomKey) (bridge.RoomID, error) {
	name := k.Name
	if name == "" {
		name = n.defaultRoom
	}
	if k.Kind != n.defaultType(k.Name) {
		name = k.Kind + ":" + name
	}
	return bridge.Normalize(name)
}

// disabled reports whether a key names the default room although none is configured.
func (n roomNamer) disabled(k roomKey) bool {
	return n.defaultRoom == "" && k.Name == "" && k.Kind == n.defaultType("")
}
