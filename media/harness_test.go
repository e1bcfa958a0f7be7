//go:build !race || long

package media_test

import (
	"context"
	"flag"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"dragoman/bridge"
	"dragoman/e2e/testkit"
	"dragoman/media"
	"dragoman/media/mediatest"
	"dragoman/media/synth"
)

func TestMain(m *testing.M) {
	testkit.SetParallel(16)
	mediatest.Main(everyEngine{m})
}

var (
	// engines are the values of media.Config.Engine on which all tests run. The long tier adds
	// the portable engine; in the gate only the tests that use forBothEngines run on it.
	engines = []string{"auto"}
	// defaultEngine is the engine of newEngine in the current run of all tests.
	defaultEngine string
	usesEngine    atomic.Bool // a selected test has called newEngine
)

// everyEngine runs the tests once for each of engines, and the simulations only once.
type everyEngine struct{ m *testing.M }

func (e everyEngine) Run() int {
	for _, defaultEngine = range engines {
		if code := e.m.Run(); code != 0 {
			fmt.Fprintf(os.Stderr, "the default media engine was %q\n", defaultEngine)
			return code
		}
		if !usesEngine.Load() {
			break
		}
		excludeSimulations()
	}
	return 0
}

func excludeSimulations() {
	skip := flag.Lookup("test.skip").Value
	for name := range media.Simulations.Range {
		_ = skip.Set(strings.TrimPrefix(fmt.Sprintf("%s|^%s$", skip, name), "|")) // any string is valid
	}
}

// forBothEngines runs a test of socket I/O, which is where the engines differ, as a parallel
// subtest on each. The test passes engine to newEngine.
func forBothEngines(t *testing.T, test func(t *testing.T, engine func(*media.Config))) {
	t.Parallel()
	for _, name := range []string{"auto", "portable"} {
		t.Run(name, func(t *testing.T) { test(t, func(c *media.Config) { c.Engine = name }) })
	}
}

// testContext marks the test as parallel and returns a context with a timeout.
func testContext(t *testing.T) context.Context {
	t.Helper()
	t.Parallel()
	return limited(t)
}

func limited(t *testing.T) context.Context {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Timeout)
	t.Cleanup(cancel)
	return ctx
}

// newEngine starts an engine on loopback.
func newEngine(t testing.TB, change ...func(*media.Config)) *media.Engine {
	t.Helper()
	usesEngine.Store(true)
	cfg := media.Default()
	cfg.UDP, cfg.TCP, cfg.Engine = "127.0.0.1:0", "", defaultEngine
	if os.Getenv("MEDIA_LOG") != "" {
		cfg.Log = slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelDebug}))
	}
	for _, f := range change {
		f(&cfg)
	}
	e, err := media.New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := e.Close(); err != nil {
			t.Error("close engine:", err)
		}
	})
	return e
}

func newClient(t testing.TB, cfg synth.Config) *synth.Client {
	t.Helper()
	c := synth.NewClient(cfg)
	t.Cleanup(c.Close)
	return c
}

// side is the engine's side of a peer connection, with the events it has emitted.
type side struct {
	bridge.Peer
	t testing.TB

	mu      sync.Mutex
	events  []bridge.Event
	changed chan struct{}
	closed  bool
}

func newSide(t testing.TB, e *media.Engine, owner bridge.ParticipantID, o bridge.PeerOptions) *side {
	t.Helper()
	s := &side{t: t, changed: make(chan struct{})}
	p, err := e.NewPeer(t.Context(), bridge.PeerConfig{
		ID: bridge.NewPeerID(), Room: "room", Owner: owner, Notify: s.notify, PeerOptions: o,
	})
	if err != nil {
		t.Fatal(err)
	}
	s.Peer = p
	t.Cleanup(func() { s.Close() })
	return s
}

func (s *side) notify(e bridge.Event) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		s.t.Errorf("event after Close: %+v", e)
	}
	s.events = append(s.events, e)
	close(s.changed)
	s.changed = make(chan struct{})
}

