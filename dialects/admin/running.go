package admin

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"dragoman/bridge"
)

// lookupTimeout limits the wait for stored details. Running rooms must be manageable also during an outage.
const lookupTimeout = time.Second

// RoomsConfig is the part of Config that lists rooms.
type RoomsConfig struct {
	// Running returns all running rooms, including the unlisted ones, by the names of their nodes. It may be nil.
	Running func(context.Context) (map[string][]bridge.Info, error)
}

// Owner is the user who owns a stored room.
type Owner struct {
	User bridge.UserID `json:"user,omitempty"`
	Name string        `json:"name,omitempty"`
	Mail string        `json:"mail,omitempty"`
}

// wantsUnlisted returns the parameter "unlisted".
func wantsUnlisted(r *http.Request) (bool, error) {
	on, err := strconv.ParseBool(cmp.Or(r.URL.Query().Get("unlisted"), "false"))
	if err != nil {
		return false, bridge.Errorf(bridge.BadRequest, "unlisted must be true or false")
	}
	return on, nil
}

// isMeeting is false for breakout rooms, whose participants count in the main room, and for the server's own rooms.
func isMeeting(room bridge.Info) bool {
	isOwn := room.ID.Internal() || strings.HasPrefix(string(room.ID), Heartbeat)
	return !room.Unlisted || room.Parent == "" && !isOwn
}

// listRunning returns the running rooms, sorted by ID. With unlisted, it also returns the names of their nodes.
func (d *Dialect) listRunning(ctx context.Context, unlisted bool) (rooms []bridge.Info, nodes map[string]string, err error) {
	if !unlisted || d.cfg.Running == nil {
		rooms, err = d.host.List(ctx)
		return rooms, nil, err
	}
	byNode, err := d.cfg.Running(ctx)
	nodes = map[string]string{}
	for node, infos := range byNode {
		for _, info := range infos {
			if _, seen := nodes[string(info.ID)]; !seen && isMeeting(info) {
				nodes[string(info.ID)] = node
				rooms = append(rooms, info)
			}
		}
	}
	slices.SortFunc(rooms, func(a, b bridge.Info) int { return cmp.Compare(a.ID, b.ID) })
	return rooms, nodes, err
}

// addOwners adds the owner and the meeting's title to the rooms of users. It stops at the first failure of the database.
func (d *Dialect) addOwners(ctx context.Context, rooms []Room) {
	for i := range rooms {
		if rooms[i].ofUser && bridge.IgnoreCode(d.addOwner(ctx, &rooms[i]), bridge.NotFound) != nil {
			return
		}
	}
}

func (d *Dialect) addOwner(ctx context.Context, room *Room) error {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	m, err := d.env.Schedule().FindRoom(ctx, bridge.RoomID(room.ID))
	if err != nil {
		return err
	}
	a, err := d.store.Accounts().Get(ctx, m.Room.Creator)
	room.Title = cmp.Or(room.Title, m.Title)
	room.Owner = Owner{User: a.User, Name: cmp.Or(a.Name, m.Organizer.Name), Mail: cmp.Or(a.Mail, m.Organizer.Mail)}
	return err
}

type roomsState struct{}

func (d *Dialect) mountRooms(*http.ServeMux) {}
