package dialects

import (
	"bufio"
	"net/http"
	"strings"
	"sync/atomic"

	"github.com/gorilla/websocket"

	"dragoman/bridge/usage"
)

// TestPreamble holds the first bytes of a test client on plain TCP, which has no user agent for usage.TestMark. Servers skip
// white space between frames.
const TestPreamble = "\t\r\n\t \t\r\n"

// MarkAsTest appends usage.TestMark to the user agent of a request.
func MarkAsTest(h http.Header) {
	h.Set("User-Agent", strings.TrimSpace(h.Get("User-Agent")+" "+usage.TestMark))
}

// countUse records that the client uses the dialect, also outside a room. A connection without a frame or a session may be a
// health check, and is not counted.
func (c *Conn) countUse() {
	if c.Env.CountUse != nil && (c.gotFrame || c.joined) {
		c.Env.CountUse(usage.Use{UserAgent: c.describeClient(), Remote: c.Remote})
	}
}

// describeClient returns Client, or the mark of a test client on plain TCP.
func (c *Conn) describeClient() string {
	if c.isTest.Load() {
		return usage.TestMark
	}
	return c.Client
}

// noteFrame records that the client has sent a frame.
func (c *Conn) noteFrame() {
	if !c.gotFrame {
		c.gotFrame = true
		c.countUse()
	}
}

// markedFramer is a Framer that detects TestPreamble. Only the reader's goroutine calls Next.
type markedFramer struct {
	Framer
	isTest  *atomic.Bool
	started bool
}

// Next implements Framer.
func (f *markedFramer) Next(r *bufio.Reader, limit int64) (Frame, error) {
	for n := 1; !f.started; n++ { // byte by byte, because a first frame may be shorter than the preamble
		head, err := r.Peek(n)
		if err != nil {
			return Frame{}, err
		}
		if string(head) == TestPreamble {
			f.isTest.Store(true)
			_, _ = r.Discard(n) // these bytes are buffered
		}
		f.started = n == len(TestPreamble) || !strings.HasPrefix(TestPreamble, string(head))
	}
	return f.Framer.Next(r, limit)
}

// withUsage counts the calls of a dialect's HTTP API, except the refused ones, which scanners send too.
func withUsage(route Route, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r = moveTestMark(r)
		if route.Env.CountUse == nil || r.Method == http.MethodOptions || websocket.IsWebSocketUpgrade(r) ||
			route.Dialect.CheckHTTP(r.Method, r.URL.Path, nil).Name == "" {
			next.ServeHTTP(w, r)
			return
		}
		response := &statusWriter{ResponseWriter: w}
		next.ServeHTTP(response, r)
		if response.status < http.StatusMultipleChoices || response.status >= http.StatusInternalServerError {
			route.Env.CountUse(usage.Use{Kind: usage.APICall, UserAgent: r.UserAgent(), Remote: Remote(r)})
		}
	})
}

// moveTestMark moves usage.TestMark from the end of the query to the user agent, which a page cannot set.
func moveTestMark(r *http.Request) *http.Request {
	query, ok := strings.CutSuffix("&"+r.URL.RawQuery, "&"+usage.TestMark)
	if !ok {
		return r
	}
	r = r.Clone(r.Context())
	r.URL.RawQuery = strings.TrimPrefix(query, "&")
	MarkAsTest(r.Header)
	return r
}

// statusWriter records the status of a response.
type statusWriter struct {
	http.ResponseWriter
	status int // 0: the default
}

// WriteHeader implements http.ResponseWriter.
func (w *statusWriter) WriteHeader(status int) {
	w.status = status
	w.ResponseWriter.WriteHeader(status)
}

// Unwrap serves http.ResponseController.
func (w *statusWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }
