package membership

import (
	"cmp"
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/memberlist"

	"dragoman/bridge"
)

// GossipConfig configures a Gossip.
type GossipConfig struct {
	Cluster   string    // cluster name; nodes with another name are ignored
	Node      string    // name of this node; unique among the running nodes
	Bind      string    // host:port for gossip, UDP and TCP; default ":7946"
	Advertise string    // advertised host:port; default: Bind, or a private address
	Seeds     []string  // nodes to join, as host or host:port; a DNS name may resolve to several
	Keys      []Key     // the first one encrypts, all are accepted; none: no encryption
	Link      string    // advertised host:port of links
	Media     string    // advertised host:port of relays; may be empty
	Version   string    // program version
	Directory Directory // nil: only the seeds are joined, without a check
	Log       *slog.Logger

	// For tests. The defaults are the real network and the system's resolver.
	Transport memberlist.Transport
	Lookup    Lookup
}

// Gossip timing. With these values a crash is detected in 2.4 to 3.9 s, and a leave or a metadata change in about 0.2 s.
const (
	probeInterval    = 500 * time.Millisecond
	probeTimeout     = 200 * time.Millisecond
	suspicionMult    = 3
	suspicionMaxMult = 2
	gossipInterval   = 100 * time.Millisecond
	pushPullInterval = 10 * time.Second
	gossipToTheDead  = 30 * time.Second
	dialTimeout      = 3 * time.Second

	rejoinInterval = 10 * time.Second
	rejoinWindow   = time.Hour       // how long to keep trying to rejoin a missing node
	maxRejoins     = 8               // missing nodes to try per round
	loadInterval   = 5 * time.Second // how often load changes are announced
	leaveTime      = 5 * time.Second
	retainTime     = 10 * time.Second // how long a working link overrules gossip; see SetLinkCheck
)

// GossipStats holds the counters of a Gossip.
type GossipStats struct {
	Members     int    // nodes in the view, including this one
	Views       uint64 // changes of the view
	Joins       uint64 // successful joins of seeds and missing nodes
	JoinsFailed uint64 // failed joins: no response, or a different key
	Rejected    uint64 // messages that could not be decrypted, or were of another cluster
	Twins       int64  // other nodes with this node's name
}

// Gossip manages this node's cluster membership with memberlist. It discovers nodes, detects joins, changes and
// failures, and keeps trying to rejoin missing nodes so that partitions heal. It carries only membership data.
type Gossip struct {
	cfg         GossipConfig
	log         *slog.Logger
	list        *memberlist.Memberlist
	logWriter   *logWriter // receives memberlist's log
	ring        *memberlist.Keyring
	id          bridge.NodeID
	view        atomic.Pointer[View]
	meta        atomic.Pointer[[]byte]
	notice      chan struct{} // the members have changed; capacity 1
	announceNow chan struct{} // triggers an immediate announcement of self; capacity 1
	rejoinNow   chan struct{} // capacity 1
	ctx         context.Context
	stop        context.CancelFunc
	tasks       sync.WaitGroup

	joins, failed, rejected atomic.Uint64
	twins                   atomic.Int64

	linked   atomic.Pointer[func(bridge.NodeID) bool]
	retained map[bridge.NodeID]time.Time // since when; only refreshView and watch use it

	keysMu sync.Mutex // ring modifies the slice that it returns
	// updating serializes calls of UpdateNode. It is no mutex, because virtual time stands still while a goroutine waits for one.
	updating chan struct{}

	mu      sync.Mutex
	self    Node
	members map[bridge.NodeID]Node // as reported by memberlist
	left    []bridge.NodeID        // nodes that left gracefully since the last rejoin round
	closed  bool

	contacts map[bridge.NodeID]contact
	lost     []Lost

	draining, withdrawn bool // the causes of the state Draining
}

// Self returns this node.
func (g *Gossip) Self() Node {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.self
}

// View returns the current view of the cluster.
func (g *Gossip) View() *View { return g.view.Load() }

