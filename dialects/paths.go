package dialects

import (
	"net/http"

	"github.com/gorilla/websocket"
)

// A PathDialect is a Dialect whose clients open their WebSocket at a hard-coded path. The shared listener routes
// those paths to it.
type PathDialect interface {
	Dialect
	// Paths returns the exact paths. They must not start with a dialect's prefix.
	Paths() []string
}

// withFixedPaths routes WebSocket upgrades for the paths of a PathDialect to it, and all other requests to the
// fallback.
func (r *Router) withFixedPaths(routes []Route) http.Handler {
	paths := map[string]http.Handler{}
	for _, route := range routes {
		if d, ok := route.Dialect.(PathDialect); ok {
			for _, p := range d.Paths() {
				paths[p] = r.roots[d.Name()]
			}
		}
	}
	fallback := r.fallback
	return http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		if h := paths[q.URL.Path]; h != nil && websocket.IsWebSocketUpgrade(q) {
			h.ServeHTTP(w, q)
			return
		}
		fallback.ServeHTTP(w, q)
	})
}
