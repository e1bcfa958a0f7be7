package config

import (
	"net/url"
	"strings"
)

// Capacity is what the node can carry, and the load at which it refuses clients. The load is the largest of four
// fractions: of cores, of bandwidth_mbit, of runtime.gomemlimit and of limits.connections.
type Capacity struct {
	// Number of CPU cores that the node may use. 0: all that the host or container provides; negative: CPU use is
	// ignored, and overload does not reduce video.
	Cores float64
	// Outgoing bandwidth for media, to clients and other nodes, in Mbit/s. 0: bandwidth is ignored.
	BandwidthMbit float64
	// Load at which the node refuses new meetings, and prefers that new clients use another node. Above 0, at most 1.
	Busy float64
	// Load at which the node also refuses late joiners. Returning participants are always admitted. From busy to 1.
	Full float64
	// URL at which clients reach this node's shared listener, bypassing the load balancer. Busy and draining nodes
	// redirect Ahoy and asn clients to it. Empty: no client is redirected to this node.
	NodeURL string
}

// maxNodeURL is membership.MaxURL: the URL must fit into the gossip metadata.
const maxNodeURL = 128

func (l Capacity) check(p *Problems) {
	if l.BandwidthMbit < 0 {
		p.addf("load.bandwidth_mbit", "must not be negative")
	}
	for key, v := range map[string]float64{"load.busy": l.Busy, "load.full": l.Full} {
		if v <= 0 || v > 1 {
			p.addf(key, "%v is not above 0 and at most 1: write 75%% as 0.75", v)
		}
	}
	if l.Busy > l.Full && l.Busy <= 1 {
		p.addf("load.busy", "must not be greater than load.full (%v)", l.Full)
	}
	if l.NodeURL == "" {
		return
	}
	if !isOriginURL(l.NodeURL) || len(l.NodeURL) > maxNodeURL {
		p.addf("load.node_url", "is not a URL like https://node1.example.org, of at most %d bytes", maxNodeURL)
	}
}

// isOriginURL reports whether text has only an HTTP scheme, a host and a port.
func isOriginURL(text string) bool {
	u, err := url.Parse(text)
	return err == nil && u.Host != "" && (u.Scheme == "http" || u.Scheme == "https") && strings.TrimSuffix(text, "/") == u.Scheme+"://"+u.Host
}
