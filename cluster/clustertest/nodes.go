package clustertest

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"dragoman/bridge"
	"dragoman/cluster"
	"dragoman/cluster/link"
	"dragoman/cluster/membership"
)

// LinkPort is the link port of every simulated node.
const LinkPort = 7947

// Key returns the gossip and link key for tests.
func Key() membership.Key { return membership.Key("a key of 32 bytes for tests only") }

// Node is a node of an in-memory cluster.
type Node struct {
	*cluster.Host
	Machine *Host
	Local   *bridge.Local
	Gossip  *membership.Gossip

	dead bool
}

// ID returns the node's ID.
func (n *Node) ID() bridge.NodeID { return n.Gossip.Self().ID }

// Cluster is a set of nodes on an in-memory network.
type Cluster struct {
	Net   *Network
	Nodes []*Node
	Log   *slog.Logger
	local func() bridge.LocalConfig
}

// NewCluster starts n nodes. local returns each node's LocalConfig; nil means the zero value. Call Settle to wait
// until the nodes are linked.
func NewCluster(n int, log *slog.Logger, local func() bridge.LocalConfig) (*Cluster, error) {
	if local == nil {
		local = func() bridge.LocalConfig { return bridge.LocalConfig{} }
	}
	c := &Cluster{Net: New(1), Log: log, local: local}
	for range n {
		if _, err := c.Add(); err != nil {
			return c, err
		}
	}
	return c, nil
}

// Add starts another node. The change functions modify its configuration.
func (c *Cluster) Add(change ...func(*cluster.Config)) (*Node, error) {
	return c.AddWith(func(*membership.GossipConfig) {}, change...)
}

// AddWith is Add with a change to the node's gossip.
func (c *Cluster) AddWith(changeGossip func(*membership.GossipConfig), change ...func(*cluster.Config)) (*Node, error) {
	machine, name := c.Net.Host(), fmt.Sprintf("n%d", len(c.Nodes))
	cfg := membership.GossipConfig{
		Cluster: "test", Node: name, Keys: []membership.Key{Key()}, Link: machine.At(LinkPort),
		Transport: machine.Gossip(), Log: c.Log,
	}
	if len(c.Nodes) > 0 {
		cfg.Seeds = []string{c.Nodes[0].Machine.Addr.String()}
	}
	changeGossip(&cfg)
	gossip, err := membership.NewGossip(cfg)
	if err != nil {
		return nil, err
	}
	identity, err := link.FromKeys(name, []membership.Key{Key()})
	if err != nil {
		return nil, err
	}
	local := bridge.NewLocal(c.local())
	n := &Node{Machine: machine, Local: local, Gossip: gossip}
	hosts := cluster.Config{
		Local: local, Members: gossip, Identity: identity,
		Listener: machine.Listen(LinkPort), Dial: machine.Dial, Log: c.Log,
	}
	for _, f := range change {
		f(&hosts)
	}
	n.Host = cluster.New(hosts)
	c.Nodes = append(c.Nodes, n)
	return n, nil
}

// Settle waits until all live nodes are linked with each other.
func (c *Cluster) Settle(most time.Duration) error {
	for end := time.Now().Add(most); ; {
		live, linked := 0, true
		for _, n := range c.Nodes {
			if !n.dead {
				live++
			}
		}
		for _, n := range c.Nodes {
			linked = linked && (n.dead || n.Stats().Links.Usable == live-1)
		}
		if linked {
			return nil
		}
		if time.Now().After(end) {
			return fmt.Errorf("not all of %d nodes are linked after %v", live, most)
		}
		<-time.After(50 * time.Millisecond)
	}
}

// Kill ends a node as kill -9 does.
func (c *Cluster) Kill(n *Node) {
	n.dead = true
	n.Machine.Kill()
	n.Close()
	_ = n.Gossip.Close()
	_ = n.Local.Close(context.Background())
}

// Close stops all nodes. It heals the network first: closing a connection to an unreachable node holds a gRPC
// mutex for seconds, and virtual time does not advance meanwhile.
func (c *Cluster) Close() error {
	c.Net.Heal()
	var errs []error
	for _, n := range c.Nodes {
		if !n.dead {
			n.Close()
			errs = append(errs, n.Gossip.Close(), n.Local.Close(context.Background()))
		}
	}
	// Wait for memberlist's last probes to time out.
	<-time.After(time.Minute)
	return errors.Join(errs...)
}

// staticMembers is a membership that never changes.
type staticMembers struct {
	self membership.Node
	view *membership.View
}

func (f staticMembers) Self() membership.Node  { return f.self }
func (f staticMembers) View() *membership.View { return f.view }
func (staticMembers) Drain(bool)               {}
func (staticMembers) SetLinks(int)             {}

// Elsewhere is a Host whose rooms all run on another node. Dialects are tested on it as well as on a bridge.Local,
// because they must behave the same on both.
type Elsewhere struct {
	*cluster.Host
	Owner *bridge.Local // runs the rooms

	Edge  *bridge.Local // holds the sessions
	There *cluster.Host // the owner node's Host

	net *Network
}

