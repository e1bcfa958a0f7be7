package doctor

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"dragoman/bridge"
	"dragoman/cmd/ctl"
	"dragoman/cmd/serve"
	"dragoman/config"
	"dragoman/dialects/admin"
	"dragoman/dialects/livekit"
)

const ownRoomsKey = "dialects.livekit.own_rooms_only"

// checkApplicationScope reports the operator's rooms that the default closes to LiveKit applications, and warns if an
// application gets the webhooks of other meetings.
func checkApplicationScope(ctx context.Context, c *checkup) []Finding {
	section, err := serve.LiveKitSection(&c.cfg)
	if err != nil || !c.dialectEnabled(livekit.Name) {
		return nil
	}
	if !c.setsLiveKitKey("own_rooms_only") {
		return checkClosedRooms(ctx, c, section)
	}
	hasOtherDialect := slices.ContainsFunc(c.cfg.Dialects, func(d config.Dialect) bool { return d.Enabled && d.Name != livekit.Name })
	hasOtherMeetings := hasOtherDialect || c.cfg.Lobby.Enabled || len(c.cfg.Rooms) > 0
	if section.OwnRoomsOnly || len(section.Webhooks) == 0 || !hasOtherMeetings {
		return nil
	}
	return []Finding{{
		ownRoomsKey, "warn", "LiveKit applications get the events of all meetings, and some end the rooms that they do not know",
		"delete the key, and list the rooms to share in dialects.livekit.open_rooms",
	}}
}

// checkClosedRooms warns only until the operator has set open_rooms.
func checkClosedRooms(ctx context.Context, c *checkup, section livekit.Config) []Finding {
	const maxNames = 5
	if c.cfg.Dev || len(section.Keys) == 0 {
		return nil
	}
	closed := slices.DeleteFunc(c.listDefinedRooms(ctx), func(name string) bool { return section.Shares(bridge.RoomID(name)) })
	if len(closed) == 0 {
		return nil
	}
	text := "LiveKit tokens, applications and federated servers are refused in " + strings.Join(closed[:min(len(closed), maxNames)], ", ")
	if len(closed) > maxNames {
		text += fmt.Sprintf(" and %d more", len(closed)-maxNames)
	}
	if c.setsLiveKitKey("open_rooms") {
		return []Finding{{ownRoomsKey, "ok", text, ""}}
	}
	return []Finding{{ownRoomsKey, "warn", text, "list the rooms to share in dialects.livekit.open_rooms, or set it to []"}}
}

func (c *checkup) setsLiveKitKey(key string) bool {
	return slices.ContainsFunc(c.cfg.Dialects, func(d config.Dialect) bool {
		_, isSet := d.Settings[key]
		return d.Name == livekit.Name && isSet
	})
}

// listDefinedRooms returns the sorted names of the configured rooms and of listKeptRooms.
func (c *checkup) listDefinedRooms(ctx context.Context) (names []string) {
	for _, r := range c.cfg.Rooms {
		names = append(names, r.Name)
	}
	for _, r := range c.listKeptRooms(ctx) {
		names = append(names, r.ID)
	}
	slices.Sort(names)
	return names
}

// listKeptRooms returns a running node's rooms from "room create --keep".
func (c *checkup) listKeptRooms(ctx context.Context) []admin.Room {
	if !c.running {
		return nil
	}
	rooms, _ := (&ctl.Client{Base: c.admin, Key: c.adminKey}).AllRooms(ctx) // checkPending reports a failure
	return slices.DeleteFunc(rooms, func(r admin.Room) bool {
		return !r.Defined || slices.ContainsFunc(c.cfg.Rooms, func(configured config.Room) bool { return configured.Name == r.ID })
	})
}
