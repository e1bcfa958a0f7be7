package doctor

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"strings"
	"time"

	"dragoman/cluster"
	"dragoman/cluster/link"
	"dragoman/cluster/membership"
)

// checkCluster checks the cluster's keys, advertised addresses and seeds.
func checkCluster(ctx context.Context, c *checkup) []Finding {
	s := c.cfg.Cluster
	if !s.Enabled() {
		return nil
	}
	found := append(checkKeys(s), checkLinkIdentity(s, c.now)...)
	for _, a := range []struct{ key, listen, address string }{{"cluster.advertise", s.Bind, s.Advertise}, {"cluster.link.advertise", s.Link.Listen, s.Link.Advertise}} {
		if a.address != "" {
			found = append(found, checkOwnAddress(ctx, c, a.key, a.listen, a.address))
		}
	}
	seeds, nodes := checkSeeds(ctx, s)
	return slices.Concat(found, checkLostAddress(ctx, c), seeds, checkDuplicateName(s, nodes, c.running), checkPeers(ctx, c, nodes))
}

// checkLostAddress reports a running node whose address is gone. The other checks cannot find that, because they use the
// host's present address. The node names the loss in /readyz, also while it is ready.
func checkLostAddress(ctx context.Context, c *checkup) []Finding {
	if !c.running {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, c.admin+"/readyz", http.NoBody)
	if err != nil {
		return nil
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return nil // checkNode reports it
	}
	defer response.Body.Close()
	text, _ := io.ReadAll(io.LimitReader(response.Body, 1<<16))
	_, rest, lost := strings.Cut(string(text), cluster.AddressLost)
	if !lost {
		return nil
	}
	address, _, _ := strings.Cut(rest, ";")
	return []Finding{{"cluster address", "fail", cluster.AddressLost + address + ", so other nodes cannot reach it", cluster.AddressLostAdvice}}
}

func checkKeys(s cluster.Settings) []Finding {
	const what = "cluster.key_file"
	if s.KeyFile == "" {
		return []Finding{{what, "ok", "not set: only nodes on this host can join", ""}}
	}
	keys, err := membership.ReadKeys(s.KeyFile)
	if err != nil {
		return []Finding{{what, "fail", errorCause(err), "generate a key with \"openssl rand -base64 32\"; the file must be the same on all nodes, and readable by the user that runs the node"}}
	}
	if info, err := os.Stat(s.KeyFile); err == nil && (info.Mode().Perm()&0o007 != 0 || isSharedWithGroup(info)) {
		return []Finding{{what, "warn", "other users of this host can read the key and join the cluster", restrictAdvice(s.KeyFile, info, "chmod 600 ")}}
	}
	return []Finding{{what, "ok", fmt.Sprintf("readable; keys: %d", len(keys)), ""}}
}

// checkLinkIdentity loads the certificate for links between nodes, as the node does at start-up, and checks its dates.
func checkLinkIdentity(s cluster.Settings, now time.Time) []Finding {
	name, err := s.NodeName()
	if err != nil || s.Link.CertFile == "" {
		return nil
	}
	identity, err := link.FromFiles(name, s.Link.CertFile, s.Link.PrivateKeyFile, s.Link.CAFile)
	if err != nil {
		return []Finding{{"cluster.link.cert_file", "fail", err.Error(), "use a certificate for the name " + name + " from the CA in cluster.link.ca_file"}}
	}
	const what, renewal = "cluster.link.cert_file", `renew it, and run "dragoman node reload"`
	chain := identity.Chain()
	found := []Finding{checkValidity(what, chain[0], now, renewal)}
	for _, issuer := range chain[1:] {
		if f := checkValidity("issuer of "+what, issuer, now, renewal); f.Grade != "ok" || issuer.NotAfter.Before(chain[0].NotAfter) {
			found = append(found, f)
		}
	}
	return found
}

// checkSeeds probes each seed with the gossip key, and returns the nodes that they know. That includes this one if it runs.
func checkSeeds(ctx context.Context, s cluster.Settings) (found []Finding, nodes []membership.Node) {
	const what = "cluster.seeds"
	if len(s.Seeds) == 0 {
		return []Finding{{what, "warn", "not set: this node waits for other nodes to contact it", "unless this is the first node, list some other nodes, or a DNS name that resolves to all of them"}}, nil
	}
	ctx, cancel := context.WithTimeout(ctx, 15*time.Second)
	defer cancel()
	for _, seed := range s.Seeds {
		others, err := cluster.Probe(ctx, s, seed)
		if err != nil {
			found = append(found, Finding{
				what, "warn", seed + ": " + errorCause(err),
				"if a node is running there, check that it has the same gossip key and cluster.name, and that the port is open for TCP and UDP",
			})
			continue
		}
		found = append(found, Finding{what, "ok", fmt.Sprintf("%s is reachable and knows %d nodes", seed, len(others)), ""})
		nodes = append(nodes, others...)
	}
	slices.SortFunc(nodes, func(a, b membership.Node) int { return cmp.Compare(a.ID, b.ID) })
	return found, slices.CompactFunc(nodes, func(a, b membership.Node) bool { return a.ID == b.ID })
}

// checkDuplicateName warns if another node has this node's name.
func checkDuplicateName(s cluster.Settings, others []membership.Node, running bool) []Finding {
	name, err := s.NodeName()
	if err != nil {
		return nil
	}
	var at []string
	for _, n := range others {
		if n.Name == name {
			at = append(at, n.Gossip)
		}
	}
	if len(at) == 0 || running && len(at) == 1 {
		return nil
	}
	return []Finding{{"cluster.node", "warn", name + " is already the name of the node at " + strings.Join(at, ", "), "give each node a unique cluster.node"}}
}
