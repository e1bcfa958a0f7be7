package dialects_test

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/gorilla/websocket"

	"dragoman/dialects"
)

// The server pings often enough for reverse proxies, whatever interval a dialect sets.
func TestMaxPingInterval(t *testing.T) {
	s := &testHandler{}
	inBubble(t, s, func(t *testing.T, n *node) {
		n.o.Limits = dialects.Limits{Ping: time.Minute, Pong: 3 * time.Minute, First: -1, Join: -1}
		p := n.dialWithoutReading()
		last, longest := time.Now(), time.Duration(0)
		p.ws.SetPingHandler(func(string) error {
			longest, last = max(longest, time.Since(last)), time.Now()
			return p.ws.WriteControl(websocket.PongMessage, nil, time.Now().Add(time.Second))
		})
		go p.read()
		wait(3 * time.Minute)
		if longest == 0 || longest > 25*time.Second {
			t.Errorf("the server was silent for %s", longest)
		}
	})
}

// In development mode, which admits every client, pages from other hosts are refused.
func TestPagesInDevelopment(t *testing.T) {
	own, err := os.Hostname()
	if err != nil {
		t.Fatal(err)
	}
	const here, elsewhere = "127.0.0.1:5000", "192.0.2.7:5000"
	for _, c := range []struct {
		name, origin, host, remote string
		fine                       bool
	}{
		{"no page", "", "127.0.0.1:8080", here, true},
		{"loopback", "http://127.0.0.1:3000", "127.0.0.1:8080", here, true},
		{"IPv6", "https://[::1]:3000", "localhost:8080", here, true},
		{"localhost", "http://LOCALHOST", "127.0.0.1:8080", here, true},
		{"a name below it", "http://controller.localhost:8080", "127.0.0.1:8080", here, true},
		{"the name of the machine", "http://" + own + ":8080", "127.0.0.1:8080", here, true},
		{"an address of the machine", "http://192.0.2.1:8080", "192.0.2.1:8080", here, true},
		{"a file", "file://", "127.0.0.1:8080", here, true},
		{"a page from elsewhere", "https://evil.example", "127.0.0.1:8080", here, false},
		{"one whose name leads here", "http://evil.example:8080", "evil.example:8080", here, false},
		{"one that begins alike", "http://localhost.evil.example", "127.0.0.1:8080", here, false},
		{"another address", "http://192.0.2.9", "192.0.2.1:8080", here, false},
		{"a frame that hides where it is from", "null", "127.0.0.1:8080", here, false},
		{"a remote client, by host name", "http://devbox:8080", "devbox:8080", elsewhere, true},
		{"a remote client with a foreign page", "http://evil.example", "devbox:8080", elsewhere, false},
	} {
		q := httptest.NewRequest(http.MethodGet, "http://x/", nil)
		q.Host, q.RemoteAddr = c.host, c.remote
		if c.origin != "" {
			q.Header.Set("Origin", c.origin)
		}
		for _, dev := range []bool{true, false} {
			w := httptest.NewRecorder()
			dialects.Serve(w, q, dialects.Env{Dev: dev}, dialects.Options{}, &testHandler{})
			if refused := w.Code == http.StatusForbidden; refused != (dev && !c.fine) {
				t.Errorf("%s (development %t): %d %s", c.name, dev, w.Code, w.Body)
			}
		}
	}
}

// fakeLobby is the lobby of one dialect or of all.
type fakeLobby struct{ of string }

func (h fakeLobby) ServeHTTP(w http.ResponseWriter, _ *http.Request) {
	io.WriteString(w, "lobby of "+h.of)
}

func (fakeLobby) Of(dialect string) http.Handler { return fakeLobby{dialect} }

func (fakeLobby) Welcomes(r *http.Request) bool {
	return strings.HasPrefix(r.URL.Path, "/lobby") || strings.HasPrefix(r.URL.Path, "/invite/")
}

// paged is a dialect with pages.
type paged struct{ echo }

func (paged) HasPages() {}

func TestLobbyRouting(t *testing.T) {
	r, err := dialects.NewRouter([]dialects.Route{
		{Dialect: echo{name: "a"}, Hosts: []string{"a.example"}}, {Dialect: paged{echo{name: "b"}}, Hosts: []string{"b.example"}},
	}, fakeLobby{})
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		h               http.Handler
		host, path, got string
	}{
		{r, "x", "/lobby", "lobby of "},
		{r, "a.example", "/lobby", "lobby of a"},
		{r.Only("a"), "x", "//lobby", "lobby of a"},
		{r, "a.example", "/x", "a /x /"},
		{r, "x", "/a/lobby", "a /lobby /a/"},
		{r, "b.example", "/lobby", "b /lobby /"},
		{r.Only("b"), "x", "/lobby", "b /lobby /"},
	} {
		q := httptest.NewRequest(http.MethodGet, "http://x"+c.path, nil)
		q.Host = c.host
		w := httptest.NewRecorder()
		c.h.ServeHTTP(w, q)
		if got := w.Body.String(); got != c.got {
			t.Errorf("%s%s: %q, want %q", c.host, c.path, got, c.got)
		}
	}
	w := httptest.NewRecorder()
	r.ServeHTTP(w, httptest.NewRequest(http.MethodGet, "http://x/a/invite/c%2Fd", nil))
	if to := w.Header().Get("Location"); w.Code != http.StatusFound || to != "/invite/c%2Fd" {
		t.Errorf("an invitation below a prefix: %d to %q", w.Code, to)
	}
}
