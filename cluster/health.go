package cluster

import (
	"cmp"
	"context"
	"time"

	"dragoman/bridge"
	"dragoman/cluster/link"
	"dragoman/cluster/membership"
)

// cutOffBeats is how many heartbeat intervals a member must be unreachable before that affects readiness. Gossip
// removes a failed node sooner, and spreads the members' link counts in that time.
const cutOffBeats = 10

// Faults returns the members to which this node has no direct link.
func (h *Host) Faults() []link.Fault { return h.mesh.Faults() }

// Detoured reports whether the link to a node is routed through a third node.
func (h *Host) Detoured(id bridge.NodeID) bool { return h.mesh.Detoured(id) }

// CheckLinks returns an error if this node should get no new clients, because it cannot reach a running member by
// any route and would run its own copies of that member's rooms. Of two such nodes, the one with more links stays
// ready, or else the one with the smaller ID. CheckLinks also reports the faults that WatchRegistry finds.
func (h *Host) CheckLinks() error {
	r := h.registry.Load()
	if err := cmp.Or(r.unready, r.joining); err != nil {
		return err
	}
	return h.checkMembers(cutOffBeats * h.cfg.Beat)
}

// checkMembers is the part of CheckLinks for the members that have been unreachable for the given time.
func (h *Host) checkMembers(unreachable time.Duration) error {
	view, own := h.cfg.Members.View(), h.cfg.Members.Self().Links
	for _, f := range h.mesh.Faults() {
		n, known := view.Get(f.Node)
		if !known || n.State != membership.Up || f.For < unreachable {
			continue
		}
		if n.Links > own || n.Links == own && n.ID < h.self {
			return bridge.Errorf(bridge.Unavailable, "no cluster link to %s; check the firewall for %s, the MTU, and the keys or certificates", n.Name, n.Link)
		}
	}
	return nil
}

// CertificateDeadlines returns the deadlines of the link certificate in use and its issuers.
func (h *Host) CertificateDeadlines() link.Deadlines {
	return link.DeadlinesOf(h.mesh.Identity().Chain()...)
}

// IsJoining reports whether this node has yet to link with the nodes that were running when it started.
func (h *Host) IsJoining() bool { return h.registry.Load().joining != nil }

// Inspect returns the link faults and key IDs of all reachable nodes, including this one.
func (h *Host) Inspect(ctx context.Context) map[bridge.NodeID]link.Inspected {
	return requestAll[link.Inspected](ctx, h, h.usableNodes(false), link.Inspect{})
}

func (h *Host) answerInspect(_ context.Context, _ bridge.NodeID, q link.Inspect) (any, error) {
	is := link.Inspected{Faults: h.mesh.Faults(), Split: h.local.ListSplitRooms(q.SplitWithin)}
	if r := h.registry.Load(); time.Since(r.renewed) < RegistryLease/2 {
		is.Registered, is.Oldest = r.sharing.size, r.sharing.oldest
	}
	if ids := h.keyIDs.Load(); ids != nil {
		is.Keys = *ids
	}
	return is, nil
}

// hasEdges reports whether other nodes have clients in this node's rooms.
func (h *Host) hasEdges() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return len(h.edges) > 0
}
