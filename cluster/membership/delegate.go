package membership

import (
	"github.com/hashicorp/memberlist"

	"dragoman/bridge"
)

// delegate receives memberlist's callbacks, which run under memberlist's lock and must not block. It copies each
// node, because memberlist keeps modifying its own. It stores them in a map, because a full channel would have to
// block or drop.
type delegate struct{ g *Gossip }

func (d delegate) NodeMeta(int) []byte           { return *d.g.meta.Load() }
func (delegate) GetBroadcasts(_, _ int) [][]byte { return nil }
func (delegate) LocalState(bool) []byte          { return nil }
func (delegate) MergeRemoteState([]byte, bool)   {}
func (d delegate) NotifyJoin(m *memberlist.Node) { d.NotifyUpdate(m) }

func nodeOf(m *memberlist.Node) Node {
	n := Node{ID: bridge.NodeID(m.Name), Name: NameOf(bridge.NodeID(m.Name)), Gossip: m.Address()}
	_ = parseMeta(m.Meta, &n) // on an error Proto stays 0; see Compatible
	return n
}

func (d delegate) NotifyUpdate(m *memberlist.Node) {
	n := nodeOf(m)
	d.g.mu.Lock()
	d.g.members[n.ID] = n
	d.g.noteContact(n)
	d.g.mu.Unlock()
	signal(d.g.notice)
}

func (d delegate) NotifyLeave(m *memberlist.Node) {
	d.g.mu.Lock()
	id := bridge.NodeID(m.Name)
	// Record a graceful leave here, because no view may have been built between the drain and the leave.
	if d.g.members[id].State == Draining {
		d.g.left = append(d.g.left, id)
	}
	delete(d.g.members, id)
	d.g.mu.Unlock()
	signal(d.g.notice)
}