// Stats returns the current counters.
func (g *Gossip) Stats() GossipStats {
	v := g.View()
	return GossipStats{
		Members: len(v.Nodes), Views: v.Version, Joins: g.joins.Load(),
		JoinsFailed: g.failed.Load(), Rejected: g.rejected.Load(), Twins: g.twins.Load(),
	}
}

// Drain announces to the other nodes whether this node is draining.
func (g *Gossip) Drain(on bool) {
	g.setDrainCause(&g.draining, on)
}

// Withdraw announces this node as draining because of a fault, independently of Drain.
func (g *Gossip) Withdraw(on bool) {
	g.setDrainCause(&g.withdrawn, on)
}

func (g *Gossip) setDrainCause(cause *bool, on bool) {
	g.updateSelf(func(n *Node) {
		*cause, n.State = on, Up
		if g.draining || g.withdrawn {
			n.State = Draining
		}
	})
	signal(g.announceNow)
}

// SetLoad sets this node's load class. It is announced within loadInterval.
func (g *Gossip) SetLoad(class uint8) { g.updateSelf(func(n *Node) { n.Load = class }) }

// SetLinks sets the number of other nodes that this node reaches. It is announced within loadInterval.
func (g *Gossip) SetLinks(count int) {
	g.updateSelf(func(n *Node) { n.Links = uint8(min(count, 255)) })
}

// updateSelf modifies this node's metadata.
func (g *Gossip) updateSelf(f func(*Node)) {
	g.mu.Lock()
	defer g.mu.Unlock()
	f(&g.self)
	_ = g.encodeSelf() // only the strings can be too long, and they do not change
}

func (g *Gossip) encodeSelf() error {
	meta, err := appendMeta(nil, g.self)
	if err == nil {
		g.meta.Store(&meta)
	}
	return err
}

// Rekey replaces the accepted keys; the first one encrypts from now on. See ParseKeys for key rotation. Rekey
// cannot turn encryption on or off.
func (g *Gossip) Rekey(keys []Key) error {
	if g.ring == nil || len(keys) == 0 {
		return bridge.Errorf(bridge.NotSupported, "cannot turn gossip encryption on or off while the node is running; restart the node")
	}
	g.keysMu.Lock()
	defer g.keysMu.Unlock()
	for _, k := range keys {
		if err := g.ring.AddKey(k); err != nil {
			return err
		}
	}
	if err := g.ring.UseKey(keys[0]); err != nil {
		return err
	}
	for _, old := range slices.Clone(g.ring.GetKeys()) { // RemoveKey modifies the slice that GetKeys returns
		if !slices.ContainsFunc(keys, func(k Key) bool { return slices.Equal(k, old) }) {
			if err := g.ring.RemoveKey(old); err != nil {
				return err
			}
		}
	}
	return nil
}

// Leave announces this node's departure and stops gossiping. The other nodes do not try to rejoin it.
func (g *Gossip) Leave(ctx context.Context) error {
	wait := leaveTime
	if at, ok := ctx.Deadline(); ok {
		wait = min(wait, max(time.Until(at), time.Millisecond))
	}
	g.mu.Lock()
	closed := g.closed
	g.mu.Unlock()
	if closed {
		return nil
	}
	g.updateSelf(func(n *Node) { g.draining, n.State, n.Leaving = true, Draining, true })
	g.sendLeavingNotice()
	_ = g.broadcastMeta(wait) // a node that misses the update tries to rejoin this one for a while
	err := g.list.Leave(wait)
	return cmp.Or(g.Close(), err)
}

// Close stops gossiping without notifying the other nodes. It is idempotent.
func (g *Gossip) Close() error {
	g.mu.Lock()
	closed := g.closed
	g.closed = true
	g.mu.Unlock()
	if closed {
		return nil
	}
	g.stop()
	err := g.list.Shutdown()
	g.logWriter.end()
	g.tasks.Wait()
	return err
}

