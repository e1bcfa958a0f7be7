package catalog

import (
	"cmp"
	"slices"

	"dragoman/bridge"
	"dragoman/bridge/store"
)

// View is the configured rooms at one time. It is never modified.
type View struct {
	Rooms map[bridge.RoomID]Room
	// Former has the names that were configured once, and are neither in Rooms nor stored.
	Former map[bridge.RoomID]bool
	// Unknown names the nodes that do not publish their rooms, because they are starting or cannot reach the database.
	Unknown []string
}

// Room is the definition that applies to a room on all nodes.
type Room struct {
	store.Definition
	Nodes  []string // the nodes that have this definition
	Others []string // the nodes that have another one, or none
}

// IsRemoved reports whether a room has left the configuration of all nodes.
func (v *View) IsRemoved(id bridge.RoomID) bool { return v.Former[id] && len(v.Unknown) == 0 }

// Differing returns the rooms on which the nodes disagree, sorted by name.
func (v *View) Differing() (rooms []Room) {
	for _, r := range v.Rooms {
		if len(r.Others) > 0 {
			rooms = append(rooms, r)
		}
	}
	slices.SortFunc(rooms, func(a, b Room) int { return cmp.Compare(a.Room, b.Room) })
	return rooms
}

// candidate is one node's definition of a room.
type candidate struct {
	store.Definition
	node bridge.NodeID
}

func groupByRoom(nodes []store.NodeRooms) map[bridge.RoomID][]candidate {
	rooms := map[bridge.RoomID][]candidate{}
	for _, n := range nodes {
		for _, d := range n.Rooms {
			rooms[d.Room] = append(rooms[d.Room], candidate{d, n.Node})
		}
	}
	return rooms
}

// compareCandidates sorts the stricter definition first, so that no node's file opens a room that another one closes,
// and then the newer one.
func compareCandidates(a, b candidate) int {
	if a.Digest == b.Digest {
		return cmp.Compare(b.Since, a.Since)
	}
	return cmp.Or(slices.Compare(a.openness(), b.openness()), cmp.Compare(b.Since, a.Since), cmp.Compare(a.Digest, b.Digest))
}

// openness measures what a client without a password gets, most significant part first.
func (c candidate) openness() []int {
	enters := 1
	if c.Settings.WaitingRoom {
		enters = 0
	}
	return []int{int(c.Spec().Info().RoleWithoutPassword()), enters}
}

func newView(nodes []store.NodeRooms, members map[bridge.NodeID]string, used []bridge.RoomID) *View {
	v := &View{Rooms: map[bridge.RoomID]Room{}, Former: map[bridge.RoomID]bool{}}
	slices.SortFunc(nodes, func(a, b store.NodeRooms) int { return cmp.Compare(a.Name, b.Name) })
	for id, all := range groupByRoom(nodes) {
		r := Room{Definition: slices.MinFunc(all, compareCandidates).Definition}
		for _, n := range nodes {
			if slices.ContainsFunc(all, func(c candidate) bool { return c.node == n.Node && c.Digest == r.Digest }) {
				r.Nodes = append(r.Nodes, n.Name)
			} else {
				r.Others = append(r.Others, n.Name)
			}
		}
		v.Rooms[id] = r
	}
	for _, id := range used {
		if _, defined := v.Rooms[id]; !defined {
			v.Former[id] = true
		}
	}
	for _, name := range members { // by name, because gossip lists a restarted node's previous process for a while
		if !slices.ContainsFunc(nodes, func(n store.NodeRooms) bool { return n.Name == name }) {
			v.Unknown = append(v.Unknown, name)
		}
	}
	slices.Sort(v.Unknown)
	return v
}
