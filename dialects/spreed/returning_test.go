package spreed_test

import (
	"context"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gorilla/websocket"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/dialects/spreed"
	"dragoman/dialects/spreed/client"
	"dragoman/e2e/dialecttest"
)

// ticketStore is a store that has only tickets.
type ticketStore struct {
	persist.Store
	values sync.Map
}

func (s *ticketStore) Tickets() persist.Tickets { return s }

func (s *ticketStore) Put(_ context.Context, _ persist.TicketKind, ticket bridge.Secret, value []byte, _ time.Time) error {
	s.values.Store(ticket, value)
	return nil
}

func (s *ticketStore) Get(_ context.Context, ticket bridge.Secret) ([]byte, error) {
	if v, ok := s.values.Load(ticket); ok {
		return v.([]byte), nil
	}
	return nil, bridge.Errorf(bridge.NotFound, "no such ticket")
}

func (s *ticketStore) Take(ctx context.Context, ticket bridge.Secret) ([]byte, error) {
	defer s.values.Delete(ticket)
	return s.Get(ctx, ticket)
}

// site is a node that can crash and restart, with scripted pages in one room.
type site struct {
	t       *testing.T
	w       *world
	rooms   bridge.LocalConfig
	store   ticketStore
	sockets map[string]net.Conn
	muted   atomic.Bool
}

func onSite(t *testing.T, cfg func(*spreed.Config), test func(s *site)) {
	synctest.Test(t, func(t *testing.T) {
		s := &site{t: t, sockets: map[string]net.Conn{}}
		s.start(cfg)
		defer func() { s.w.Close() }()
		test(s)
	})
}

func manualCalls(c *spreed.Config) { c.Type = "Room" }

func (s *site) start(cfg func(*spreed.Config)) {
	s.w = newWorldWith(s.t, dialecttest.Options{Rooms: s.rooms})
	s.w.cfg, s.w.Env.Store = cfg, &s.store
	s.w.open()
}

func (s *site) crash() {
	for _, socket := range s.sockets {
		socket.Close()
	}
	synctest.Wait()
	s.w.Close()
	s.start(s.w.cfg)
}

// must checks an action, and waits for its effects. No time passes, so no timer can help.
func (s *site) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
	synctest.Wait()
}

func (s *site) addGuest(name string) {
	_, err := s.w.enter(s.t.Context(), dialecttest.Act{Who: name, Room: "team", Name: name})
	s.must(err)
}

func (s *site) addPage(name string) *client.Client {
	d := &websocket.Dialer{NetDialContext: func(ctx context.Context, network, addr string) (_ net.Conn, err error) {
		s.sockets[name], err = dialer(s.w).NetDialContext(ctx, network, addr)
		return muteConn{s.sockets[name], &s.muted}, err
	}}
	c, err := client.Dial(s.t.Context(), client.Config{URL: "ws://dragoman.test/ws", Dialer: d, Name: name, Peers: newPeer})
	s.must(err)
	s.must(c.Join(s.t.Context(), "team", ""))
	return c
}

// addPair returns two pages in a manual call.
func (s *site) addPair(caller, callee string) (a, b *client.Client) {
	a, b = s.addPage(caller), s.addPage(callee)
	s.must(a.Call(s.t.Context(), callee))
	s.must(b.Take(s.t.Context(), caller))
	return a, b
}

func (s *site) reconnect(pages ...*client.Client) {
	for _, c := range pages {
		s.must(c.Reconnect(s.t.Context()))
	}
}

// expectCalls checks the number of each page's calls, and how many of them the node has.
func (s *site) expectCalls(all, onNode int, pages ...*client.Client) {
	s.t.Helper()
	for i, c := range pages {
		calls, _ := c.Calls(s.t.Context())
		self, _ := c.Self(s.t.Context())
		id, _ := s.w.participant(self.ID)
		if peers := s.w.Engine.Of(id); len(calls) != all || len(peers) != onNode {
			s.t.Errorf("page %d has the calls %v, %d on the node; want %d and %d", i, calls, len(peers), all, onNode)
		}
		log, _ := c.Log(s.t.Context())
		if rings := slices.DeleteFunc(log, func(e client.Entry) bool { return e.Kind != "ringing" }); len(rings) > 1 {
			s.t.Errorf("page %d rang again", i)
		}
	}
}

func TestConferenceSurvivesCrash(t *testing.T) {
	for peers, onNode := range map[string]int{"terminate": 2, "relay": 1} {
		onSite(t, func(c *spreed.Config) { c.Peers = peers }, func(s *site) {
			s.addGuest("Amy")
			s.addGuest("Bob") // does not return
			a, b := s.addPage("Cleo"), s.addPage("Dan")
			s.crash()
			s.addGuest("Amy")
			s.reconnect(a, b)
			s.expectCalls(2, onNode, a, b)
		})
	}
}

