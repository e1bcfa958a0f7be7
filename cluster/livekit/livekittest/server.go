package livekittest

import (
	"fmt"
	"testing"

	lksdk "github.com/livekit/server-sdk-go/v2"
)

// Key is the only API key of the test servers.
const Key = "devkey"

// Secret is the secret of Key. It must have at least 32 characters.
const Secret = "not a secret, as only tests have it"

// Options configures a test server.
type Options struct {
	// Webhook is the URL to which the server sends webhooks. Empty: none.
	Webhook string
	// SlowVideo makes the server forward upper simulcast layers at low packet rates, such as a fake camera's on a busy
	// host. By default it drops a layer with fewer than 5 packets in 500 ms, until that rate has held for 10 s.
	SlowVideo bool
	// TCP enables ICE-TCP, for which the server listens on all interfaces.
	TCP bool
}

// Server is a LiveKit server process on loopback. It keeps its ports across restarts.
type Server struct {
	*process
	t     testing.TB
	rooms string // room name prefix on a shared server; empty if the test owns the server
}

// Start builds the server if necessary and starts it. It is killed when the test ends.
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

// Room returns the server-side name of one of this test's rooms.
func (s *Server) Room(name string) string { return s.rooms + name }

// requireUnshared fails the test if the server is shared.
func (s *Server) requireUnshared() {
	s.t.Helper()
	if s.rooms != "" {
		s.t.Fatal("cannot kill, pause or restart a shared server; use Start")
	}
}

// Restart starts a killed server again and waits until it responds.
func (s *Server) Restart() {
	s.t.Helper()
	s.requireUnshared()
	if err := s.start(); err != nil {
		s.t.Fatal(err)
	}
}

// Kill kills the server, because a graceful stop would wait for all participants to leave. It is idempotent.
func (s *Server) Kill() {
	s.t.Helper()
	s.requireUnshared()
	s.kill()
}

// URL returns the client URL ("ws://…").
func (s *Server) URL() string { return "ws://" + s.addr }

// UDP returns the server's media address.
func (s *Server) UDP() string { return fmt.Sprint("127.0.0.1:", s.udp) }

// PID returns the ID of the server's process.
func (s *Server) PID() int { return s.cmd.Process.Pid }

// Secret returns the secret of Key.
func (s *Server) Secret() string { return Secret }

// API returns a client for the server's room service.
func (s *Server) API() *lksdk.RoomServiceClient {
	return lksdk.NewRoomServiceClient("http://"+s.addr, Key, Secret)
}
