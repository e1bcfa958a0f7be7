package dialects

import (
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
)

// PublicEndpoints describes how clients reach a dialect, including through a reverse proxy. Cards, links, emails
// and pages all use it. The zero value derives URLs from each request.
type PublicEndpoints struct {
	Public  *url.URL // public URL of the shared listener (http.public_url); if nil, the request's host is used
	TLS     bool     // whether the listeners terminate TLS themselves
	Prefix  string   // the dialect's prefix on the shared listener, with slashes at both ends
	Hosts   []string // host names on the shared listener whose root belongs to the dialect
	Label   string   // see Route
	NoLobby bool     // the shared listener serves no lobby
	// HasCertificate reports whether the node has a configured certificate for a host name. It may be nil.
	HasCertificate func(host string) bool
	// Bound returns the bound addresses of the shared listener and of the dialect's own listener, each empty if
	// there is none. It may be nil.
	Bound func() (shared, own string)
}

// JoinMethod is a route by which clients reach a dialect.
type JoinMethod struct {
	How  string // description for users
	Root url.URL
}

// Root returns the http or https URL of the dialect's root, with a trailing slash. It uses the same route as the
// request r. If r is nil, it uses the configured route, and returns nil if there is no configuration.
func (e PublicEndpoints) Root(r *http.Request) *url.URL {
	root := e.Shared(r)
	switch {
	case root == nil:
		return nil
	case r == nil && len(e.Hosts) > 0:
		root.Host = withPort(e.Hosts[0], root.Port())
	case r != nil && e.hasHost(requestRoot(r).Hostname()):
		root.Host = withPort(requestRoot(r).Hostname(), root.Port())
	case r != nil && (e.Prefix == "" || e.Public == nil && e.isOwn(r)):
		root = requestRoot(r)
		root.Path = Base(r)
	default:
		root.Path = e.Prefix
	}
	return root
}

// Page returns the URL of the lobby page for joining from a browser, with a trailing slash. It returns nil if
// there is no lobby or its address is unknown.
func (e PublicEndpoints) Page(r *http.Request) *url.URL {
	if e.NoLobby {
		return nil
	}
	return e.Shared(r)
}

// MailedPage is Page for a link that other persons receive. The sender chooses the request's host, so that is used only
// if the operator has configured the name.
func (e PublicEndpoints) MailedPage(r *http.Request) *url.URL {
	if r != nil && e.Public == nil {
		host := requestRoot(r).Hostname()
		if e.hasHost(host) || e.HasCertificate != nil && e.HasCertificate(host) {
			return e.Page(r)
		}
	}
	return e.Page(nil)
}

func (e PublicEndpoints) hasHost(name string) bool {
	return slices.ContainsFunc(e.Hosts, func(h string) bool { return strings.EqualFold(h, name) })
}

// JoinMethods lists all routes to the dialect: its host names, its own listener, and its prefix on the shared
// listener.
func (e PublicEndpoints) JoinMethods(r *http.Request) []JoinMethod {
	shared := e.Shared(r)
	if shared == nil {
		return nil
	}
	var out []JoinMethod
	add := func(how, scheme, host, path string) {
		out = append(out, JoinMethod{how, url.URL{Scheme: scheme, Host: host, Path: path}})
	}
	for _, h := range e.hostNames(shared.Hostname()) {
		add("by host name", shared.Scheme, withPort(h, shared.Port()), "/")
	}
	if _, own := e.bound(); own != "" {
		host, port, _ := net.SplitHostPort(own)
		if ip, err := netip.ParseAddr(host); err != nil || !ip.IsLoopback() { // other hosts can connect
			host = shared.Hostname()
		}
		add("on its own port", e.scheme(), withPort(host, port), "/")
	}
	add("by path", shared.Scheme, shared.Host, e.Prefix)
	return out
}

// hostNames returns the dialect's configured host names, plus LABEL.SHARED_HOST if the dialect has a label and the
// shared host has a name.
func (e PublicEndpoints) hostNames(shared string) []string {
	if e.Label == "" {
		return e.Hosts
	}
	if ip, err := netip.ParseAddr(shared); err == nil {
		if !ip.IsLoopback() {
			return e.Hosts
		}
		shared = "localhost"
	}
	name := e.Label + "." + shared
	if slices.Contains(e.Hosts, name) {
		return e.Hosts
	}
	return append(slices.Clip(e.Hosts), name)
}

// Shared returns the root URL of the shared listener as the client sees it, or nil if it is unknown.
func (e PublicEndpoints) Shared(r *http.Request) *url.URL {
	at, _ := e.bound()
	switch {
	case e.Public != nil:
		return &url.URL{Scheme: e.Public.Scheme, Host: e.Public.Host, Path: "/"}
	case r != nil && e.isOwn(r):
		_, port, _ := net.SplitHostPort(at)
		return &url.URL{Scheme: e.scheme(), Host: withPort(requestRoot(r).Hostname(), port), Path: "/"}
	case r != nil:
		return requestRoot(r)
	case at != "":
		return &url.URL{Scheme: e.scheme(), Host: Reachable(at), Path: "/"}
	}
	return nil
}

func (e PublicEndpoints) bound() (shared, own string) {
	if e.Bound == nil {
		return "", ""
	}
	return e.Bound()
}

func (e PublicEndpoints) scheme() string {
	if e.TLS {
		return "https"
	}
	return "http"
}

// isOwn reports whether a request arrived on the dialect's own listener.
func (e PublicEndpoints) isOwn(r *http.Request) bool {
	at, _ := r.Context().Value(http.LocalAddrContextKey).(net.Addr)
	_, own := e.bound()
	if at == nil || own == "" {
		return false
	}
	_, port, _ := net.SplitHostPort(own)
	_, came, _ := net.SplitHostPort(at.String())
	return came == port
}

// requestRoot returns the root URL of the request's host.
func requestRoot(r *http.Request) *url.URL {
	u := &url.URL{Scheme: "http", Host: strings.ToLower(r.Host), Path: "/"}
	if r.TLS != nil || r.Header.Get("X-Forwarded-Proto") == "https" {
		u.Scheme = "https"
	}
	return u
}

// Reachable converts a listen address to one that a client on this host can connect to.
func Reachable(address string) string {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return address
	}
	if ip, err := netip.ParseAddr(host); host == "" || err == nil && ip.IsUnspecified() {
		host = "localhost"
	}
	return net.JoinHostPort(host, port)
}

func withPort(host, port string) string {
	switch {
	case port != "":
		return net.JoinHostPort(host, port)
	case strings.Contains(host, ":"):
		return "[" + host + "]"
	}
	return host
}
