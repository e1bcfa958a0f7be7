package membership

import (
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/memberlist"

	"dragoman/bridge"
)

// Limits of the list of lost nodes.
const (
	LostRetention = 7 * 24 * time.Hour
	maxLost       = 256
)

// reportsLeaving is the first Release that announces Node.Leaving. A node of the previous release is draining
// when it leaves.
const reportsLeaving = 12

// leavingNotice starts a message that continues with the ID of a stopping node. A node of the previous release ignores it.
const leavingNotice = "leaving "

// Lost is a former member that has vanished without leaving the cluster.
type Lost struct {
	Node
	LastContact time.Time
}

// Lost returns the lost nodes, oldest first. A node is listed until one of its name joins, ForgetLost is called, or
// LostRetention has passed.
func (g *Gossip) Lost() []Lost {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.lost = slices.DeleteFunc(g.lost, func(l Lost) bool { return time.Since(l.LastContact) > LostRetention })
	return slices.Clone(g.lost)
}

// ForgetLost removes a node from the lost ones, and reports whether it was among them.
func (g *Gossip) ForgetLost(nameOrID string) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	before := len(g.lost)
	g.lost = slices.DeleteFunc(g.lost, func(l Lost) bool { return l.Name == nameOrID || string(l.ID) == nameOrID })
	return len(g.lost) < before
}

// LastContact returns when a member joined or last acknowledged a probe of this node.
func (g *Gossip) LastContact(id bridge.NodeID) time.Time {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.contacts[id].at
}

// contact is the latest sign of life of a node in the view.
type contact struct {
	at     time.Time
	leaves bool // the node has announced its departure
}

func (delegate) AckPayload() []byte { return nil }

func (d delegate) NotifyPingComplete(m *memberlist.Node, _ time.Duration, _ []byte) {
	d.g.mu.Lock()
	defer d.g.mu.Unlock()
	if n, member := d.g.members[bridge.NodeID(m.Name)]; member {
		d.g.noteContact(n)
	}
}

// noteContact must be called with g.mu held.
func (g *Gossip) noteContact(n Node) {
	leaves := g.contacts[n.ID].leaves || n.Leaving
	if n.Release < reportsLeaving {
		leaves = n.State == Draining
	}
	g.contacts[n.ID] = contact{at: time.Now(), leaves: leaves}
}

// sendLeavingNotice notifies each member directly. Gossip alone does not suffice: it picks its recipients at random,
// and stops spreading Node.Leaving when the departure follows.
func (g *Gossip) sendLeavingNotice() {
	for _, n := range g.View().Nodes {
		if n.ID != g.id {
			to := memberlist.Address{Addr: n.Gossip, Name: string(n.ID)}
			_ = g.list.SendToAddress(to, []byte(leavingNotice+g.id)) // gossip is the second path
		}
	}
}

func (d delegate) NotifyMsg(message []byte) {
	sender, ok := strings.CutPrefix(string(message), leavingNotice)
	if !ok {
		return
	}
	id := bridge.NodeID(sender)
	d.g.mu.Lock()
	defer d.g.mu.Unlock()
	if _, known := d.g.contacts[id]; known {
		d.g.contacts[id] = contact{at: time.Now(), leaves: true}
	}
	d.g.lost = slices.DeleteFunc(d.g.lost, func(l Lost) bool { return l.ID == id }) // the departure may have arrived first
}

// updateLost compares a view with the nodes of the next one.
func (g *Gossip) updateLost(old *View, nodes []Node) {
	g.mu.Lock()
	defer g.mu.Unlock()
	next := &View{Nodes: nodes}
	for _, n := range old.Nodes {
		if _, stays := next.Get(n.ID); !stays && !g.contacts[n.ID].leaves && n.Proto != 0 {
			g.lost = slices.DeleteFunc(g.lost, func(l Lost) bool { return l.Name == n.Name })
			g.lost = append(g.lost, Lost{n, g.contacts[n.ID].at})
		}
	}
	for id := range g.contacts {
		_, member := g.members[id]
		if _, stays := next.Get(id); !stays && !member {
			delete(g.contacts, id)
		}
	}
	g.lost = slices.DeleteFunc(g.lost[max(0, len(g.lost)-maxLost):], func(l Lost) bool {
		return slices.ContainsFunc(nodes, func(n Node) bool { return n.Name == l.Name })
	})
}
