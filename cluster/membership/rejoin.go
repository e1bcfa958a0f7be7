package membership

import (
	"context"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"dragoman/bridge"
)

// Directory decides which nodes to join.
type Directory interface {
	// Addresses returns gossip addresses in addition to the seeds.
	Addresses(ctx context.Context) []string
	// MayJoin reports whether to join the node at addr, which knows the given members. It may block. It is not called
	// for former members.
	MayJoin(ctx context.Context, addr string, members []Node) bool
}

// Rejoin starts the next attempt to join the seeds and the Directory's nodes early.
func (g *Gossip) Rejoin() { signal(g.rejoinNow) }

// rejoin periodically joins the seeds and the missing former members. Without it, a partition that lasts longer
// than gossipToTheDead never heals.
func (g *Gossip) rejoin() {
	ticker := time.NewTicker(rejoinInterval)
	defer ticker.Stop()
	was := map[bridge.NodeID]sighting{}
	twins := map[bridge.NodeID]bool{}
	for {
		g.joinMissing(was)
		select {
		case <-ticker.C:
			twins = g.findDuplicateNames(twins)
		case <-g.rejoinNow:
		case <-g.ctx.Done():
			return
		}
	}
}

// sighting is a node and when it was last a member.
type sighting struct {
	Node
	last time.Time
}

// joinMissing joins the seeds and former members that are not in the view, and waits for the results.
func (g *Gossip) joinMissing(was map[bridge.NodeID]sighting) {
	view := g.View()
	here := map[string]bool{}
	now := time.Now()
	for _, n := range view.Nodes {
		here[n.Gossip] = true
		if n.ID != g.id {
			was[n.ID] = sighting{n, now}
		}
	}
	g.mu.Lock()
	for _, id := range g.left {
		delete(was, id)
	}
	g.left = nil
	g.mu.Unlock()
	targets := resolve(g.ctx, g.cfg.Seeds, g.cfg.Lookup, func(seed string, err error) {
		g.log.Warn("could not resolve a cluster seed", "seed", seed, "err", err)
	})
	if g.cfg.Directory != nil {
		targets = append(targets, pickSome(slices.DeleteFunc(g.cfg.Directory.Addresses(g.ctx), func(addr string) bool { return here[addr] }))...)
	}
	former := missing(was, view, now)
	targets = append(targets, former...)
	slices.Sort(targets)
	targets = slices.DeleteFunc(slices.Compact(targets), func(addr string) bool { return here[addr] })
	var all sync.WaitGroup
	for _, addr := range targets {
		all.Go(func() { g.join(addr, slices.Contains(former, addr)) })
	}
	all.Wait()
}

// missing returns the addresses of up to maxRejoins missing nodes. It deletes nodes that have restarted or have
// been missing for longer than rejoinWindow.
func missing(was map[bridge.NodeID]sighting, view *View, now time.Time) (addrs []string) {
	for id, s := range was {
		_, here := view.Get(id)
		restarted := slices.ContainsFunc(view.Nodes, func(n Node) bool { return n.Name == s.Name && n.ID > id })
		switch {
		case here:
		case restarted || now.Sub(s.last) > rejoinWindow:
			delete(was, id)
		default:
			addrs = append(addrs, s.Gossip)
		}
	}
	return pickSome(addrs)
}

// pickSome returns up to maxRejoins random addresses.
func pickSome(addrs []string) []string {
	rand.Shuffle(len(addrs), func(i, j int) { addrs[i], addrs[j] = addrs[j], addrs[i] })
	return addrs[:min(len(addrs), maxRejoins)]
}

// peek calls the function peek with this node's current keys.
func (g *Gossip) peek(addr string) ([]Node, error) {
	var keys [][]byte
	if g.ring != nil {
		g.keysMu.Lock()
		keys = slices.Clone(g.ring.GetKeys())
		g.keysMu.Unlock()
	}
	return peek(addr, g.cfg.Cluster, keys, g.cfg.Transport)
}

func (g *Gossip) join(addr string, former bool) {
	if g.ctx.Err() != nil {
		return
	}
	var err error
	if g.cfg.Directory != nil && !former {
		var members []Node
		if members, err = g.peek(addr); err == nil && !g.cfg.Directory.MayJoin(g.ctx, addr, members) {
			return
		}
	}
	if err == nil {
		_, err = g.list.Join([]string{addr})
	}
	if err != nil {
		g.failed.Add(1)
		g.log.Warn("could not join a cluster node: it is unreachable or uses a different gossip key", "addr", addr, "err", err)
		return
	}
	g.joins.Add(1)
}

// findDuplicateNames returns the other nodes that have this node's name. It warns only about those also seen in
// the previous round, because a restarted node briefly appears twice.
func (g *Gossip) findDuplicateNames(before map[bridge.NodeID]bool) map[bridge.NodeID]bool {
	now := map[bridge.NodeID]bool{}
	count := 0
	for _, n := range g.View().Nodes {
		if n.Name != g.cfg.Node || n.ID == g.id {
			continue
		}
		_, known := before[n.ID]
		if now[n.ID] = known; known {
			count++
			if !before[n.ID] {
				g.log.Warn("two nodes have the same name; change cluster.node on one of them", "remote_node", string(n.ID), "gossip", n.Gossip)
			}
		}
	}
	g.twins.Store(int64(count))
	return now
}
