package serve

import (
	"cmp"
	"net"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"dragoman/cmd/serve/listen"
	"dragoman/config"
)

// sharesPort reports whether http.listen also serves ICE-TCP and TURN.
func sharesPort(cfg *config.Config) bool {
	return cfg.HTTP.MediaPort > 0 || cfg.HTTP.MediaPort == 0 && cfg.TLS.Mode != "off"
}

// nodeURL returns the URL that leads to this node and no other. It is empty if there is none.
func nodeURL(cfg *config.Config) *url.URL {
	root := cfg.Load.NodeURL
	if !cfg.Cluster.Enabled() {
		root = cmp.Or(cfg.HTTP.PublicURL, root)
	}
	u, _ := url.Parse(root) // validated
	return u
}

// sharedPort returns the port at which clients reach the media of http.listen, or 0.
func sharedPort(cfg *config.Config, bound string) uint16 {
	switch own := nodeURL(cfg); {
	case !sharesPort(cfg):
		return 0
	case cfg.HTTP.MediaPort > 0:
		return uint16(cfg.HTTP.MediaPort)
	case own.Scheme == "https":
		return cmp.Or(listen.PortOf(own.Host), 443)
	}
	return listen.PortOf(bound)
}

// sharedTURNAddr returns the address of TURN over TLS on http.listen, or "". Clients verify its host with the
// certificate, so names precede IP addresses.
func (e *env) sharedTURNAddr(bound string) string {
	port := sharedPort(&e.cfg, bound)
	if port == 0 {
		return ""
	}
	public, _ := url.Parse(e.cfg.HTTP.PublicURL) // validated
	names := []string{nodeURL(&e.cfg).Hostname(), e.cfg.Media.TURN.Host}
	if slices.Contains(e.certificateNames(), e.cfg.Media.TURN.Host) { // the public name may lead to a CDN
		slices.Reverse(names)
	}
	if nodeURL(&e.cfg).Host == "" {
		names = append(append(names, public.Hostname()), e.certificateNames()...)
	}
	names = slices.DeleteFunc(names, func(name string) bool { return net.ParseIP(name) != nil || strings.HasPrefix(name, "*") })
	fallback, _, _ := net.SplitHostPort(advertisedTURNAddr(&e.cfg, bound))
	return net.JoinHostPort(cmp.Or(cmp.Or(names...), nodeURL(&e.cfg).Hostname(), fallback), strconv.Itoa(int(port)))
}

func unidentifiedMetrics() []metric[listen.UnidentifiedStats] {
	type u = listen.UnidentifiedStats
	return []metric[u]{
		newMetric(gauge, "unidentified_connections", "Connections to the port shared with media that have started neither a request nor media.", func(s u) int64 { return s.Open }),
		newMetric(counter, "unidentified_expired_total", "Unidentified connections closed after http.header_timeout, including browsers' spare ones.", func(s u) int64 { return s.Expired }),
		newMetric(counter, "unidentified_evicted_total", "Unidentified connections closed because of http.max_unidentified.", func(s u) int64 { return s.Evicted }),
	}
}
