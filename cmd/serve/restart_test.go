package serve

import (
	"context"
	"slices"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/config"
	"dragoman/dialects/ahoy/client"
	"dragoman/e2e/testkit"
)

// startDraining starts a server, calls before, and then starts the server's shutdown.
func startDraining(t *testing.T, timeout time.Duration, change func(*config.Config), before func(s *Server)) (s *Server, over <-chan struct{}) {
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

// Connections that are in no meeting do not delay shutdown.
func TestIdleConnectionsDoNotKeepANodeUp(t *testing.T) {
	runVirtual(t, func(t *testing.T) {
		_, over := startDraining(t, time.Hour, nil, func(s *Server) {
			for _, path := range []string{"/nkmedia/nkapi/ws", "/asn/ws", "/spreed/ws", "/ahoy/"} {
				ws, r, err := dialerOf(t).Dial("ws://"+s.Ports().HTTP+path, nil)
				if err != nil {
					t.Fatalf("%s: %v", path, err)
				}
				r.Body.Close()
				t.Cleanup(func() { ws.Close() })
			}
			wait(t, "all are connected", func() bool { return s.dialects.countConnections() == 4 })
		})
		select {
		case <-over:
		case <-time.After(testkit.Timeout):
			t.Error("the node did not stop")
		}
	})
}

// A meeting that is running when its only node drains stays open to returning and new participants.
func TestRunningMeetingsStayOpen(t *testing.T) {
	runVirtual(t, func(t *testing.T) {
		var ann, ben *client.Client
		s, over := startDraining(t, time.Hour, nil, func(s *Server) {
			ann, ben = join(t, "ws://"+s.Ports().HTTP+"/ahoy/", "demo", "Ann"), join(t, "ws://"+s.Ports().HTTP+"/ahoy/", "demo", "Ben")
		})
		ann.Close()
		ann = join(t, "ws://"+s.Ports().HTTP+"/ahoy/", "demo", "Ann again")
		carla := join(t, "ws://"+s.Ports().HTTP+"/ahoy/", "demo", "Carla")
		if err := s.mounted.host.Create(t.Context(), bridge.Spec{ID: "demo"}); bridge.CodeOf(err) != bridge.Exists {
			t.Errorf("creating the running room: %v, want Exists", err) // some clients do so before they join
		}
		if err := s.mounted.host.Create(t.Context(), bridge.Spec{ID: "new"}); bridge.CodeOf(err) != bridge.Unavailable {
			t.Errorf("creating a new room: %v, want Unavailable", err)
		}
		for _, c := range []*client.Client{ann, ben, carla} {
			select {
			case <-c.Done():
				t.Error("a participant was disconnected")
			default:
				c.Close()
			}
		}
		<-over
	})
}

// No meeting can start in an empty permanent room during a drain, but its only participant can return.
func TestNoMeetingBeginsInAKeptRoom(t *testing.T) {
	runVirtual(t, func(t *testing.T) {
		enter := func(s *Server, room bridge.RoomID) (*bridge.Session, error) {
			return s.mounted.host.Join(t.Context(), bridge.JoinRequest{Room: room, Name: "Ann", Dialect: "ahoy"})
		}
		var ann *bridge.Session
		s, over := startDraining(t, time.Hour, func(c *config.Config) { c.Rooms = []config.Room{{Name: "hall"}, {Name: "empty"}} }, func(s *Server) {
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
			t.Fatalf("rejoining after a page reload: %v", err)
		}
		if err := ann.Leave(t.Context(), bridge.ByWish); err != nil {
			t.Fatal(err)
		}
		<-over
	})
}

// Participants are warned before they are disconnected.
func TestDrainWarnsParticipants(t *testing.T) {
	runVirtual(t, func(t *testing.T) {
		var x *bridge.Session
		_, over := startDraining(t, 200*time.Millisecond, nil, func(s *Server) {
			var err error
			x, err = s.mounted.host.Join(t.Context(), bridge.JoinRequest{Room: "demo", Create: &bridge.Spec{}, Name: "Ann", Dialect: "ahoy"})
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
						t.Error("the room ended without a warning")
					}
				}
			}
		}
		if !noticed {
			t.Error("no Restarting event arrived")
		}
		<-over
	})
}

// Each session is warned once, even if another has the same participant id. Only a warning is cancelled.
func TestRestartWarningReachesEverySession(t *testing.T) {
	runVirtual(t, func(t *testing.T) {
		_, over := startDraining(t, 0, nil, func(s *Server) {
			id, at := bridge.NewParticipantID(), time.Now().Add(time.Minute)
			var sessions []*bridge.Session
			for _, req := range []bridge.JoinRequest{{Room: "demo"}, {Room: "bus", Kind: bridge.Service}} {
				req.ID, req.Create = id, &bridge.Spec{}
				x, err := s.rooms.Join(t.Context(), req)
				if err != nil {
					t.Fatal(err)
				}
				sessions = append(sessions, x)
			}
			for i, step := range []struct {
				at   time.Time
				want bool
			}{{time.Time{}, false}, {at, true}, {at, false}, {time.Time{}, true}} {
				s.drainer.announceRestart(step.at)
				for _, x := range sessions {
					events, _ := x.Drain(t.Context())
					if got := slices.Contains(events, bridge.Event(bridge.Restarting{At: step.at})); got != step.want {
						t.Errorf("step %d, room %s: notified = %v, want %v", i, x.Room(), got, step.want)
					}
				}
			}
		})
		<-over
	})
}
