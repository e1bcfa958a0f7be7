package doctor

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"

	"dragoman/bridge/store"
	"dragoman/cluster"
	"dragoman/cluster/link"
	"dragoman/cluster/membership"
	"dragoman/dialects"
)

// checkPeers checks the ports, the links and the database of the running nodes.
func checkPeers(ctx context.Context, c *checkup, nodes []membership.Node) []Finding {
	self, _ := c.cfg.Cluster.NodeName() // without a name, no node is this one
	peers := slices.DeleteFunc(slices.Clone(nodes), func(n membership.Node) bool { return n.Proto == 0 || n.Name == self })
	found := make([]Finding, len(peers))
	var probes sync.WaitGroup
	for i, n := range peers {
		probes.Go(func() { found[i] = checkPeer(ctx, c.cfg.Cluster, n) })
	}
	probes.Wait()
	return slices.Concat(found, checkOwnLink(ctx, c), checkSharedStore(c, peers))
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
	err := probeLink(ctx, s, n.Name, n.Link)
	if errors.Is(err, link.ErrStalled) { // a busy host can stall once
		err = probeLink(ctx, s, n.Name, n.Link)
	}
	switch {
	case errors.Is(err, link.ErrStalled):
		return Finding{what, "fail", "no link to " + n.Link + ": " + err.Error(), "set the MTU of both hosts' interfaces to that of the network between them, or clamp the TCP MSS"}
	case err != nil:
		return Finding{what, "fail", "the link handshake with " + n.Link + " failed: " + err.Error(), "check cluster.key_file and the certificates in cluster.link on both nodes, and reload them"}
	}
	return Finding{what, "ok", "accepts connections at " + n.Gossip + " and " + n.Link + ", and the link carries large packets", ""}
}

// checkOwnLink finds a running node that still uses an invalid link certificate after its file was renewed.
func checkOwnLink(ctx context.Context, c *checkup) []Finding {
	s := c.cfg.Cluster
	name, err := s.NodeName()
	if err != nil || !c.running || s.Link.CertFile == "" {
		return nil
	}
	if err := probeLink(ctx, s, name, dialects.Reachable(s.Link.Listen)); err != nil && strings.Contains(err.Error(), "certificate") { // gRPC has only the text
		return []Finding{{"cluster.link", "fail", "the link handshake with this node failed: " + err.Error(), `if the certificate files are valid, run "dragoman node reload"`}}
	}
	return nil
}

// probeLink runs link.Probe with this node's identity.
func probeLink(ctx context.Context, s cluster.Settings, name, address string) error {
	identity, err := s.LoadIdentity()
	if err != nil {
		return err
	}
	dialing, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	conn, err := dial(dialing, "tcp", address)
	if err != nil {
		return err
	}
	return link.Probe(ctx, conn, identity, name)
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
	return []Finding{{"store.url", "fail", "these running nodes use another database: " + strings.Join(missing, ", "), "give all nodes the same store.url, or give a copy its own cluster.name or cluster.key_file"}}
}