// Locals implements Rooms.
func (e *Elsewhere) Locals() []*bridge.Local { return []*bridge.Local{e.Edge, e.Owner} }

// Break breaks the link between the two nodes. It reconnects automatically.
func (e *Elsewhere) Break() { e.net.Reset() }

// NewElsewhere creates the two nodes on an in-memory network. cfg configures their Locals.
func NewElsewhere(cfg bridge.LocalConfig) (*Elsewhere, error) {
	net := New(1)
	view := &membership.View{Version: 1}
	machines := [2]*Host{net.Host(), net.Host()}
	for i, name := range []string{"edge", "owner"} {
		view.Nodes = append(view.Nodes, membership.Node{
			ID: bridge.NodeID(name + "-0"), Name: name, Link: machines[i].At(LinkPort), Proto: membership.Proto, Release: membership.Release,
		})
	}
	view.Nodes[0].State = membership.Draining // so that no room is placed there
	there := cfg
	there.Media = nil
	e := &Elsewhere{net: net, Edge: bridge.NewLocal(cfg), Owner: bridge.NewLocal(there)}
	hosts := [2]*cluster.Host{}
	for i, local := range []*bridge.Local{e.Edge, e.Owner} {
		identity, err := link.FromKeys(view.Nodes[i].Name, []membership.Key{Key()})
		if err != nil {
			return nil, err
		}
		hosts[i] = cluster.New(cluster.Config{
			Local: local, Members: staticMembers{view.Nodes[i], view}, Identity: identity,
			Listener: machines[i].Listen(LinkPort), Dial: machines[i].Dial,
			Beat: time.Hour, // tests advance virtual time by months
		})
	}
	e.Host, e.There = hosts[0], hosts[1]
	for e.Stats().Links.Usable == 0 || e.There.Stats().Links.Usable == 0 {
		<-time.After(10 * time.Millisecond)
	}
	return e, nil
}

// Rooms is a bridge.Host with extra methods for tests.
type Rooms interface {
	bridge.Host
	// Locals returns the Locals of all nodes.
	Locals() []*bridge.Local
	// Counts returns the combined counters of the Locals.
	Counts() bridge.Stats
	// Warn notifies the node's clients of a restart at the given time. The zero time cancels the warning.
	Warn(at time.Time)
	// LoseChat makes all rooms learn of a chat message that can no longer be delivered.
	LoseChat(ctx context.Context) error
	Close(ctx context.Context) error
}

// Topologies returns, by name, the setups for a dialect's tests: rooms on the clients' node, and rooms on another
// node.
func Topologies() map[string]func(bridge.LocalConfig) (Rooms, error) {
	return map[string]func(bridge.LocalConfig) (Rooms, error){
		"here":      func(cfg bridge.LocalConfig) (Rooms, error) { return here{bridge.NewLocal(cfg)}, nil },
		"elsewhere": func(cfg bridge.LocalConfig) (Rooms, error) { return NewElsewhere(cfg) },
	}
}

type here struct{ *bridge.Local }

func (h here) Locals() []*bridge.Local { return []*bridge.Local{h.Local} }
func (h here) Counts() bridge.Stats    { return h.Stats() }
func (h here) Warn(at time.Time)       { warn(h.Local, at) }

func (h here) LoseChat(ctx context.Context) error { return loseChat(ctx, h.Local) }

// loseChat merges each room with a copy of itself that has evicted a message.
func loseChat(ctx context.Context, l *bridge.Local) error {
	for _, room := range l.Rooms() {
		s, _, err := l.ClaimMembers(ctx, room, nil, nil, nil, nil)
		if err != nil {
			return err
		}
		s.Marks = []bridge.ChatMark{{Origin: s.Version, Seen: 1, Dropped: 1, DroppedAt: time.Now().Add(time.Second)}}
		if _, _, err := l.ClaimMembers(ctx, room, nil, nil, &s, nil); err != nil {
			return err
		}
	}
	return nil
}

func warn(l *bridge.Local, at time.Time) {
	for _, s := range l.SessionsWithHidden() {
		s.Warn(at)
	}
}

// Counts implements Rooms. Room counters come from the owner, session and peer counters from the edge.
func (e *Elsewhere) Counts() bridge.Stats {
	s, owner := e.Edge.Stats(), e.Owner.Stats()
	s.Rooms, s.Participants, s.Commands = owner.Rooms, owner.Participants, owner.Commands
	return s
}

// Warn implements Rooms. It announces a restart of the edge.
func (e *Elsewhere) Warn(at time.Time) { warn(e.Edge, at) }

// LoseChat implements Rooms.
func (e *Elsewhere) LoseChat(ctx context.Context) error { return loseChat(ctx, e.Owner) }

// Close ends both nodes.
func (e *Elsewhere) Close(ctx context.Context) error {
	e.Host.Close()
	e.There.Close()
	return errors.Join(e.Edge.Close(ctx), e.Owner.Close(ctx))
}
