package spreed

import (
	"context"
	"fmt"
	"regexp"
	"strings"

	"dragoman/bridge"
)

// roomKey identifies a room as clients do: the same name with another type is a different room (PROTOCOL.md 7).
type roomKey struct{ Kind, Name string }

// String returns the id of the room's conference, as clients write it.
func (k roomKey) String() string { return k.Kind + ":" + k.Name }

// automatic reports whether all participants of the room are connected automatically.
func (k roomKey) automatic() bool { return k.Kind == typeConference }

// randomName matches the names that api/v1/rooms generates, here and on the original server. It also matches words of
// that length, because a generated name may have only small letters.
var randomName = regexp.MustCompile(`^[a-zA-Z0-9]{11}$`)

// Nearly all generated names, and few chosen ones, match both of these.
var (
	innerCapital = regexp.MustCompile(`.[A-Z]`)
	notWord      = regexp.MustCompile(`[0-9][a-zA-Z]|[a-z][A-Z].*[a-z][A-Z]|[a-z][A-Z]{2}`)
)

// looksGenerated reports whether a name that another dialect's client opens is one of randomName. It spares chosen names.
func looksGenerated(id bridge.RoomID) bool {
	name := string(id)
	return randomName.MatchString(name) && innerCapital.MatchString(name) && notWord.MatchString(name)
}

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
	if public := c.Users.PublicRooms; public != "" {
		if n.ignoreCase {
			public = "(?i)" + public
		}
		var err error
		if n.public, err = regexp.Compile(public); err != nil {
			return n, fmt.Errorf("users.public_rooms: %w", err)
		}
	}
	for i, t := range c.Types {
		match, err := regexp.Compile(t.Match)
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
	return n.kind
}

// key returns the roomKey for a name and a type. An empty type selects the default type.
func (n roomNamer) key(name, kind string) roomKey {
	if kind == "" {
		kind = n.defaultType(name)
	}
	return roomKey{Kind: kind, Name: name}
}

// foldCase applies Config.IgnoreRoomCase. A room that the operator or another dialect has named with capitals stays
// reachable by that spelling. If its lookup fails, no second room is created in lower case.
func (n roomNamer) foldCase(ctx context.Context, host bridge.Host, k roomKey) (roomKey, error) {
	lookUp := func(k roomKey) error {
		id, err := n.roomID(k)
		if err == nil {
			_, err = host.Lookup(ctx, id)
		}
		return err
	}
	lower := roomKey{k.Kind, strings.ToLower(k.Name)}
	if !n.ignoreCase || lower == k {
		return k, nil
	}
	err := lookUp(k)
	if bridge.CodeOf(err) == bridge.NotFound || err != nil && lookUp(lower) == nil {
		return lower, nil
	}
	return k, bridge.IgnoreCode(err, bridge.BadRequest) // the join reports an invalid name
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
