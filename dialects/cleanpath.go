package dialects

import (
	"net/http"
	"net/url"
	"path"
	"strings"
)

// withCleanPath normalizes the path of every request, on every listener, before routing.
func withCleanPath(h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { h.ServeHTTP(w, cleanPath(r)) })
}

// cleanPath removes repeated slashes and dot segments from a request's path. http.ServeMux would redirect instead,
// but browsers do not follow redirects for WebSockets or preflights, and the redirect would drop a dialect's
// prefix.
func cleanPath(r *http.Request) *http.Request {
	asked := r.URL.EscapedPath()
	if !strings.HasPrefix(asked, "/") {
		return r
	}
	clean := path.Clean(asked)
	if strings.HasSuffix(asked, "/") && clean != "/" {
		clean += "/"
	}
	if clean == asked {
		return r
	}
	return withPath(r, clean)
}

// withPath returns a copy of r with another path, given in escaped form.
func withPath(r *http.Request, escaped string) *http.Request {
	plain, err := url.PathUnescape(escaped)
	if err != nil {
		return r // unreachable: the path came from a valid URL
	}
	u := *r.URL
	u.Path, u.RawPath = plain, escaped
	q := r.WithContext(r.Context())
	q.URL = &u
	return q
}
