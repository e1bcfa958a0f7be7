package placement

import (
	"hash/fnv"

	"dragoman/bridge"
	"dragoman/cluster/membership"
)

// overload is the difference in load classes to the least loaded node at which a home node no longer runs a new
// room itself.
const overload = 2

// weight returns a node's rendezvous hashing weight for a room; the heaviest node is the room's home. It uses the
// node's name and not its ID, so a restarted node is home to the same rooms. Adding or removing a node affects
// only that node's rooms.
func weight(node string, room bridge.RoomID) uint64 {
	h := fnv.New64a()
	_, _ = h.Write([]byte(node))
	_, _ = h.Write([]byte{0})
	_, _ = h.Write([]byte(room))
	// FNV alone gives similar names similar hashes, so mix the result (splitmix64).
	x := h.Sum64()
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}

// Home returns a room's home node, or false if nodes is empty. Of two nodes with the same name, the one that
// started later wins.
func Home(room bridge.RoomID, nodes []membership.Node) (home membership.Node, ok bool) {
	best := uint64(0)
	for _, n := range nodes {
		w := weight(n.Name, room)
		if !ok || w > best || w == best && n.ID > home.ID {
			home, best, ok = n, w, true
		}
	}
	return home, ok
}

// PickNode returns the node for a new room. That is its home node, unless the home is overloaded; then it is the
// heaviest of the least loaded nodes.
func PickNode(room bridge.RoomID, nodes []membership.Node) (membership.Node, bool) {
	home, ok := Home(room, nodes)
	if !ok {
		return home, false
	}
	least := home.Load
	for _, n := range nodes {
		least = min(least, n.Load)
	}
	if int(home.Load) < int(least)+overload {
		return home, true
	}
	idle := make([]membership.Node, 0, len(nodes))
	for _, n := range nodes {
		if n.Load == least {
			idle = append(idle, n)
		}
	}
	return Home(room, idle)
}
