package dialects

import (
	"net/http"
	"net/url"
	"path"
	"strings"
)

// entrance is what every request passes, by whichever listener it comes: its path
// gets the form that routes have.
func entrance(h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { h.ServeHTTP(w, tidy(r)) })
}

// tidy takes doubled slashes and dots out of a path. http.ServeMux would answer with a
// redirect, which no browser follows for a WebSocket or a preflight, and which leads
// out of a dialect below a prefix.
func tidy(r *http.Request) *http.Request {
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
	return at(r, clean)
}

// at is the request for another path, which is escaped.
func at(r *http.Request, escaped string) *http.Request {
	plain, err := url.PathUnescape(escaped)
	if err != nil {
		return r // impossible: it was part of a URL
	}
	u := *r.URL
	u.Path, u.RawPath = plain, escaped
	q := r.WithContext(r.Context())
	q.URL = &u
	return q
}