func (s *side) Close() {
	if err := s.Peer.Close(); err != nil {
		s.t.Error("close peer:", err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closed = true
}

// recorded returns the events so far.
func (s *side) recorded() []bridge.Event {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.events)
}

// await waits for an event that fits.
func (s *side) await(ctx context.Context, what string, fits func(bridge.Event) bool) bridge.Event {
	s.t.Helper()
	for {
		s.mu.Lock()
		i, changed := slices.IndexFunc(s.events, fits), s.changed
		var e bridge.Event
		if i >= 0 {
			e = s.events[i]
		}
		s.mu.Unlock()
		if e != nil {
			return e
		}
		select {
		case <-changed:
		case <-ctx.Done():
			s.t.Fatalf("no %s; events: %+v", what, s.recorded())
		}
	}
}

func (s *side) awaitState(ctx context.Context, want bridge.PeerState) {
	s.t.Helper()
	s.await(ctx, "state", func(e bridge.Event) bool {
		c, ok := e.(bridge.PeerChanged)
		return ok && c.State == want
	})
}

func (s *side) awaitTrack(ctx context.Context, pub bridge.PublicationID, track bridge.Track, live bool) bridge.PeerTrack {
	s.t.Helper()
	return s.await(ctx, "track", func(e bridge.Event) bool {
		c, ok := e.(bridge.PeerTrack)
		return ok && c.Pub == pub && c.Track == track && c.Live == live
	}).(bridge.PeerTrack)
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// serverOffers negotiates with an offer of the engine's.
func serverOffers(ctx context.Context, t testing.TB, s *side, c *synth.Peer) (offer, answer string) {
	t.Helper()
	o, err := s.Offer(ctx)
	must(t, err)
	answer, err = c.Answer(ctx, string(o))
	must(t, err)
	must(t, s.Accept(ctx, bridge.SDP(answer)))
	return string(o), answer
}

// clientOffers negotiates with an offer of the client's.
func clientOffers(ctx context.Context, t testing.TB, s *side, c *synth.Peer) (offer, answer string) {
	t.Helper()
	offer, err := c.Offer(ctx)
	must(t, err)
	a, err := s.Answer(ctx, bridge.SDP(offer))
	must(t, err)
	must(t, c.Accept(ctx, string(a)))
	return offer, string(a)
}

func newPeer(t testing.TB, c *synth.Client) *synth.Peer {
	t.Helper()
	p, err := c.Peer()
	must(t, err)
	return p
}

// published is a client that publishes its camera on a server offer, as Ahoy clients do.
type published struct {
	*side
	client *synth.Client
	peer   *synth.Peer
	owner  bridge.ParticipantID
	id     bridge.PublicationID
}

func publish(ctx context.Context, t *testing.T, e *media.Engine, cfg synth.Config, o bridge.PeerOptions) published {
	t.Helper()
	p := published{client: newClient(t, cfg), owner: bridge.NewParticipantID(), id: bridge.NewPublicationID()}
	p.side, p.peer = newSide(t, e, p.owner, o), newPeer(t, p.client)
	must(t, p.Receive(p.id, bridge.Camera))
	offer, err := p.Offer(ctx)
	must(t, err)
	must(t, p.peer.Publish(true, true))
	answer, err := p.peer.Answer(ctx, string(offer))
	must(t, err)
	must(t, p.Accept(ctx, bridge.SDP(answer)))
	return p
}

// subscribe creates a client that receives a publication on a server offer, as Ahoy clients do.
func subscribe(ctx context.Context, t *testing.T, e *media.Engine, id bridge.PublicationID, cfg synth.Config, o bridge.PeerOptions) (*side, *synth.Peer) {
	t.Helper()
	s, c := newSide(t, e, bridge.NewParticipantID(), o), newPeer(t, newClient(t, cfg))
	must(t, s.Send(id, bridge.SendOptions{}))
	serverOffers(ctx, t, s, c)
	return s, c
}
