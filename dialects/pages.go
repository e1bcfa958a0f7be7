package dialects

import (
	"net/http"
	"strings"

	"dragoman/bridge/usage"
)

// A PageDialect is a Dialect that serves its own pages at any path. On the host names and listeners of other
// dialects, the lobby is served, because their links lead to it.
type PageDialect interface {
	Dialect
	// HasPages is a marker method and does nothing.
	HasPages()
}

// A Lobby is a fallback handler with pages for users.
type Lobby interface {
	http.Handler
	// Of returns the lobby's pages for the root of a dialect's own host name or listener.
	Of(dialect string) http.Handler
	// Welcomes reports whether a request at a dialect's root is for a lobby page.
	Welcomes(r *http.Request) bool
}

// withPages adds the lobby to the root of a dialect that has no pages.
func withPages(d Dialect, root, fallback http.Handler) http.Handler {
	lobby, ok := fallback.(Lobby)
	if _, own := d.(PageDialect); own || !ok {
		return root
	}
	pages := lobby.Of(d.Name())
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if lobby.Welcomes(r) {
			pages.ServeHTTP(w, r)
			return
		}
		root.ServeHTTP(w, r)
	})
}

// invitations is the path prefix of invitation links.
const invitations = "/invite/"

// withLinks redirects invitation links below a dialect's prefix to the lobby at the root of the same listener.
func withLinks(route Route, below, fallback http.Handler) http.Handler {
	lobby, ok := fallback.(Lobby)
	if _, own := route.Dialect.(PageDialect); own || !ok {
		return below
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasPrefix(r.URL.Path, invitations) && lobby.Welcomes(r) {
			if route.Env.CountUse != nil { // the link needs the prefix
				route.Env.CountUse(usage.Use{Kind: usage.ViaLobby, UserAgent: r.UserAgent(), Remote: Remote(r)})
			}
			http.Redirect(w, r, r.URL.EscapedPath(), http.StatusFound)
			return
		}
		below.ServeHTTP(w, r)
	})
}
