package dialects

import (
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
)

// PublicEndpoints is how clients reach a dialect from outside, whatever stands in front of
// the server. Cards, links, mails and pages are all made of it. The zero value goes
// by what each request has asked for.
type PublicEndpoints struct {
	Public  *url.URL // where the shared listener is reached (http.public_url); nil: where requests have asked
	TLS     bool     // whether the listeners speak it themselves
	Prefix  string   // of the dialect on the shared listener, with slashes at both ends
	Hosts   []string // names on the shared listener whose root is the dialect's
	Label   string   // see Route
	NoLobby bool     // the shared listener has no page for people
	// Bound returns the addresses that the shared listener and the dialect's own have
	// taken; an empty one is none. May be nil.
	Bound func() (shared, own string)
}

// JoinMethod is one by which clients reach a dialect.
type JoinMethod struct {
	How  string // for people
	Root url.URL
}

// Root returns the URL of the dialect's root, http or https, with a slash at its
// end. It is reached in the way in which the request has come; nil, for what nobody
// asks for, is the way that an operator would name. Without any configuration there
// is none for it: nil.
func (o PublicEndpoints) Root(r *http.Request) *url.URL {
	root := o.Shared(r)
	switch {
	case root == nil:
		return nil
	case r == nil && len(o.Hosts) > 0:
		root.Host = withPort(o.Hosts[0], root.Port())
	case r != nil && slices.ContainsFunc(o.Hosts, func(h string) bool { return strings.EqualFold(h, asked(r).Hostname()) }):
		root.Host = withPort(asked(r).Hostname(), root.Port())
	case r != nil && (o.Prefix == "" || o.Public == nil && o.isOwn(r)):
		root = asked(r)
		root.Path = Base(r)
	default:
		root.Path = o.Prefix
	}
	return root
}

// Page returns the URL of the page on which people join from the browser, with a
// slash at its end; nil: there is none, or nothing is known of it.
func (o PublicEndpoints) Page(r *http.Request) *url.URL {
	if o.NoLobby {
		return nil
	}
	return o.Shared(r)
}

// JoinMethods lists all ways to the dialect: by its host names, by a listener of its own, by
// its prefix on the shared one.
func (o PublicEndpoints) JoinMethods(r *http.Request) []JoinMethod {
	shared := o.Shared(r)
	if shared == nil {
		return nil
	}
	var out []JoinMethod
	add := func(how, scheme, host, path string) {
		out = append(out, JoinMethod{how, url.URL{Scheme: scheme, Host: host, Path: path}})
	}
	for _, h := range o.names(shared.Hostname()) {
		add("by host name", shared.Scheme, withPort(h, shared.Port()), "/")
	}
	if _, own := o.bound(); own != "" {
		host, port, _ := net.SplitHostPort(own)
		if ip, err := netip.ParseAddr(host); err != nil || !ip.IsLoopback() { // others than this machine may come
			host = shared.Hostname()
		}
		add("on its own port", o.scheme(), withPort(host, port), "/")
	}
	add("by path", shared.Scheme, shared.Host, o.Prefix)
	return out
}

// names are the host names of the dialect. One that begins with its label needs no
// configuration, but a name to put the label before.
func (o PublicEndpoints) names(shared string) []string {
	if o.Label == "" {
		return o.Hosts
	}
	if ip, err := netip.ParseAddr(shared); err == nil {
		if !ip.IsLoopback() {
			return o.Hosts
		}
		shared = "localhost"
	}
	name := o.Label + "." + shared
	if slices.Contains(o.Hosts, name) {
		return o.Hosts
	}
	return append(slices.Clip(o.Hosts), name)
}

// Shared returns the root of the shared listener, as this client sees it; nil: nothing
// is known of it.
func (o PublicEndpoints) Shared(r *http.Request) *url.URL {
	at, _ := o.bound()
	switch {
	case o.Public != nil:
		return &url.URL{Scheme: o.Public.Scheme, Host: o.Public.Host, Path: "/"}
	case r != nil && o.isOwn(r):
		_, port, _ := net.SplitHostPort(at)
		return &url.URL{Scheme: o.scheme(), Host: withPort(asked(r).Hostname(), port), Path: "/"}
	case r != nil:
		return asked(r)
	case at != "":
		return &url.URL{Scheme: o.scheme(), Host: Reachable(at), Path: "/"}
	}
	return nil
}

func (o PublicEndpoints) bound() (shared, own string) {
	if o.Bound == nil {
		return "", ""
	}
	return o.Bound()
}

func (o PublicEndpoints) scheme() string {
	if o.TLS {
		return "https"
	}
	return "http"
}

// isOwn reports whether a request has come by the dialect's own listener.
func (o PublicEndpoints) isOwn(r *http.Request) bool {
	at, _ := r.Context().Value(http.LocalAddrContextKey).(net.Addr)
	_, own := o.bound()
	if at == nil || own == "" {
		return false
	}
	_, port, _ := net.SplitHostPort(own)
	_, came, _ := net.SplitHostPort(at.String())
	return came == port
}

// asked is the root of the host that a request has asked for.
func asked(r *http.Request) *url.URL {
	u := &url.URL{Scheme: "http", Host: strings.ToLower(r.Host), Path: "/"}
	if r.TLS != nil || r.Header.Get("X-Forwarded-Proto") == "https" {
		u.Scheme = "https"
	}
	return u
}

// Reachable turns the address of a listener into one that can be opened on this
// machine.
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
