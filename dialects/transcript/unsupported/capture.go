package unsupported

import (
	"encoding/json"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"time"

	"dragoman/dialects"
)

// Capture holds the clients' requests in a file.
type Capture struct {
	Dialect string // empty: detect it
	Omitted int    // client frames whose content the recorder has left out, because it could not decode them
	sockets []*socket
	calls   []call
}

// socket is a signalling connection.
type socket struct {
	userAgent string
	frames    []dialects.Frame // from the client
}

// call is an HTTP request.
type call struct {
	userAgent, method, host, path string
	body                          []byte
}

// headerStart also matches a header that a formatter has spread over several lines.
var headerStart = regexp.MustCompile(`^\s*\{\s*"transcript"`)

// Parse reads a transcript or a HAR file. An error never quotes a HAR file.
func Parse(text string) (*Capture, error) {
	first, _, _ := strings.Cut(strings.TrimSpace(text), "\n")
	var header struct{ Transcript *int }
	hasHeader := json.Unmarshal([]byte(first), &header) == nil && header.Transcript != nil
	if hasHeader || headerStart.MatchString(text) { // an invalid header gets the error of a transcript
		return parseTranscript(text)
	}
	return parseHAR(text)
}

// Coverage describes how much of a file was checked.
type Coverage struct {
	Frames, HTTPRequests int
	UnknownSockets       int // connections whose frames belong to no dialect
}

// Check adds the unsupported requests to a list. It ignores the traffic of other services.
func (c *Capture) Check(checkers []dialects.Dialect, list *List) (n Coverage) {
	checkers = slices.DeleteFunc(slices.Clone(checkers), func(d dialects.Dialect) bool { return c.Dialect != "" && d.Name() != c.Dialect })
	if len(checkers) == 0 {
		return n
	}
	for _, s := range c.sockets {
		d := s.detectDialect(checkers)
		if d == nil && c.Dialect != "" {
			d = checkers[0]
		}
		if d == nil {
			n.UnknownSockets += min(1, len(s.frames))
			continue
		}
		for _, f := range s.frames {
			n.Frames += list.addVerdict(d, d.CheckFrame(f), s.userAgent)
		}
	}
	n.HTTPRequests = c.checkCalls(checkers, list)
	return n
}

// addVerdict lists a request if it is unsupported. It returns the number of requests that v describes, 0 or 1.
func (l *List) addVerdict(d dialects.Dialect, v dialects.Verdict, userAgent string) int {
	if v.Unsupported() {
		l.Add(d.Name(), v.Name, userAgent, time.Time{})
	}
	return min(1, len(v.Name))
}

// detectDialect returns the dialect that supports most of the first frames, or nil.
func (s *socket) detectDialect(checkers []dialects.Dialect) (best dialects.Dialect) {
	const sampleSize = 100
	most := 0
	for _, d := range checkers {
		supported := 0
		for _, f := range s.frames[:min(sampleSize, len(s.frames))] {
			if d.CheckFrame(f).Supported {
				supported++
			}
		}
		if supported > most {
			best, most = d, supported
		}
	}
	return best
}

// checkCalls checks the HTTP requests, and returns how many belong to a dialect. Other services use paths like
// /v1/ too, so a URL counts as a dialect's root only if at least one supported request goes there.
func (c *Capture) checkCalls(checkers []dialects.Dialect, list *List) (checked int) {
	roots := map[string]bool{}
	matches := make([][]match, len(c.calls))
	for i, q := range c.calls {
		matches[i] = q.findMatches(checkers)
		if at := slices.IndexFunc(matches[i], func(m match) bool { return m.verdict.Supported }); at >= 0 {
			roots[matches[i][at].root] = true
		}
	}
	anyRoot := c.Dialect != "" && len(roots) == 0
	for i, q := range c.calls {
		if at := slices.IndexFunc(matches[i], func(m match) bool { return anyRoot || roots[m.root] }); at >= 0 {
			checked += list.addVerdict(matches[i][at].dialect, matches[i][at].verdict, q.userAgent)
		}
	}
	return checked
}

// match is one interpretation of an HTTP request.
type match struct {
	dialect dialects.Dialect
	root    string // identifies the dialect, the host and the path prefix
	verdict dialects.Verdict
}

// findMatches returns the interpretations of a request, shortest path prefix first.
func (q call) findMatches(checkers []dialects.Dialect) (found []match) {
	if q.method == http.MethodOptions { // a CORS preflight
		return nil
	}
	const maxPrefix = 200 // bytes
	for i, r := range q.path[:min(maxPrefix, len(q.path))] {
		if r != '/' {
			continue
		}
		for _, d := range checkers {
			if v := d.CheckHTTP(q.method, q.path[i:], q.body); v.Name != "" {
				found = append(found, match{d, d.Name() + " " + q.host + q.path[:i], v})
			}
		}
	}
	return found
}