func TestManualCallsSurviveCrashes(t *testing.T) {
	onSite(t, manualCalls, func(s *site) {
		a, b := s.addPair("A", "B")
		c := s.addPage("C")
		s.must(a.Call(s.t.Context(), "C"))
		s.must(c.Take(s.t.Context(), "A"))
		d, e := s.addPair("D", "E")
		idle := s.addPage("F")
		for range 2 {
			s.crash()
			s.must(d.Cut(s.t.Context(), "E")) // a page that has noticed the loss redials at any Conference document
			s.must(e.Cut(s.t.Context(), "D"))
			s.reconnect(idle, d, a, b, e, c)
			s.expectCalls(2, 2, a, b, c)
			s.expectCalls(1, 1, d, e)
			s.expectCalls(0, 0, idle)
		}
	})
}

func TestManualCallWithOtherDialectSurvivesCrash(t *testing.T) {
	onSite(t, manualCalls, func(s *site) {
		s.addGuest("Amy")
		a := s.addPage("A")
		s.must(a.Call(s.t.Context(), "Amy"))
		s.crash()
		s.reconnect(a)
		s.addGuest("Amy")
		s.addGuest("Bob")
		s.expectCalls(2, 2, a)
	})
}

func TestEndedCallDoesNotReturn(t *testing.T) {
	onSite(t, manualCalls, func(s *site) {
		a, b := s.addPair("A", "B")
		s.crash()
		s.must(b.Hangup(s.t.Context(), "A", ""))
		s.reconnect(a, b)
		s.expectCalls(0, 0, b)
		s.expectCalls(1, 0, a)
		time.Sleep(31 * time.Second) // virtual time
		s.expectCalls(0, 0, a)
	})
}

func TestManualCallWaitsForLostPeer(t *testing.T) {
	onSite(t, func(c *spreed.Config) { c.Type, c.Grace = "Room", 0 }, func(s *site) {
		a, b := s.addPair("A", "B")
		s.must(s.sockets["B"].Close())
		s.reconnect(b)
		s.expectCalls(1, 1, a, b)

		// After a crash of its browser, the peer has a new session. It must not get "busy".
		s.must(s.sockets["B"].Close())
		again := s.addPage("B2")
		s.must(again.Call(s.t.Context(), "A"))
		s.must(a.Take(s.t.Context(), "B2"))
		s.expectCalls(1, 1, a, again)
	})
}

// muteConn discards the client's frames once its flag is set.
type muteConn struct {
	net.Conn
	muted *atomic.Bool
}

func (c muteConn) Write(p []byte) (int, error) {
	if c.muted.Load() {
		return len(p), nil
	}
	return c.Conn.Write(p)
}

// A drain disconnects the second page before its call to the placeholder has arrived.
func TestManualCallSurvivesLossOfBothInTurn(t *testing.T) {
	onSite(t, func(c *spreed.Config) { c.Type, c.Grace = "Room", 0 }, func(s *site) {
		a, b := s.addPair("A", "B")
		s.muted.Store(true)
		s.must(s.sockets["B"].Close())
		s.crash()
		s.muted.Store(false)
		s.reconnect(a, b)
		s.expectCalls(1, 1, a, b)
	})
}

// failoverHost is a host whose rooms are unreachable.
type failoverHost struct{ bridge.Host }

func (failoverHost) Lookup(context.Context, bridge.RoomID) (bridge.Info, error) {
	return bridge.Info{}, bridge.Errorf(bridge.Unavailable, "the room's node is unreachable")
}

func TestReturningClientIsMadeToRetry(t *testing.T) {
	onSite(t, nil, func(s *site) {
		a := s.addPage("A")
		defer s.w.Close()
		s.w = newWorld(s.t)
		s.w.Env.Host = failoverHost{s.w.Env.Host}
		s.w.open()
		if err := a.Reconnect(s.t.Context()); !refusedWith(err, "unknown") {
			t.Errorf("got %v, want a refusal", err)
		}
		saw(s.t, a, "closed", "", "")
	})
}

// otherNode is a host on which a resumed session has lost its calls.
type otherNode struct{ bridge.Host }

func (h otherNode) Resume(ctx context.Context, token bridge.ResumeToken) (*bridge.Session, error) {
	session, err := h.Host.Resume(ctx, token)
	if err == nil {
		session.Memo = nil
	}
	return session, err
}

// Only the page with the lower Id calls, so each page returns once.
func TestReturnToPageThatHasKeptItsCall(t *testing.T) {
	onSite(t, nil, func(s *site) {
		s.w.Close()
		s.w = newWorld(s.t)
		s.w.Env.Host = otherNode{s.w.Env.Host}
		s.w.open()
		pages := []*client.Client{s.addPage("Cleo"), s.addPage("Dan")}
		for _, page := range pages {
			s.reconnect(page)
			s.expectCalls(1, 1, pages...)
		}
	})
}
