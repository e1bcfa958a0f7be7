// Package dialecttest is what the tests of all dialects share: a node in memory (World), media
// that a transcript scripts (Stage), participants of another dialect (Guest, Act), and checks
// that a dialect is complete (EveryEvent, Spoken).
//
// Unless a comment says otherwise, it is used inside a synctest bubble.
package dialecttest

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/gorilla/websocket"

	"dragoman/bridge"
	"dragoman/bridge/bridgetest"
	"dragoman/cluster/clustertest"
	"dragoman/dialects"
	"dragoman/e2e/transcript"
)

// Key seals the ids of every World.
const Key = "a key of this test, and no other"

// Topology starts the rooms of a World: a value of clustertest.Topologies.
type Topology = func(bridge.LocalConfig) (clustertest.Rooms, error)

// Options are what has to be known before the rooms start.
type Options struct {
	Topology Topology                 // nil: the rooms run on the clients' node
	Rooms    bridge.LocalConfig       // its Media is replaced by World.Engine
	Check    func(frame []byte) error // fails the test for a frame that the dialect sends; may be nil
}

// World is a node that serves one dialect over connections in memory, with a fake media
// engine. It is a transcript.World. Change its fields between New and Open.
type World struct {
	*transcript.Local // set by Open

	T      testing.TB
	Rooms  clustertest.Rooms
	Engine *bridgetest.Media
	Gate   *Gate
	Env    dialects.Env
	Script Script
	Guests map[string]*Guest // those that a transcript has brought in, by Act.Who
}

// New returns a world that is not open yet. It works outside a bubble, too.
func New(t testing.TB, o Options) *World {
	t.Helper()
	w := &World{T: t, Engine: &bridgetest.Media{}, Gate: &Gate{}, Guests: map[string]*Guest{}}
	if o.Topology == nil {
		o.Topology = clustertest.Topologies()["here"]
	}
	o.Rooms.Media = w.Engine
	var err error
	if w.Rooms, err = o.Topology(o.Rooms); err != nil {
		t.Fatal(err)
	}
	w.Env = dialects.Env{
		Host: w.Rooms, Gate: w.Gate, IDs: dialects.NewIDs([]byte(Key)), Log: slog.New(slog.DiscardHandler),
		Counts: new(dialects.Counts), Config: func(any) error { return nil },
	}
	if o.Check != nil {
		w.Env.Tap = frameCheck{t, o.Check}
	}
	w.Script = w.defaultScript()
	return w
}

// Section returns an Env.Config that changes the dialect's defaults. Nil changes are skipped.
func Section[C any](changes ...func(*C)) func(any) error {
	return func(into any) error {
		section, ok := into.(*C)
		if !ok {
			return fmt.Errorf("the dialect's section is a %T, not a %T", into, section)
		}
		for _, change := range changes {
			if change != nil {
				change(section)
			}
		}
		return nil
	}
}

// Mount returns the routes of a dialect and POST /-/act, for a world that adds to them before
// it sets Local. Others call Open.
func (w *World) Mount(d dialects.Dialect) *http.ServeMux {
	w.T.Helper()
	mux := http.NewServeMux()
	if err := d.Mount(mux, w.Env); err != nil {
		w.T.Fatal(err)
	}
	mux.HandleFunc("POST /-/act", w.serveAct)
	return mux
}

// Open starts to serve a dialect.
func (w *World) Open(d dialects.Dialect) {
	w.T.Helper()
	w.Local = transcript.Handler(w.Mount(d))
}

// OpenForCrowd is Open for package crowdtest: frames are not checked, which would dominate
// what is measured, and the world closes when the test ends. Clients dial w.Local.
func (w *World) OpenForCrowd(d dialects.Dialect) {
	w.T.Helper()
	w.Env.Tap = nil
	w.Open(d)
	w.T.Cleanup(func() {
		if err := w.Close(); err != nil {
			w.T.Error(err)
		}
	})
}

// Dial implements transcript.World. It first lets the bubble come to rest, so that the server
// has noticed the connections that were closed before. Outside a bubble, or from several
// goroutines at once, dial w.Local.
func (w *World) Dial(ctx context.Context) (net.Conn, error) {
	synctest.Wait()
	return w.Local.Dial(ctx)
}

// Close stops the server and the rooms.
func (w *World) Close() error {
	return errors.Join(w.Local.Close(), w.Rooms.Close(context.Background()))
}

// PeerOf returns the engine's peer that made a session description, or nil.
func (w *World) PeerOf(sdp string) *bridgetest.Peer {
	for _, p := range w.Engine.Peers() {
		if strings.Contains(sdp, fmt.Sprintf("a=ice-pwd:%x\r\n", p.ID().Array())) {
			return p
		}
	}
	return nil
}

// Dialer returns a WebSocket dialer that reaches a world, whatever the URL's host is.
func Dialer(w transcript.World, subprotocols ...string) *websocket.Dialer {
	return &websocket.Dialer{
		NetDialContext: func(ctx context.Context, _, _ string) (net.Conn, error) { return w.Dial(ctx) },
		Subprotocols:   subprotocols,
	}
}

// HTTPClient returns a client that reaches a world, and keeps no connection open.
func HTTPClient(w transcript.World) *http.Client {
	return &http.Client{Transport: &http.Transport{DialContext: Dialer(w).NetDialContext, DisableKeepAlives: true}}
}
