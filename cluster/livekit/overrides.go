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
type overrides struct {
	Peers []peerWith `json:"peers,omitempty"`
	Not   []string   `json:"not,omitempty"` // servers with which the room is not peered, regardless of the settings
}

// peerWith is a peering added by the admin API.
type peerWith struct {
	Server string `json:"server"`
	Room   string `json:"room,omitempty"` // empty: use the server's room template
}

// decodeOverrides decodes the room document. For an invalid document it returns no overrides and false.
func decodeOverrides(b []byte) (o overrides, ok bool) {
	if len(b) > bridge.MaxText || json.Unmarshal(b, &o) != nil || len(o.Peers) > maxPeerings || len(o.Not) > maxPeerings {
		return overrides{}, false
	}
	for _, p := range o.Peers {
		if !validName(p.Server) || p.Room != "" && !validRemoteRoom(p.Room) {
			return overrides{}, false
		}
	}
	if slices.ContainsFunc(o.Not, func(s string) bool { return !validName(s) }) {
		return overrides{}, false
	}
	return o, true
}

// encode returns the document, or nil if there are no overrides.
func (o overrides) encode() []byte {
	if len(o.Peers) == 0 && len(o.Not) == 0 {
		return nil
	}
	b, err := json.Marshal(o)
	if err != nil {
		return nil // unreachable: all fields can be encoded
	}
	return b
}

// with adds a peering.
func (o overrides) with(server, remote string) overrides {
	o = o.forget(server)
	o.Peers = append(o.Peers, peerWith{Server: server, Room: remote})
	return o
}

// without removes a peering. again means that the settings or the room's spec would recreate it, so it must be
// blocked.
func (o overrides) without(server string, again bool) overrides {
	o = o.forget(server)
	if again {
		o.Not = append(o.Not, server)
	}
	return o
}

func (o overrides) forget(server string) overrides {
	return overrides{
		Peers: slices.DeleteFunc(slices.Clone(o.Peers), func(p peerWith) bool { return p.Server == server }),
		Not:   slices.DeleteFunc(slices.Clone(o.Not), func(s string) bool { return s == server }),
	}
}

// validRemoteRoom reports whether s is a valid LiveKit room name.
func validRemoteRoom(s string) bool {
	return s != "" && len(s) <= maxRemoteName && utf8.ValidString(s) && !strings.ContainsFunc(s, unicode.IsControl)
}

// desiredPeering is a peering that a room should have.
type desiredPeering struct {
	server     *server
	remoteRoom string
	origin     Origin
}

// peersOf returns the peerings that a room should have, by server. The admin API overrides the room's spec, which
// overrides the settings.
func peersOf(servers []*server, room bridge.RoomID, home string, o overrides) map[string]desiredPeering {
	all := map[string]desiredPeering{}
	with, their, _ := strings.Cut(home, "/")
	for _, s := range servers {
		remote, origin := s.remoteRoomName(room), Origin("")
		if s.matchesRoom(room) {
			origin = ByRule
		}
		if home != "" && with == s.Name {
			origin = ByHome
			if their != "" {
				remote = their
			}
		}
		if slices.Contains(o.Not, s.Name) {
			origin = ""
		}
		for _, p := range o.Peers {
			if p.Server == s.Name {
				origin = ByAdmin
				if p.Room != "" {
					remote = p.Room
				}
			}
		}
		if origin != "" && validRemoteRoom(remote) {
			all[s.Name] = desiredPeering{server: s, remoteRoom: remote, origin: origin}
		}
	}
	return all
}
