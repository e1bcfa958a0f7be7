package livekit

import (
	"encoding/json"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"dragoman/bridge"
)

// docKey is the key of the room document that stores the admin API's peerings.
const docKey = "livekit/peerings"

// Agreed is the attribute in which a persistent room stores the admin API's peerings. The room document overrides
// it.
const Agreed = docKey

// maxPeerings limits the peerings of a room.
const maxPeerings = 16

// overrides are the peerings that the admin API has added or ended.
type agreed struct {
	Peers []peerWith `json:"peers,omitempty"`
	Not   []string   `json:"not,omitempty"` // servers with which the room is not peered, regardless of the settings
}

// peerWith is a peering added by the admin API.
type peerWith struct {
	Server string `json:"server"`
	Room   string `json:"room,omitempty"` // empty: use the server's room template
}

// decodeOverrides decodes the room document. For an invalid document it returns no overrides and false.
func decodeAgreed(b []byte) (a agreed, ok bool) {
	if len(b) > bridge.MaxText || json.Unmarshal(b, &a) != nil || len(a.Peers) > maxPeerings || len(a.Not) > maxPeerings {
		return agreed{}, false
	}
	for _, p := range a.Peers {
		if !validName(p.Server) || p.Room != "" && !validTheirs(p.Room) {
			return agreed{}, false
		}
	}
	if slices.ContainsFunc(a.Not, func(s string) bool { return !validName(s) }) {
		return agreed{}, false
	}
	return a, true
}

// encode returns the document, or nil if there are no overrides.
func (a agreed) encode() []byte {
	if len(a.Peers) == 0 && len(a.Not) == 0 {
		return nil
	}
	b, err := json.Marshal(a)
	if err != nil {
		return nil // unreachable: all fields can be encoded
	}
	return b
}

// with adds a peering.
func (a agreed) with(server, theirs string) agreed {
	a = a.forget(server)
	a.Peers = append(a.Peers, peerWith{Server: server, Room: theirs})
	return a
}

// without removes a peering. again means that the settings or the room's spec would recreate it, so it must be
// blocked.
func (a agreed) without(server string, again bool) agreed {
	a = a.forget(server)
	if again {
		a.Not = append(a.Not, server)
	}
	return a
}

func (a agreed) forget(server string) agreed {
	return agreed{
		Peers: slices.DeleteFunc(slices.Clone(a.Peers), func(p peerWith) bool { return p.Server == server }),
		Not:   slices.DeleteFunc(slices.Clone(a.Not), func(s string) bool { return s == server }),
	}
}

// validRemoteRoom reports whether s is a valid LiveKit room name.
func validTheirs(s string) bool {
	return s != "" && len(s) <= maxTheirs && utf8.ValidString(s) && !strings.ContainsFunc(s, unicode.IsControl)
}

// desiredPeering is a peering that a room should have.
type wanted struct {
	server *server
	theirs string
	origin Origin
}

// peersOf returns the peerings that a room should have, by server. The admin API overrides the room's spec, which
// overrides the settings.
func peersOf(servers []*server, room bridge.RoomID, home string, a agreed) map[string]wanted {
	all := map[string]wanted{}
	with, their, _ := strings.Cut(home, "/")
	for _, s := range servers {
		theirs, origin := s.theirs(room), Origin("")
		if s.peers(room) {
			origin = ByRule
		}
		if home != "" && with == s.Name {
			origin = ByHome
			if their != "" {
				theirs = their
			}
		}
		if slices.Contains(a.Not, s.Name) {
			origin = ""
		}
		for _, p := range a.Peers {
			if p.Server == s.Name {
				origin = ByAdmin
				if p.Room != "" {
					theirs = p.Room
				}
			}
		}
		if origin != "" && validTheirs(theirs) {
			all[s.Name] = wanted{server: s, theirs: theirs, origin: origin}
		}
	}
	return all
}
