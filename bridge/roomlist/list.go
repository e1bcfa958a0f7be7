// Package roomlist maintains the operator's list of all rooms: those that run on any node, and the configured and kept ones
// that do not run. The work of an update depends on the number of changes, not on the number of rooms.
//
// Read returns the list once. A Feed updates one list for all its subscribers. Neither joins a room or writes to the store.
package roomlist

import (
	"cmp"
	"context"
	"maps"
	"reflect"
	"slices"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

// Config holds the sources of a list.
type Config struct {
	// Survey returns the changes of each node since the given versions. A node that it omits has no rooms any more.
	Survey func(ctx context.Context, since map[bridge.NodeID]uint64) ([]NodeRooms, []Absent)
	// Include selects the running rooms of the list.
	Include func(bridge.Info) bool
	// Configured returns a value that changes with the configured rooms, and a function that lists them. It may be nil.
	Configured func() (revision uint64, list func() []bridge.Info)
	Store      Store // may be nil
}

// NodeRooms is one node's part of a survey.
type NodeRooms struct {
	ID     bridge.NodeID
	Name   string
	Silent bool // the node has not responded, so its rooms stay as last known
	bridge.RoomChanges
}

// Absent describes a node that has not responded to a survey.
type Absent struct {
	Node        string
	Reason      string
	Version     string
	LastContact time.Time
}

// Room is an entry of the list. It is shared, and must not be modified.
type Room struct {
	*bridge.Info
	Node       string
	Stopped    bool // the room is configured or kept, and does not run
	Configured bool
	Owner      persist.RoomOwner // of a user's room that runs
}

// handoverTime is how long a room that was handed over stays listed, until its new node reports it. A survey may find it
// on neither node.
const handoverTime = 2 * time.Second

type idSet = map[bridge.RoomID]struct{}

type node struct {
	id      bridge.NodeID
	name    string
	version uint64
	silent  bool
	rooms   map[bridge.RoomID]*bridge.Info
	moved   map[bridge.RoomID]time.Time // those of rooms that were handed over, and when that was reported
}

// list is owned by one goroutine.
type list struct {
	cfg    Config
	rooms  map[bridge.RoomID]*Room
	absent []Absent

	nodes      []*node
	configured map[bridge.RoomID]*bridge.Info
	revision   uint64
	stored     storedRooms
	touched    idSet // the rooms whose entries the current update computes again
}

func newList(cfg Config) *list {
	return &list{cfg: cfg, rooms: map[bridge.RoomID]*Room{}, stored: newStoredRooms()}
}

// Read returns all rooms, sorted by ID, and the nodes whose rooms are missing.
func Read(ctx context.Context, cfg Config) ([]*Room, []Absent) {
	l := newList(cfg)
	l.update(ctx)
	return slices.SortedFunc(maps.Values(l.rooms), func(a, b *Room) int { return cmp.Compare(a.ID, b.ID) }), l.absent
}

// update returns the changed entries. The value is nil for a room that no longer exists.
func (l *list) update(ctx context.Context) map[bridge.RoomID]*Room {
	l.touched = idSet{}
	l.surveyNodes(ctx)
	l.readConfigured()
	if l.cfg.Store != nil {
		l.readStore(ctx)
	}
	changes := map[bridge.RoomID]*Room{}
	for id := range l.touched {
		room := l.buildEntry(id)
		if reflect.DeepEqual(room, l.rooms[id]) {
			continue
		}
		changes[id], l.rooms[id] = room, room
		if room == nil {
			delete(l.rooms, id)
		}
	}
	return changes
}

func (l *list) buildEntry(id bridge.RoomID) *Room {
	configured := l.configured[id]
	if n := l.findNode(id); n != nil {
		return &Room{Info: n.rooms[id], Node: n.name, Configured: configured != nil, Owner: l.stored.owners[id]}
	}
	defined := cmp.Or(configured, l.stored.kept[id])
	if defined == nil || defined.Unlisted {
		return nil
	}
	info := *defined
	_, info.Locked = l.stored.locked[id]
	return &Room{Info: &info, Stopped: true, Configured: configured != nil}
}

// findNode returns the node that runs a room, or nil.
func (l *list) findNode(id bridge.RoomID) *node {
	for _, n := range l.nodes {
		if n.rooms[id] != nil {
			return n
		}
	}
	return nil
}

func (l *list) surveyNodes(ctx context.Context) {
	since, known := map[bridge.NodeID]uint64{}, map[bridge.NodeID]*node{}
	for _, n := range l.nodes {
		since[n.id], known[n.id] = n.version, n
	}
	var responses []NodeRooms
	responses, l.absent = l.cfg.Survey(ctx, since)
	l.nodes = nil
	for _, r := range responses {
		n := known[r.ID]
		if n == nil {
			n = &node{id: r.ID, name: r.Name, rooms: map[bridge.RoomID]*bridge.Info{}, moved: map[bridge.RoomID]time.Time{}}
		}
		delete(known, r.ID)
		l.nodes = append(l.nodes, n)
		n.silent = r.Silent
		if !n.silent {
			l.applyChanges(n, r.RoomChanges)
		}
	}
	for _, gone := range known {
		l.applyChanges(gone, bridge.RoomChanges{})
	}
	l.dropMoved()
	l.dropTakenOver()
}

func (l *list) applyChanges(n *node, c bridge.RoomChanges) {
	n.version = c.Version
	was := n.rooms
	if !c.Partial {
		n.rooms, n.moved = make(map[bridge.RoomID]*bridge.Info, len(c.Rooms)), map[bridge.RoomID]time.Time{}
		c.Ended = slices.Collect(maps.Keys(was))
	}
	for _, id := range c.Ended {
		delete(n.moved, id)
		if _, moved := slices.BinarySearch(c.Moved, id); moved && was[id] != nil {
			n.moved[id] = time.Now()
		} else if was[id] != nil {
			delete(n.rooms, id)
			l.touched[id] = struct{}{}
		}
	}
	for _, info := range c.Rooms { // a copy, so that one entry does not retain the whole response
		delete(n.moved, info.ID)
		if l.cfg.Include(info) {
			info.Speaker = bridge.ParticipantID{} // a node of the previous release reports it
			n.rooms[info.ID], l.touched[info.ID] = &info, struct{}{}
		} else if n.rooms[info.ID] != nil {
			delete(n.rooms, info.ID)
			l.touched[info.ID] = struct{}{}
		}
	}
}

// dropMoved deletes the rooms that were handed over from their former nodes, when they have arrived or are overdue.
func (l *list) dropMoved() {
	for _, n := range l.nodes {
		for id, at := range n.moved {
			arrived := slices.ContainsFunc(l.nodes, func(o *node) bool { return o.rooms[id] != nil && o.moved[id].IsZero() })
			if arrived || time.Since(at) >= handoverTime {
				delete(n.rooms, id)
				delete(n.moved, id)
				l.touched[id] = struct{}{}
			}
		}
	}
}

// dropTakenOver deletes the last known state of the rooms that a responding node now has.
func (l *list) dropTakenOver() {
	for _, n := range l.nodes {
		if !n.silent {
			continue
		}
		for id := range n.rooms {
			if slices.ContainsFunc(l.nodes, func(o *node) bool { return !o.silent && o.rooms[id] != nil }) {
				delete(n.rooms, id)
				n.version, l.touched[id] = 0, struct{}{} // the node may still have the room when it continues
			}
		}
	}
}

func (l *list) readConfigured() {
	if l.cfg.Configured == nil {
		return
	}
	revision, listRooms := l.cfg.Configured()
	if l.configured != nil && revision == l.revision {
		return
	}
	for id := range l.configured {
		l.touched[id] = struct{}{}
	}
	l.revision, l.configured = revision, map[bridge.RoomID]*bridge.Info{}
	for _, info := range listRooms() {
		l.configured[info.ID], l.touched[info.ID] = &info, struct{}{}
	}
}
