package dialects

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge"
)

type idlePeer struct{ bridge.Peer }

func (idlePeer) ID() bridge.PeerID { return bridge.PeerID{} }

func TestLargeJoinDelaysNoOtherRoom(t *testing.T) {
	env := Env{Handshakes: NewHandshakes(4)}
	join := func(room bridge.RoomID, urgent bool, want int) *Conn {
		s, sent := &bridge.Session{}, 0
		s.At.Room.ID = room
		c := &Conn{Env: env, sessions: []*bridge.Session{s}, timers: newTimers()}
		send := func(context.Context) (bridge.Peer, error) {
			sent++
			return idlePeer{}, nil
		}
		for key := range 10 {
			if err := c.QueueOffer(t.Context(), Offer{Key: key, Session: s, Urgent: func() bool { return urgent }, Send: send}); err != nil {
				t.Fatal(err)
			}
		}
		if sent != want {
			t.Errorf("room %s, urgent %t: %d offers were sent, want %d", room, urgent, sent, want)
		}
		return c
	}
	for _, c := range []*Conn{join("class", false, 4), join("class", false, 1), join("class", true, 2), join("other", false, 4)} {
		c.releaseTurns()
	}
	if left := env.Handshakes.countOf("class").Load(); left != 0 {
		t.Errorf("handshakes of closed connections: %v", left)
	}
}

// A client that does not answer gets its next offer later from a node whose timers run late.
func TestTurnsAreLongerOnABusyNode(t *testing.T) {
	for lag, want := range map[time.Duration]time.Duration{0: maxTurn, time.Millisecond: maxTurn + time.Millisecond, maxTurn / 4: maxBusyTurn} {
		synctest.Test(t, func(t *testing.T) {
			s := &bridge.Session{}
			c := &Conn{Env: Env{Handshakes: NewHandshakes(1)}, sessions: []*bridge.Session{s}, timers: newTimers()}
			var sent []time.Time
			send := func(context.Context) (bridge.Peer, error) {
				sent = append(sent, time.Now())
				return idlePeer{}, nil
			}
			for key := range 20 {
				if err := c.QueueOffer(t.Context(), Offer{Key: key, Session: s, Urgent: func() bool { return false }, Send: send}); err != nil {
					t.Fatal(err)
				}
			}
			for len(sent) < 20 {
				<-c.timers.clock.C
				<-time.After(lag)
				if err := c.timers.run(t.Context()); err != nil {
					t.Fatal(err)
				}
			}
			if got := sent[19].Sub(sent[18]); got != want {
				t.Errorf("timers are %s late: a turn takes %s, want %s", lag, got, want)
			}
		})
	}
}

// connectedHandler ignores the events of its peers.
type connectedHandler struct{ ConnHandler }

func (connectedHandler) Event(context.Context, *Conn, *bridge.Session, bridge.Event) error {
	return nil
}

// Each handshake takes 10 ms.
func TestNewcomersOffersYieldToRunningCalls(t *testing.T) {
	for name, row := range map[string]struct {
		yieldFor, want time.Duration
		offers         int
		urgent         bool
	}{
		"spare CPU time, a move or a return": {offers: 10},
		"a single new track":                 {offers: 1, yieldFor: time.Hour},
		"a talker's track":                   {offers: 2, yieldFor: time.Hour, urgent: true},
		"a lasting shortage":                 {offers: 10, yieldFor: time.Hour, want: 9 * maxBusyTurn},
		"a brief shortage":                   {offers: 10, yieldFor: maxTurn / 2, want: maxTurn},
	} {
		synctest.Test(t, func(t *testing.T) {
			s, start := &bridge.Session{}, time.Now()
			env := Env{Handshakes: NewHandshakes(minHandshakes), MustYield: func(*bridge.Session) bool { return time.Since(start) < row.yieldFor }}
			c := &Conn{Env: env, sessions: []*bridge.Session{s}, timers: newTimers()}
			var sent []time.Duration
			send := func(context.Context) (bridge.Peer, error) {
				sent = append(sent, time.Since(start))
				c.After(10*time.Millisecond, func(ctx context.Context) error {
					return c.handleEvent(ctx, connectedHandler{}, s, bridge.PeerChanged{})
				})
				return idlePeer{}, nil
			}
			for key := range row.offers {
				if err := c.QueueOffer(t.Context(), Offer{Key: key, Session: s, Urgent: func() bool { return row.urgent }, Send: send}); err != nil {
					t.Fatal(err)
				}
			}
			for len(sent) < row.offers {
				<-c.timers.clock.C
				if err := c.timers.run(t.Context()); err != nil {
					t.Fatal(err)
				}
			}
			if last := sent[row.offers-1]; last != row.want {
				t.Errorf("%s: the last offer is sent after %s, want %s", name, last, row.want)
			}
		})
	}
}
