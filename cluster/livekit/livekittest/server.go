package livekittest

import (
	"fmt"
	"testing"

	lksdk "github.com/livekit/server-sdk-go/v2"
)

// Key is the only API key that servers know.
const Key = "devkey"

// Secret is what it is signed with: at least 32 characters.
const Secret = "not a secret, as only tests have it"

// Options are what a test may choose of a server.
type Options struct {
	// Webhook is the URL that the server tells of what happens; empty: none.
	Webhook string
}

// Server is a LiveKit server in a process of its own, on ports of loopback that it keeps
// when it is started again.
type Server struct {
	*process
	t     testing.TB
	rooms string // what the names of rooms begin with; empty: the test has the server for itself
}

// Start builds a server, if need be, and starts it. It ends with the test.
func Start(t testing.TB, o Options) *Server {
	t.Helper()
	p, err := launch(t.TempDir(), o)
	if err != nil {
		t.Fatal(err)
	}
	s := &Server{process: p, t: t}
	t.Cleanup(s.Kill)
	return s
}

// Room is the name under which the server has a room of this test.
func (s *Server) Room(name string) string { return s.rooms + name }

// own ends a test that would do something to a server that others use.
func (s *Server) own() {
	s.t.Helper()
	if s.rooms != "" {
		s.t.Fatal("the server is shared: Start one for this test")
	}
}

// Restart starts the server that was killed, and returns when it answers.
func (s *Server) Restart() {
	s.t.Helper()
	s.own()
	if err := s.start(); err != nil {
		s.t.Fatal(err)
	}
}

// Kill ends the server at once: asked, it would wait for all to leave. It is idempotent.
func (s *Server) Kill() {
	s.t.Helper()
	s.own()
	s.kill()
}

// URL is where clients connect to: "ws://…".
func (s *Server) URL() string { return "ws://" + s.addr }

// UDP is the address of its media.
func (s *Server) UDP() string { return fmt.Sprint("127.0.0.1:", s.udp) }

// Secret is what Key is signed with.
func (s *Server) Secret() string { return Secret }

// API is the server's room service.
func (s *Server) API() *lksdk.RoomServiceClient {
	return lksdk.NewRoomServiceClient("http://"+s.addr, Key, Secret)
}
