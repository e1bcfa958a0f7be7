package dialects

import (
	"context"
	"net/http"
)

type directKey struct{}

// Direct marks a request as not coming through a trusted proxy. Its identity headers then come from the client and
// must not be trusted.
func Direct(r *http.Request) *http.Request {
	return r.WithContext(context.WithValue(r.Context(), directKey{}, true))
}

// IsDirect reports whether a request was marked by Direct.
func IsDirect(r *http.Request) bool { return r.Context().Value(directKey{}) != nil }
