package serve

import (
	"context"
	"testing"
	"time"

	"github.com/gorilla/websocket"

	"dragoman/bridge"
	"dragoman/bridge/bridgetest"
	"dragoman/config"
	"dragoman/dialects/ahoy/client"
)

// drains starts a server that is told to go, with what has happened before.
func drains(t *testing.T, timeout time.Duration, change func(*config.Config), before func(s *Server)) (s *Server, over <-chan struct{}) {
	t.Helper()
	c := free()
	c.Drain = config.Drain{Timeout: timeout}
	if change != nil {
		change(&c)
	}
	s = start(t, c)
	before(s)
	ctx, signal := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- s.Wait(ctx) }()
	signal()
	wait(t, "draining", s.Draining)
	return s, closed(t, ended)
}

// Connections that are in no meeting hold up nothing.
func TestIdleConnectionsDoNotKeepANodeUp(t *testing.T) {
	_, over := drains(t, time.Hour, nil, func(s *Server) {
		for _, path := range []string{"/nkmedia/nkapi/ws", "/asn/ws", "/spreed/ws", "/ahoy/"} {
			ws, r, err := websocket.DefaultDialer.Dial("ws://"+s.Ports().HTTP+path, nil)
			if err != nil {
				t.Fatalf("%s: %v", path, err)
			}
			r.Body.Close()
			t.Cleanup(func() { ws.Close() })
		}
		wait(t, "all are connected", func() bool { return s.connections() == 4 })
	})
	select {
	case <-over:
	case <-time.After(bridgetest.Timeout):
		t.Error("the node is still up")
	}
}

// A meeting that is running when its only node drains stays open, to who reloads the page
// and to colleagues.
func TestRunningMeetingsStayOpen(t *testing.T) {
	var ann, ben *client.Client
	s, over := drains(t, time.Hour, nil, func(s *Server) {
		ann, ben = join(t, "ws://"+s.Ports().HTTP+"/ahoy/", "demo", "Ann"), join(t, "ws://"+s.Ports().HTTP+"/ahoy/", "demo", "Ben")
	})
	ann.Close()
	ann = join(t, "ws://"+s.Ports().HTTP+"/ahoy/", "demo", "Ann again")
	carla := join(t, "ws://"+s.Ports().HTTP+"/ahoy/", "demo", "Carla")
	if err := s.doors.Create(t.Context(), bridge.Spec{ID: "demo"}); bridge.CodeOf(err) != bridge.Exists {
		t.Errorf("making the room that runs: %v", err) // some clients do so before they join
	}
	if err := s.doors.Create(t.Context(), bridge.Spec{ID: "new"}); bridge.CodeOf(err) != bridge.Unavailable {
		t.Errorf("making a new one: %v", err)
	}
	for _, c := range []*client.Client{ann, ben, carla} {
		select {
		case <-c.Done():
			t.Error("somebody was cut off")
		default:
			c.Close()
		}
	}
	<-over
}

// A room that is kept when empty is no meeting: nobody begins one in it, but who was alone
// there comes back.
func TestNoMeetingBeginsInAKeptRoom(t *testing.T) {
	enter := func(s *Server, room bridge.RoomID) (*bridge.Session, error) {
		return s.doors.Join(t.Context(), bridge.JoinRequest{Room: room, Name: "Ann", Dialect: "ahoy"})
	}
	var ann *bridge.Session
	s, over := drains(t, time.Hour, func(c *config.Config) { c.Rooms = []config.Room{{Name: "hall"}, {Name: "empty"}} }, func(s *Server) {
		var err error
		if ann, err = enter(s, "hall"); err != nil {
			t.Fatal(err)
		}
	})
	if _, err := enter(s, "empty"); bridge.CodeOf(err) != bridge.Unavailable {
		t.Errorf("a new meeting: %v", err)
	}
	if err := ann.Leave(t.Context(), bridge.ByWish); err != nil {
		t.Fatal(err)
	}
	ann, err := enter(s, "hall")
	if err != nil {
		t.Fatalf("who reloads the page: %v", err)
	}
	if err := ann.Leave(t.Context(), bridge.ByWish); err != nil {
		t.Fatal(err)
	}
	<-over
}

// People are told before they are sent away.
func TestANoticeBeforeTheEnd(t *testing.T) {
	var x *bridge.Session
	_, over := drains(t, 200*time.Millisecond, nil, func(s *Server) {
		var err error
		x, err = s.doors.Join(t.Context(), bridge.JoinRequest{Room: "demo", Create: &bridge.Spec{}, Name: "Ann", Dialect: "ahoy"})
		if err != nil {
			t.Fatal(err)
		}
	})
	noticed := false
	for lost := error(nil); lost == nil; {
		<-x.Ready()
		var events []bridge.Event
		events, lost = x.Drain(t.Context())
		for _, e := range events {
			switch e := e.(type) {
			case bridge.Restarting:
				noticed = time.Until(e.At) < time.Second
			case bridge.Ended:
				if !noticed {
					t.Error("the end comes without a notice")
				}
			}
		}
	}
	if !noticed {
		t.Error("nobody was told")
	}
	<-over
}
