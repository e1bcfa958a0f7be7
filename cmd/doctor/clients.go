package doctor

import (
	"bufio"
	"context"
	"crypto/tls"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"dragoman/cmd/serve"
	"dragoman/dialects"
)

// checkClients connects as a client would: through http.public_url, and to the advertised media and TURN
// addresses. If no node is running, a dry run opens the ports temporarily.
func checkClients(ctx context.Context, c *checkup) []Finding {
	r, err := serve.StartDryRun(ctx, c.cfg, c.running)
	if err != nil {
		if c.failed { // probably the same cause
			return []Finding{{"clients", "warn", "could not test client connectivity: " + err.Error(), ""}}
		}
		return []Finding{{"start-up", "fail", "the node cannot start: " + err.Error(), "correct this key or file; do not restart a running node before that"}}
	}
	defer func() { _ = r.Close() }() // the results are complete by then
	found := checkPublic(ctx, c, r)
	arrived := r.Arrived
	if c.running {
		arrived = func() uint64 {
			return scrapeMetric(ctx, c.admin, `dragoman_media_dropped_packets_total{reason="unknown"}`)
		}
	}
	paths := checkPaths(ctx, c, r)
	if !c.running && c.cfg.TLS.Mode == "acme" && c.cfg.Media.TURN.CertFile == "" { // no certificate yet
		r.TURN = slices.DeleteFunc(r.TURN, func(l serve.TURNListener) bool { return l.Transport == "tls" })
	}
	return slices.Concat(found, checkMedia(ctx, r, arrived), checkTURN(ctx, r), paths, []Finding{{
		"clients", "ok", "connections were checked only from inside, from this host: firewalls, NAT and DNS may differ for clients",
		"to check from outside, join a meeting from another network",
	}})
}

// probeTimeout limits each network probe.
const probeTimeout = 5 * time.Second

// checkPublic checks that HTTP requests and WebSockets reach the node through http.public_url and load.node_url.
func checkPublic(ctx context.Context, c *checkup, r *serve.DryRun) []Finding {
	what, root := "http.public_url", c.cfg.HTTP.PublicURL
	if root == "" {
		what, root = "load.node_url", c.cfg.Load.NodeURL
	}
	public, err := url.Parse(root)
	if root == "" || err != nil {
		return nil
	}
	var node string
	switch {
	case !c.running && c.cfg.TLS.Mode == "acme":
		return []Finding{{what, "warn", "not tested: only a running node has its ACME certificate", "start the node, and run \"dragoman doctor\" again"}}
	case !c.running:
		node = r.Node()
	default:
		here := url.URL{Scheme: "http", Host: dialects.Reachable(c.cfg.HTTP.Listen)}
		if c.cfg.TLS.Mode != "off" {
			here.Scheme = "https"
		}
		// With ACME, the node selects its certificate by SNI.
		direct, err := route{tls: &tls.Config{ServerName: public.Hostname(), InsecureSkipVerify: true}}.whoami(ctx, here.String()) // the node is local, and no secret is sent
		if err != nil {
			return []Finding{{what, "warn", "the running node did not report its ID: " + err.Error(), "restart the node if http.listen or tls.mode has changed; http.allow_from must include this host"}}
		}
		node = direct.Node
	}
	if c.cfg.HTTP.PublicURL == "" {
		return checkNodeURL(ctx, c, node)
	}
	return append(checkEndpoints(ctx, c, node), checkNodeURL(ctx, c, node)...)
}

// checkNodeURL checks that redirected clients reach the node with the given ID.
func checkNodeURL(ctx context.Context, c *checkup, node string) []Finding {
	const what, advice = "load.node_url", "other nodes redirect clients to this URL: it must lead to this node's http.listen"
	root := strings.TrimSuffix(c.cfg.Load.NodeURL, "/")
	if root == "" {
		return nil
	}
	seen, err := route{tls: &tls.Config{RootCAs: c.roots}}.whoami(ctx, root)
	switch {
	case err != nil:
		return []Finding{{what, "fail", root + " does not reach this node: " + err.Error(), advice}}
	case seen.Node != node:
		return []Finding{{what, "fail", root + " reaches another node", advice}}
	}
	return []Finding{{what, "ok", root + " reaches this node", ""}}
}

// scrapeMetric returns the value of a running node's series, or 0 on error.
func scrapeMetric(ctx context.Context, admin, series string) (n uint64) {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, admin+"/metrics", http.NoBody)
	if err != nil {
		return 0
	}
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	answer, err := client.Do(r)
	if err != nil {
		return 0
	}
	defer answer.Body.Close()
	for lines := bufio.NewScanner(answer.Body); lines.Scan(); {
		if value, ok := strings.CutPrefix(lines.Text(), series+" "); ok {
			count, _ := strconv.ParseFloat(value, 64)
			n = uint64(count)
		}
	}
	return n
}
