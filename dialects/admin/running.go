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
	"dragoman/bridge/persist"
	"dragoman/bridge/roomlist"
)

// lookupTimeout limits the wait for stored details. Running rooms must be manageable also during an outage.
const lookupTimeout = time.Second

// RoomsConfig is the part of Config that lists rooms.
type RoomsConfig struct {
	// SurveyRooms is roomlist.Config.Survey. If it is nil, the lists have only the listed rooms of the dialect's host.
	SurveyRooms func(ctx context.Context, since map[bridge.NodeID]uint64) ([]roomlist.NodeRooms, []roomlist.Absent)
	// ConfiguredRooms is roomlist.Config.Configured. It may be nil.
	ConfiguredRooms func() (revision uint64, list func() []bridge.Info)
}

// RoomList is the response to GET rooms.
type RoomList struct {
	Rooms      []Room       `json:"rooms"`
	Unanswered []Unanswered `json:"unanswered,omitempty"`
}

// Owner is the user who owns a stored room.
type Owner struct {
	User bridge.UserID `json:"user,omitempty"`
	Name string        `json:"name,omitempty"`
	Mail string        `json:"mail,omitempty"`
}

type roomsState struct {
	sources roomlist.Config
	feed    *roomlist.Feed // shared by the event streams
}

func (d *Dialect) mountRooms(mux *http.ServeMux) {
	mux.Handle("PATCH /api/v1/rooms/{room}", d.guard(d.changeRoom))
	sources := roomlist.Config{Survey: d.cfg.SurveyRooms, Configured: d.cfg.ConfiguredRooms, Include: isMeeting}
	sources.Store, _ = d.store.(roomlist.Store)
	if sources.Survey == nil {
		sources.Survey = d.surveyHost
	}
	d.rooms = roomsState{sources: sources, feed: roomlist.NewFeed(sources)}
}

func (d *Dialect) surveyHost(ctx context.Context, _ map[bridge.NodeID]uint64) ([]roomlist.NodeRooms, []roomlist.Absent) {
	rooms, err := d.host.List(ctx)
	return []roomlist.NodeRooms{{Silent: err != nil, RoomChanges: bridge.RoomChanges{Rooms: rooms}}}, nil
}

// readFlag returns a boolean parameter of the query, which is false by default.
func readFlag(r *http.Request, name string) (bool, error) {
	on, err := strconv.ParseBool(cmp.Or(r.URL.Query().Get(name), "false"))
	if err != nil {
		return false, bridge.Errorf(bridge.BadRequest, "%s must be true or false", name)
	}
	return on, nil
}

// wantsUnlisted returns the parameter "unlisted".
func wantsUnlisted(r *http.Request) (bool, error) { return readFlag(r, "unlisted") }

// isMeeting is false for breakout rooms, whose participants count in the main room, and for the server's own rooms.
func isMeeting(room bridge.Info) bool {
	isOwn := room.ID.Internal() || strings.HasPrefix(string(room.ID), Heartbeat)
	return !room.Unlisted || room.Parent == "" && !isOwn
}

func (s *roomsState) selectSources(unlisted bool) roomlist.Config {
	sources := s.sources
	if !unlisted {
		sources.Include = func(room bridge.Info) bool { return !room.Unlisted }
	}
	return sources
}

func (d *Dialect) list(w http.ResponseWriter, r *http.Request) error {
	unlisted, err := wantsUnlisted(r)
	if err != nil {
		return err
	}
	listed, absent := roomlist.Read(r.Context(), d.rooms.selectSources(unlisted))
	out, mask := RoomList{Rooms: make([]Room, len(listed)), Unanswered: unansweredOf(absent)}, d.newNameMask(r)
	for i, entry := range listed {
		room := listedRoomOf(entry)
		room.addDetails(entry)
		mask.learn(*entry.Info)
		out.Rooms[i] = mask.applyToRoom(room)
	}
	if mask != nil { // the position of a substitute must not reveal the name
		sortRooms(out.Rooms)
	}
	writeJSON(w, http.StatusOK, out)
	return nil
}

func sortRooms(rooms []Room) {
	slices.SortFunc(rooms, func(a, b Room) int { return cmp.Compare(a.ID, b.ID) })
}

func unansweredOf(absent []roomlist.Absent) (all []Unanswered) {
	for _, a := range absent {
		all = append(all, Unanswered(a))
	}
	return all
}

// listRunning returns the running rooms, sorted by ID, and the names of their nodes.
func (d *Dialect) listRunning(ctx context.Context, unlisted bool) (rooms []bridge.Info, nodes map[string]string, err error) {
	sources := d.rooms.selectSources(unlisted)
	sources.Store, sources.Configured = nil, nil
	listed, _ := roomlist.Read(ctx, sources)
	rooms, nodes = make([]bridge.Info, len(listed)), make(map[string]string, len(listed))
	for i, entry := range listed {
		rooms[i], nodes[string(entry.ID)] = *entry.Info, entry.Node
	}
	return rooms, nodes, ctx.Err()
}

// listedRoomOf returns an entry of the room list without the details that only some responses have.
func listedRoomOf(entry *roomlist.Room) Room {
	room := roomOf(*entry.Info)
	room.Stopped, room.Waiting = entry.Stopped, entry.Waiting
	room.setConfigured(entry.Configured)
	return room
}

// addDetails adds the node, the owner and the meeting's title.
func (r *Room) addDetails(entry *roomlist.Room) {
	r.Node = entry.Node
	r.setOwner(entry.Owner)
}

func (r *Room) setOwner(o persist.RoomOwner) {
	r.Title, r.Owner = cmp.Or(r.Title, o.Title), Owner{User: o.User, Name: o.Name, Mail: o.Mail}
}

// addOwners adds the owner and the meeting's title to the rooms of users, unless the database fails.
func (d *Dialect) addOwners(ctx context.Context, rooms []Room) {
	var ids []bridge.RoomID
	for _, room := range rooms {
		if room.ofUser {
			ids = append(ids, bridge.RoomID(room.ID))
		}
	}
	owners := d.findOwners(ctx, ids)
	for i, room := range rooms {
		rooms[i].setOwner(owners[bridge.RoomID(room.ID)])
	}
}
