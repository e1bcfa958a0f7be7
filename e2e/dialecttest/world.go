// Package dialecttest provides the test helpers that all dialects share: an in-memory node (World), media
// controlled by a transcript (Stage), participants of another dialect (Guest, Act), and completeness checks
// (EveryEvent, Spoken).
//
// Unless a comment says otherwise, use it inside a synctest bubble.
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
	"dragoman/e2e/transcript/replay"
)

// Key is the key from which every World derives its IDs.
const Key = "a key of this test, and no other"

// Topology starts the rooms of a World: a value of clustertest.Topologies.
type Topology = func(bridge.LocalConfig) (clustertest.Rooms, error)

// Options holds the settings that are needed before the rooms start.
type Options struct {
	Topology Topology                 // nil: the rooms run on the clients' node
	Rooms    bridge.LocalConfig       // its Media is replaced by World.Engine
	Check    func(frame []byte) error // validates each frame that the dialect sends; an error fails the test; may be nil
}

// World is a node that serves one dialect over in-memory connections, with a fake media engine. It is a
// replay.World. Change its fields between New and Open.
type World struct {
	*replay.Local // set by Open

	T      testing.TB
	Rooms  clustertest.Rooms
	Engine *bridgetest.Media
	Gate   *Gate
	Env    dialects.Env
	Script Script
	Guests map[string]*Guest // guests that a transcript has joined, by Act.Who
}

// New returns a world that is not open yet. It works outside a bubble, too.
func New(t testing.TB, o Options) *World {
	t.Helper()
	w := &World{T: t, Engine: &bridgetest.Media{}, Gate: &Gate{}, Guests: map[string]*Guest{}}
	if o.Topology == nil {
		o.Topology = clustertest.Topologies()["here"]
	}
	o.Rooms.Media = w.Engine
	if o.Rooms.LoginLimiter == nil {
		o.Rooms.LoginLimiter = worldLimiter{w}
	}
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

// A Mounter is a dialect or the admin API.
type Mounter interface {
	Mount(mux *http.ServeMux, env dialects.Env) error
}

// Mount returns the routes of a dialect and POST /-/act, for a test that adds routes before it sets Local. Other
// tests call Open.
func (w *World) Mount(d Mounter) *http.ServeMux {
	w.T.Helper()
	mux := http.NewServeMux()
	if err := d.Mount(mux, w.Env); err != nil {
		w.T.Fatal(err)
	}
	mux.HandleFunc("POST /-/act", w.serveAct)
	return mux
}

// Open starts to serve a dialect.
func (w *World) Open(d Mounter) {
	w.T.Helper()
	w.Local = replay.Handler(w.Mount(d))
}

// OpenForCrowd is Open for package crowdtest. It does not check frames, which would dominate the measurement, and
// it closes the world when the test ends. Clients dial w.Local.
func (w *World) OpenForCrowd(d Mounter) {
	w.T.Helper()
	w.Env.Tap = nil
	w.Open(d)
	w.T.Cleanup(func() {
		if err := w.Close(); err != nil {
			w.T.Error(err)
		}
	})
}

// Dial implements replay.World. It calls synctest.Wait first, so that the server has noticed earlier closes.
// Outside a bubble, or from several goroutines concurrently, dial w.Local instead.
func (w *World) Dial(ctx context.Context) (net.Conn, error) {
	synctest.Wait()
	return w.Local.Dial(ctx)
}

// Close stops the server and the rooms.
func (w *World) Close() error {
	return errors.Join(w.Local.Close(), w.Rooms.Close(context.Background()))
}

// PeerOf returns the engine's peer that created an SDP, or nil.
func (w *World) PeerOf(sdp string) *bridgetest.Peer {
	for _, p := range w.Engine.Peers() {
		if strings.Contains(sdp, fmt.Sprintf("a=ice-pwd:%x\r\n", p.ID().Array())) {
			return p
		}
	}
	return nil
}

// Dialer returns a WebSocket dialer that connects to a world regardless of the URL's host.
func Dialer(w replay.World, subprotocols ...string) *websocket.Dialer {
	return &websocket.Dialer{
		NetDialContext: func(ctx context.Context, _, _ string) (net.Conn, error) { return w.Dial(ctx) },
		Subprotocols:   subprotocols,
	}
}

// HTTPClient returns a client that connects to a world, without keep-alive.
func HTTPClient(w replay.World) *http.Client {
	return &http.Client{Transport: &http.Transport{DialContext: Dialer(w).NetDialContext, DisableKeepAlives: true}}
}
