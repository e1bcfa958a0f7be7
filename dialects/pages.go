package dialects

import (
	"net/http"
	"strings"
)

// A PageDialect is a Dialect with pages of its own, at any path. On the host names and
// listeners of the others people find the lobby, to which their links lead.
type PageDialect interface {
	Dialect
	// HasPages does nothing; that it is there says it all.
	HasPages()
}

// A Lobby is a fallback with pages for people.
type Lobby interface {
	http.Handler
	// Of returns the same pages for the root of a dialect, where there is no other.
	Of(dialect string) http.Handler
	// Welcomes reports whether a request at the root of a dialect is for one of them.
	Welcomes(r *http.Request) bool
}

// withPages adds the pages for people to the root of a dialect without any.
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

// invitations begin the paths of links that people are sent.
const invitations = "/invite/"

// withLinks leads from a link below a dialect's prefix to the lobby, which is at the
// root of the same listener.
func withLinks(d Dialect, below, fallback http.Handler) http.Handler {
	lobby, ok := fallback.(Lobby)
	if _, own := d.(PageDialect); own || !ok {
		return below
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasPrefix(r.URL.Path, invitations) && lobby.Welcomes(r) {
			http.Redirect(w, r, r.URL.EscapedPath(), http.StatusFound)
			return
		}
		below.ServeHTTP(w, r)
	})
}
