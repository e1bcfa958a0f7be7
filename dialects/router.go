package dialects

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"strings"

	"github.com/gorilla/websocket"
)

// A Route is a dialect and its routing rules on a shared listener.
type Route struct {
	Dialect Dialect
	Env     Env
	Hosts   []string // the dialect owns the root of these host names
	Prefix  string   // "/ahoy/"; empty: "/" + name + "/"
	// Label routes all host names with this first label to the dialect, such as "controller" for clients that
	// connect to controller.NAME when given NAME. It may be empty.
	Label string
}

// Router dispatches each request to a dialect by host name, WebSocket subprotocol or path prefix, in that order.
// Other requests go to a fallback. A subprotocol matches on any path, and the dialect's own prefix is stripped if
// present.
type Router struct {
	hosts     map[string]http.Handler
	protocols map[string]protocolRoute
	prefixes  map[string]http.Handler // by first path segment, without slashes
	roots     map[string]http.Handler // by name
	labels    map[string]http.Handler // by the first label of the host name
	fallback  http.Handler
}

// NewRouter mounts all dialects. It returns an error if two routes conflict or a dialect's configuration is
// invalid.
func NewRouter(routes []Route, fallback http.Handler) (*Router, error) {
	r := &Router{
		hosts: map[string]http.Handler{}, protocols: map[string]protocolRoute{},
		prefixes: map[string]http.Handler{}, roots: map[string]http.Handler{}, labels: map[string]http.Handler{}, fallback: fallback,
	}
	avatars, handshakes := avatarSources(routes), NewHandshakes(defaultHandshakeBudget())
	avatarRoots := listAvatarRoots(routes)
	for _, route := range routes {
		name := route.Dialect.Name()
		route.Env.Avatars, route.Env.avatarRoots, route.Env.Handshakes = avatars, avatarRoots, handshakes
		mux := http.NewServeMux()
		if err := route.Dialect.Mount(mux, route.Env); err != nil {
			return nil, fmt.Errorf("dialect %s: %w", name, err)
		}
		handler := withUsage(route, withObserver(route, mux))
		root := withPages(route.Dialect, withBase("/", handler), fallback)
		if err := claim(r.roots, name, root, "name"); err != nil {
			return nil, err
		}
		for _, h := range route.Hosts {
			if err := claim(r.hosts, strings.ToLower(h), root, "host"); err != nil {
				return nil, err
			}
		}
		if route.Label != "" {
			if err := claim(r.labels, route.Label, root, "host name label"); err != nil {
				return nil, err
			}
		}
		prefix := strings.Trim(route.Prefix, "/")
		if prefix == "" {
			prefix = name
		}
		if strings.Contains(prefix, "/") {
			return nil, fmt.Errorf("dialect %s: prefix %q: must be one path segment", name, route.Prefix)
		}
		below := withBase("/"+prefix+"/", http.StripPrefix("/"+prefix, withLinks(route, handler, fallback)))
		if err := claim(r.prefixes, prefix, below, "prefix"); err != nil {
			return nil, err
		}
		for _, p := range route.Dialect.Subprotocols() {
			if err := claim(r.protocols, p, protocolRoute{root, prefix, below}, "subprotocol"); err != nil {
				return nil, err
			}
		}
	}
	r.fallback = r.withFixedPaths(routes)
	return r, nil
}

// protocolRoute holds the handlers for a subprotocol: at the root and below the dialect's prefix.
type protocolRoute struct {
	root   http.Handler
	prefix string
	below  http.Handler
}

func claim[H any](m map[string]H, key string, h H, what string) error {
	if _, taken := m[key]; taken {
		return fmt.Errorf("two dialects are configured with the %s %q; change one of them", what, key)
	}
	m[key] = h
	return nil
}

// WrapFallback puts a handler in front of the fallback. It must be called before the first request.
func (r *Router) WrapFallback(wrap func(next http.Handler) http.Handler) {
	r.fallback = wrap(r.fallback)
}

// Only returns one dialect's handler at the root, for its own listener, or nil if it is not mounted.
func (r *Router) Only(name string) http.Handler {
	root := r.roots[name]
	if root == nil {
		return nil
	}
	return withCleanPath(root)
}

// ServeHTTP implements http.Handler.
func (r *Router) ServeHTTP(w http.ResponseWriter, q *http.Request) {
	withCleanPath(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) { r.find(q).ServeHTTP(w, q) })).ServeHTTP(w, q)
}

func (r *Router) find(q *http.Request) http.Handler {
	host := q.Host
	if h, _, err := net.SplitHostPort(host); err == nil {
		host = h
	}
	host = strings.ToLower(host)
	if h := r.hosts[host]; h != nil {
		return h
	}
	if label, _, _ := strings.Cut(host, "."); r.labels[label] != nil {
		return r.labels[label]
	}
	first, _, rest := strings.Cut(strings.TrimPrefix(q.URL.Path, "/"), "/")
	if websocket.IsWebSocketUpgrade(q) {
		for _, p := range websocket.Subprotocols(q) {
			switch c, known := r.protocols[p]; {
			case known && rest && first == c.prefix:
				return c.below
			case known:
				return c.root
			}
		}
	}
	if h := r.prefixes[first]; h != nil {
		if rest {
			return h
		}
		if q.Method == http.MethodGet && !websocket.IsWebSocketUpgrade(q) {
			to := url.URL{Path: "/" + first + "/", RawQuery: q.URL.RawQuery} // relative links in a page need the trailing slash
			return http.RedirectHandler(to.String(), http.StatusPermanentRedirect)
		}
		return http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) { h.ServeHTTP(w, withPath(q, "/"+first+"/")) })
	}
	return r.fallback
}

type baseKey struct{}

// withBase stores the dialect's root path, as the client sees it, in each request's context.
func withBase(base string, h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		h.ServeHTTP(w, r.WithContext(context.WithValue(r.Context(), baseKey{}, base)))
	})
}

// Base returns the path of the dialect's root as the client sees it. It begins
// and ends with a slash.
func Base(r *http.Request) string {
	if b, ok := r.Context().Value(baseKey{}).(string); ok {
		return b
	}
	return "/"
}
