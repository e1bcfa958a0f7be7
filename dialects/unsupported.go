package dialects

import (
	"net/http"
	"regexp"
	"slices"
	"strings"

	"dragoman/bridge/usage"
)

// Verdict is the result of a dialect's check. The zero value means that the data is not a request of the dialect.
type Verdict struct {
	Name      string // the request's type, without its arguments
	Supported bool
}

// Unsupported reports whether the data is a request that the dialect does not implement.
func (v Verdict) Unsupported() bool { return v.Name != "" && !v.Supported }

// ReportUnsupported lists an unknown or unsupported request for the operator. r is nil on a raw TCP connection.
// An empty name is ignored.
func (e *Env) ReportUnsupported(r *http.Request, name string) {
	u := usage.Use{Request: name}
	if r != nil {
		u.UserAgent, u.Remote = r.UserAgent(), Remote(r)
	}
	e.reportUnsupported(u.UserAgent, u)
}

// ReportUnsupported is Env.ReportUnsupported for a frame of this connection.
func (c *Conn) ReportUnsupported(name string) {
	userAgent := ""
	if c.Request != nil {
		userAgent = c.Request.UserAgent()
	}
	c.Env.reportUnsupported(userAgent, usage.Use{Request: name, UserAgent: c.describeClient(), Remote: c.Remote})
}

func (e *Env) reportUnsupported(userAgent string, u usage.Use) {
	if u.Request == "" {
		return
	}
	if e.Unsupported != nil {
		e.Unsupported(u.Request, userAgent)
	}
	if u.Kind = usage.Unsupported; e.CountUse != nil {
		e.CountUse(u)
	}
}

// pathWord matches a path segment that consists of words, unlike an ID or a token.
var pathWord = regexp.MustCompile(`^[a-z]{1,16}([_.-][a-z]{1,16}|\.?[A-Z]{1,4}[a-z]{2,16}){0,8}$|^([A-Z]{1,4}[a-z]{2,16}){1,8}$`)

// MaskSegment returns a path segment if it consists of words, and otherwise "*", because it may be a secret.
func MaskSegment(segment string) string {
	if pathWord.MatchString(segment) {
		return segment
	}
	return "*"
}

// CheckRoute checks a request against patterns of the form "[METHOD ]/literal/{wildcard}". A path may contain
// secrets, so the name has "*" for the wildcards and for everything after the first unknown segment.
func CheckRoute(patterns []string, method, path string) Verdict {
	type route struct {
		method   string
		segments []string
	}
	var routes []route
	for _, p := range patterns {
		allowed, rest, _ := strings.Cut(p, "/")
		routes = append(routes, route{strings.TrimSpace(allowed), strings.Split(strings.TrimSuffix(rest, "{$}"), "/")})
	}
	const maxSegments = 16
	segments := strings.SplitN(strings.TrimPrefix(path, "/"), "/", maxSegments)
	for i, segment := range segments {
		followsKnown := len(routes) > 0
		routes = slices.DeleteFunc(routes, func(r route) bool {
			return i >= len(r.segments) || r.segments[i] != segment && !strings.HasPrefix(r.segments[i], "{")
		})
		switch {
		case slices.ContainsFunc(routes, func(r route) bool { return r.segments[i] == segment }):
		case followsKnown && len(routes) == 0:
			segments[i] = MaskSegment(segment)
		default:
			segments[i] = "*"
		}
	}
	return Verdict{
		Name: method + " /" + strings.Join(segments, "/"),
		Supported: slices.ContainsFunc(routes, func(r route) bool {
			return len(r.segments) == len(segments) && allowsMethod(r.method, method)
		}),
	}
}

func allowsMethod(allowed, method string) bool {
	return allowed == "" || allowed == method || allowed == http.MethodGet && method == http.MethodHead
}
