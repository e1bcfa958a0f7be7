package doctor

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"dragoman/dialects/all"
)

var errOtherNode = errors.New("it reaches a different node")

// An endpoint is a URL at which clients reach the shared listener.
type endpoint struct {
	key    string // the configuration key that defines it
	url    url.URL
	byHost bool // the node selects a dialect by the Host header
}

func (e endpoint) root() string { return strings.TrimSuffix(e.url.String(), "/") }

// checkEndpoints checks http.public_url and the dialects' host names. node is the ID of this node.
func checkEndpoints(ctx context.Context, c *checkup, node string) []Finding {
	public := c.publicEndpoints().Public
	if public == nil {
		return nil
	}
	at := func(key, host string) endpoint {
		if public.Port() != "" {
			host = net.JoinHostPort(host, public.Port())
		}
		return endpoint{key, url.URL{Scheme: public.Scheme, Host: host}, true}
	}
	found := endpoint{"http.public_url", *public, false}.check(ctx, c, node)
	reached := found[0].Grade == "ok"
	for _, d := range c.cfg.Dialects {
		for _, host := range d.Hosts {
			if d.Enabled {
				found = append(found, at("dialects."+d.Name+".hosts", host).check(ctx, c, node)...)
			}
		}
	}
	if _, err := netip.ParseAddr(public.Hostname()); err == nil || !reached || public.Hostname() == "localhost" {
		return found
	}
	for _, e := range all.List() {
		if name := e.New().Name(); e.Label != "" && c.dialectEnabled(name) {
			found = append(found, asWarnings(at("dialects."+name, e.Label+"."+public.Hostname()).check(ctx, c, node), e.Title)...)
		}
	}
	return found
}

// asWarnings lowers the failures of a name that a dialect's clients derive: they can also connect without it.
func asWarnings(found []Finding, dialect string) []Finding {
	for i, f := range found {
		if f.Grade == "fail" {
			found[i].Grade, found[i].Text = "warn", f.Text+" ("+dialect+" clients connect to this name when they open a link)"
		}
	}
	return found
}

// check connects to each address of the endpoint. The first finding is "ok" if one of them works.
func (e endpoint) check(ctx context.Context, c *checkup, node string) []Finding {
	ips, err := c.resolve(ctx, e.url.Hostname())
	if err != nil {
		return []Finding{{e.key, "fail", e.root() + " does not reach this node: " + err.Error(), "create a DNS record for " + e.url.Hostname() + ", or correct " + e.key}}
	}
	var found, stale []Finding
	var cause error
	for _, ip := range ips {
		r := route{ip, &tls.Config{RootCAs: c.roots, MinVersion: tls.VersionTLS12}}
		seen, err := r.whoami(ctx, e.root())
		if err == nil && seen.Node != node && !c.cfg.Cluster.Enabled() {
			err = errOtherNode
		}
		switch {
		case err != nil:
			stale = append(stale, e.describeStale(ip, err))
			if cause == nil || hasResponded(err) {
				cause = err
			}
		case found == nil:
			found = e.checkReply(ctx, c, r, seen)
		}
	}
	if found == nil {
		return []Finding{e.describeFailure(c, cause)}
	}
	return slices.Concat(found, stale)
}

// resolve returns the addresses of a host. For localhost, which has no DNS records, it leaves the choice to the dialer.
func (c *checkup) resolve(ctx context.Context, host string) ([]string, error) {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	switch {
	case host == "localhost":
		return []string{host}, nil
	case c.lookup != nil:
		return c.lookup(ctx, host)
	}
	return net.DefaultResolver.LookupHost(ctx, host)
}

// hasResponded reports whether a probe failed although a server responded.
func hasResponded(err error) bool {
	_, rejected := errors.AsType[*tls.CertificateVerificationError](err)
	return rejected || errors.Is(err, errOtherServer) || errors.Is(err, errOtherNode)
}

// describeStale reports an address that fails while another works. Clients try the next address only if they
// cannot connect, so a response from the wrong server is worse than none.
func (e endpoint) describeStale(ip string, err error) Finding {
	f := Finding{"dns", "warn", e.url.Hostname() + " also resolves to " + ip + ", which fails: " + err.Error(), "remove the DNS record if it is stale, or serve this node at that address too"}
	if hasResponded(err) {
		f.Grade = "fail"
	}
	return f
}

func (e endpoint) describeFailure(c *checkup, err error) Finding {
	if rejected, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		return describeRejection(e.url.Hostname(), rejected)
	}
	advice := "point the DNS record at the reverse proxy, and the proxy at http.listen (" + c.cfg.HTTP.Listen + "), or correct " + e.key
	if e.byHost {
		advice = "add " + e.url.Hostname() + " to the reverse proxy's server names, " + advice
	}
	if len(c.cfg.HTTP.AllowFrom) > 0 {
		advice += "; http.allow_from must include the proxy's address"
	}
	if errors.Is(err, errOtherNode) {
		return Finding{e.key, "fail", e.root() + " reaches a different node", advice}
	}
	return Finding{e.key, "fail", e.root() + " does not reach this node: " + err.Error(), advice}
}

// checkReply checks a route that reaches the node.
func (e endpoint) checkReply(ctx context.Context, c *checkup, r route, seen reply) []Finding {
	if host := (&url.URL{Host: seen.Host}).Hostname(); e.byHost && host != "" && !strings.EqualFold(host, e.url.Hostname()) {
		return []Finding{{
			e.key, "fail", "the reverse proxy at " + e.root() + " replaces the host name with " + host + ", so the node cannot select the dialect",
			"make the proxy forward the Host header",
		}}
	}
	if err := r.probeWebSocket(ctx, e.root()); err != nil {
		return []Finding{{
			e.key, "fail", "clients cannot connect: the reverse proxy at " + e.root() + " does not forward WebSockets: " + err.Error(),
			"make the proxy forward the headers Upgrade and Connection: see docs/reference/proxy-and-tls.md, or generate its configuration with \"dragoman config init --proxy\"",
		}}
	}
	found := []Finding{{e.key, "ok", e.root() + " reaches this node, including WebSockets (checked from inside)", ""}}
	if e.url.Scheme == "https" && seen.Scheme != "https" {
		found = append(found, Finding{
			e.key, "warn", "the reverse proxy does not report that clients use HTTPS, or is not trusted",
			"make the proxy send X-Forwarded-Proto, and add its address to http.trusted_proxies",
		})
	}
	if seen.tls != nil {
		found = append(found, checkServedExpiry(e.url.Hostname(), seen.tls.PeerCertificates[0], c.now))
	}
	return append(found, checkPolicies(e.url.Scheme+"://"+e.url.Host, seen.header)...)
}
