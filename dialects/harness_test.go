package dialects_test

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gorilla/websocket"

	"dragoman/bridge"
	"dragoman/dialects"
	"dragoman/e2e/transcript/replay"
)

// testHandler is a ConnHandler that calls the test's functions and records its calls.
type testHandler struct {
	open  func(ctx context.Context, c *dialects.Conn) error
	frame func(ctx context.Context, c *dialects.Conn, f dialects.Frame) error
	event func(ctx context.Context, c *dialects.Conn, x *bridge.Session, e bridge.Event) error
	lost  func(ctx context.Context, c *dialects.Conn, x *bridge.Session, err error) error

	mu     sync.Mutex // tests read the fields while the connection runs
	frames int
	closes []error
}

// frameCount returns the number of frames received.
func (s *testHandler) frameCount() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.frames
}

// closed returns the errors passed to Close.
func (s *testHandler) closed() []error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.closes)
}

func (s *testHandler) Open(ctx context.Context, c *dialects.Conn) error {
	if s.open != nil {
		return s.open(ctx, c)
	}
	return nil
}

func (s *testHandler) Frame(ctx context.Context, c *dialects.Conn, f dialects.Frame) error {
	s.mu.Lock()
	s.frames++
	s.mu.Unlock()
	if s.frame != nil {
		return s.frame(ctx, c, f)
	}
	return nil
}

func (s *testHandler) Event(ctx context.Context, c *dialects.Conn, x *bridge.Session, e bridge.Event) error {
	if s.event != nil {
		return s.event(ctx, c, x, e)
	}
	return nil
}

func (s *testHandler) Lost(ctx context.Context, c *dialects.Conn, x *bridge.Session, err error) error {
	if s.lost != nil {
		return s.lost(ctx, c, x, err)
	}
	return err
}

func (s *testHandler) Close(_ context.Context, _ *dialects.Conn, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closes = append(s.closes, err)
}

// node serves connections in memory and in virtual time.
type node struct {
	t      *testing.T
	w      *replay.Local
	rooms  *bridge.Local
	env    dialects.Env
	o      dialects.Options
	log    bytes.Buffer
	logMu  sync.Mutex
	next   func() *testHandler
	wrap   func(http.ResponseWriter) http.ResponseWriter // may be nil
	base   context.Context
	stop   context.CancelFunc
	served sync.WaitGroup
}

func (n *node) Write(b []byte) (int, error) {
	n.logMu.Lock()
	defer n.logMu.Unlock()
	return n.log.Write(b)
}

// inBubble runs f in a synctest bubble with a node whose connections s handles.
func inBubble(t *testing.T, s *testHandler, f func(t *testing.T, n *node)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		n := &node{t: t, rooms: bridge.NewLocal(bridge.LocalConfig{}), next: func() *testHandler { return s }}
		n.base, n.stop = context.WithCancel(context.Background())
		defer n.stop()
		n.env = dialects.Env{Host: n.rooms, Log: slog.New(slog.NewTextHandler(n, nil)), Counts: new(dialects.Counts)}
		if err := n.rooms.Create(t.Context(), bridge.Spec{ID: "r"}); err != nil {
			t.Fatal(err)
		}
		n.w = replay.Handler(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			ctx, cancel := context.WithCancel(r.Context())
			defer cancel()
			defer context.AfterFunc(n.base, cancel)()
			n.served.Add(1)
			defer n.served.Done()
			if n.wrap != nil {
				w = n.wrap(w)
			}
			dialects.Serve(w, r.WithContext(ctx), n.env, n.o, n.next())
		}))
		f(t, n)
		synctest.Wait()
		n.stop()
		n.served.Wait()
		if err := n.w.Close(); err != nil {
			t.Error(err)
		}
		if err := n.rooms.Close(context.Background()); err != nil {
			t.Error(err)
		}
	})
}

// dial connects a client that reads, and therefore responds to pings.
func (n *node) dial() *peer {
	n.t.Helper()
	p := n.dialWithoutReading()
	go p.read()
	return p
}

// dialWithoutReading connects a client that does not read.
func (n *node) dialWithoutReading() *peer {
	n.t.Helper()
	d := websocket.Dialer{
		NetDialContext: func(ctx context.Context, _, _ string) (net.Conn, error) { return n.w.Dial(ctx) },
		Subprotocols:   []string{"one", "two"},
	}
	ws, _, err := d.Dial("ws://dragoman.test/", nil)
	if err != nil {
		n.t.Fatal(err)
	}
	p := &peer{t: n.t, ws: ws, done: make(chan struct{})}
	n.t.Cleanup(func() { ws.Close() })
	return p
}

// peer is a client.
type peer struct {
	t    *testing.T
	ws   *websocket.Conn
	got  []string
	err  error
	done chan struct{}
}

func (p *peer) read() {
	defer close(p.done)
	for {
		_, data, err := p.ws.ReadMessage()
		if err != nil {
			p.err = err
			return
		}
		p.got = append(p.got, string(data))
	}
}

func (p *peer) send(text string) {
	if err := p.ws.WriteMessage(websocket.TextMessage, []byte(text)); err != nil {
		p.t.Errorf("send: %v", err)
	}
}

// closed waits until the server has closed and returns the code, 0 without a
// close frame.
func (p *peer) closed() int {
	<-p.done
	if e, ok := errors.AsType[*websocket.CloseError](p.err); ok && e.Code != websocket.CloseAbnormalClosure {
		return e.Code
	}
	return 0
}

// wait lets virtual time pass.
func wait(d time.Duration) {
	<-time.NewTimer(d).C
	synctest.Wait()
}

func (n *node) join(ctx context.Context, c *dialects.Conn) (*bridge.Session, error) {
	return c.Join(ctx, bridge.JoinRequest{Room: "r", Name: "member"})
}

// member joins a participant that observes the others.
func (n *node) member() *watcher {
	n.t.Helper()
	s, err := n.rooms.Join(n.t.Context(), bridge.JoinRequest{Room: "r", Name: "watcher"})
	if err != nil {
		n.t.Fatal(err)
	}
	return &watcher{s}
}

type watcher struct{ *bridge.Session }

// left returns the leave reasons seen since the last call.
func (w *watcher) left() (reasons []bridge.Reason) {
	synctest.Wait()
	events, _ := w.Drain(context.Background())
	for _, e := range events {
		if l, ok := e.(bridge.Left); ok {
			reasons = append(reasons, l.Reason)
		}
	}
	return reasons
}
