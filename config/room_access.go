package config

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"dragoman/bridge"
	"dragoman/bridge/gate"
)

// Spec returns the definition of the room. Its ID is not normalized.
func (r Room) Spec() bridge.Spec {
	r.Default = cmp.Or(r.Default, bridge.Speaker) // in an operator's room, guests are not moderators by default
	return bridge.Spec{ID: bridge.RoomID(r.Name), Settings: r.Settings, Secrets: bridge.WithRoomPassword(r.Secrets.byRole(), r.Password), Keep: true}
}

func (s Secrets) byRole() map[bridge.Role]bridge.Secret {
	all := map[bridge.Role]bridge.Secret{bridge.Listener: s.Listener, bridge.Speaker: s.Speaker, bridge.Moderator: s.Moderator}
	maps.DeleteFunc(all, func(_ bridge.Role, s bridge.Secret) bool { return s == "" })
	return all
}

func (r Room) checkPassword(p *Problems, path string) {
	if r.Password == "" {
		return
	}
	p.add(path+".password", gate.Valid(r.Password))
	if err := bridge.CheckRoomPassword(r.Secrets.byRole(), r.Password, r.Default); err != nil {
		p.addf(path+".password", "%s", bridge.MessageOf(err))
	}
}

// warnOfOpenRooms warns of rooms that are more open than their passwords suggest.
func (in *layers) warnOfOpenRooms(rooms []Room) {
	for i, r := range rooms {
		path := fmt.Sprintf("rooms[%d]", i)
		warn := func(key, text string) {
			in.warnings = append(in.warnings, Problem{Path: path + key, Where: in.where(path + key), Text: text})
		}
		secrets := r.Spec().Secrets
		for _, text := range bridge.RoomPasswordWarnings(secrets, r.Default) {
			warn(".secrets", fmt.Sprintf("room %q: %s", r.Name, text))
		}
		for _, key := range []string{".password", ".secrets.speaker", ".secrets.listener", ".secrets.moderator"} {
			if len(secrets) == 0 && in.doc != nil && in.doc.lines[path+key] > 0 {
				warn(key, fmt.Sprintf("is empty, so room %q has no password", r.Name))
				break
			}
		}
	}
}

// warnOfClosedFederation warns of federation rules that match names under which a client can create a room, unless the
// operator has set open_rooms.
func (in *layers) warnOfClosedFederation(c Config) {
	undefined := func(rule string) bool {
		return !slices.ContainsFunc(c.Rooms, func(r Room) bool { return r.Name == rule })
	}
	for i, s := range c.LiveKit {
		path := fmt.Sprintf("livekit[%d].open_rooms", i)
		decided := len(s.OpenRooms) > 0 || in.doc != nil && in.doc.lines[path] > 0
		if !c.Dev && !decided && slices.ContainsFunc(s.Rooms, undefined) {
			in.warnings = append(in.warnings, Problem{
				Path: path, Where: in.where(path),
				Text: "is not set, so rooms that clients create by name are not federated; list such rooms to admit any client to the remote meeting, or set []",
			})
		}
	}
}
