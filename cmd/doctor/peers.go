package doctor

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"

	"dragoman/bridge/store"
	"dragoman/cluster"
	"dragoman/cluster/membership"
)

// checkPeers checks the ports and the database of the running nodes.
func checkPeers(ctx context.Context, c *checkup, nodes []membership.Node) []Finding {
	self, _ := c.cfg.Cluster.NodeName() // without a name, no node is this one
	peers := slices.DeleteFunc(slices.Clone(nodes), func(n membership.Node) bool { return n.Proto == 0 || n.Name == self })
	found := make([]Finding, len(peers))
	var probes sync.WaitGroup
	for i, n := range peers {
		probes.Go(func() { found[i] = checkPeer(ctx, c.cfg.Cluster, n) })
	}
	probes.Wait()
	return append(found, checkSharedStore(c, peers)...)
}

func checkPeer(ctx context.Context, s cluster.Settings, n membership.Node) Finding {
	what := "node " + n.Name
	if !n.Compatible() {
		return Finding{what, "fail", "runs version " + n.Version + ", which cannot form a cluster with this one", "upgrade one release at a time, or stop all nodes first"}
	}
	for _, port := range []struct{ name, address, key, own string }{
		{"gossip", n.Gossip, "cluster.advertise", s.Advertise}, {"link", n.Link, "cluster.link.advertise", s.Link.Advertise},
	} {
		if port.own == port.address {
			return Finding{port.key, "fail", port.own + " is the address of " + what, "set it to an address of this host, or remove it"}
		}
		if err := tryConnect(ctx, port.address, nil); err != nil {
			return Finding{what, "fail", "cannot connect to its " + port.name + " port: " + err.Error(), "open " + port.address + " for TCP from this host, or correct " + port.key + " on that node"}
		}
	}
	return Finding{what, "ok", "accepts connections at " + n.Gossip + " and " + n.Link, ""}
}

// checkSharedStore checks that the running nodes are registered in this node's database.
func checkSharedStore(c *checkup, peers []membership.Node) []Finding {
	var missing []string
	for _, n := range peers {
		registers := n.Capacity.Known && !n.Capacity.NoStore // a starting node has not registered yet
		unregistered := c.storeErr == nil && registers && !slices.Contains(c.storeNodes, n.Name)
		if errors.Is(c.storeErr, store.ErrNoStore) || unregistered {
			missing = append(missing, n.Name)
		}
	}
	if len(missing) == 0 {
		return nil
	}
	return []Finding{{"store.url", "fail", "these running nodes use another database: " + strings.Join(missing, ", "), "give all nodes the same store.url"}}
}