// watch rebuilds the view whenever the members change.
func (g *Gossip) watch() {
	for {
		var recheck <-chan time.Time
		if len(g.retained) > 0 {
			recheck = time.After(probeTimeout)
		}
		select {
		case <-recheck:
			g.refreshView()
		case <-g.notice:
			g.refreshView()
		case <-g.ctx.Done():
			return
		}
	}
}

// SetLinkCheck sets a function that reports whether the link to a node works. Such a node stays in the view for
// retainTime after gossip has declared it failed. On a busy host that verdict is often false, and would make all nodes
// close their links to it and reconnect. The time is limited because gossip also removes nodes with a revoked key.
func (g *Gossip) SetLinkCheck(linked func(bridge.NodeID) bool) { g.linked.Store(&linked) }

// retainLinked adds the nodes that SetLinkCheck describes to members.
func (g *Gossip) retainLinked(members map[bridge.NodeID]Node, left []bridge.NodeID) {
	before, linked := g.retained, g.linked.Load()
	g.retained = map[bridge.NodeID]time.Time{}
	for _, n := range g.View().Nodes {
		_, member := members[n.ID]
		vanished := !member && n.ID != g.id && !slices.Contains(left, n.ID)
		if !vanished || linked == nil {
			continue
		}
		if since := cmp.Or(before[n.ID], time.Now()); time.Since(since) < retainTime && (*linked)(n.ID) {
			members[n.ID], g.retained[n.ID] = n, since
		}
	}
}

// refreshView replaces the view if the members have changed.
func (g *Gossip) refreshView() {
	g.mu.Lock()
	members, left := maps.Clone(g.members), slices.Clone(g.left)
	g.mu.Unlock()
	g.retainLinked(members, left)
	nodes := slices.Collect(maps.Values(members))
	slices.SortFunc(nodes, func(a, b Node) int { return cmp.Compare(a.ID, b.ID) })
	old := g.view.Load()
	if slices.Equal(nodes, old.Nodes) {
		return
	}
	g.logChange(old, nodes)
	g.updateLost(old, nodes)
	g.view.Store(&View{Version: old.Version + 1, Nodes: nodes, replaced: make(chan struct{})})
	close(old.replaced)
}

func (g *Gossip) logChange(old *View, nodes []Node) {
	now := &View{Nodes: nodes}
	for _, n := range nodes {
		switch was, known := old.Get(n.ID); {
		case !known && n.ID != g.id:
			g.log.Info("node joined", "remote_node", string(n.ID), "link", n.Link, "version", n.Version)
			if n.Proto != Proto && n.Name != ProbeName {
				g.log.Warn("not linking to a node with an incompatible protocol version", "remote_node", string(n.ID), "proto", n.Proto)
			}
		case known && was.State != n.State:
			g.log.Info("node state changed", "remote_node", string(n.ID), "state", n.State.String())
		}
	}
	for _, n := range old.Nodes {
		if _, there := now.Get(n.ID); !there {
			g.log.Info("node left or failed", "remote_node", string(n.ID), "state", n.State.String())
		}
	}
}

// announce broadcasts changes of this node's metadata: drain changes immediately, others every loadInterval.
// told is the metadata that memberlist started with.
func (g *Gossip) announce(told []byte) {
	timer := time.NewTicker(loadInterval)
	defer timer.Stop()
	for {
		select {
		case <-g.announceNow:
		case <-timer.C:
		case <-g.ctx.Done():
			return
		}
		if meta := *g.meta.Load(); !slices.Equal(meta, told) {
			told = meta
			if err := g.broadcastMeta(time.Second); err != nil {
				g.log.Debug("could not broadcast this node's metadata", "err", err)
			}
			signal(g.notice)
		}
	}
}

// broadcastMeta broadcasts this node's metadata.
func (g *Gossip) broadcastMeta(wait time.Duration) error {
	g.updating <- struct{}{}
	defer func() { <-g.updating }()
	return g.list.UpdateNode(wait)
}

// signal does a non-blocking send on a channel of capacity 1.
func signal(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default: // a signal is already pending
	}
}
