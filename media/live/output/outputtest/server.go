package outputtest

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/netip"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/bluenviron/gortmplib/pkg/amf0"
	"github.com/bluenviron/gortmplib/pkg/bytecounter"
	"github.com/bluenviron/gortmplib/pkg/handshake"
	"github.com/bluenviron/gortmplib/pkg/message"

	"dragoman/e2e/memnet"
)

// Behavior is the way in which a Server responds. The zero value accepts every stream.
type Behavior struct {
	IsDown    bool // refuses connections, and closes the open ones
	IsMute    bool // accepts connections, and never responds
	IsStalled bool // reads no frames
	// RefusedKey is refused with a response that quotes it. A key that is being published is always refused.
	RefusedKey string
	// DropsEarly accepts any key and then disconnects, as some platforms do at an invalid key.
	DropsEarly bool
	// RefuseApplication, if set, returns the description with which a connect command is refused, or "".
	RefuseApplication func(app string) string
	// Greeting is sent after a stream is accepted.
	Greeting []message.Message
	TLS      *tls.Config
}

// Stream is a publication that a Server has accepted.
type Stream struct {
	App, Key      string
	Video, Audio  []time.Duration // the timestamps
	Keys          []time.Duration // those of the key frames
	Pongs         int
	IsUnpublished bool // the publisher has announced the end
	IsClosed      bool
}

// Server is an RTMP destination that notes the timestamps of its streams.
type Server struct {
	running sync.WaitGroup

	mu       sync.Mutex
	changed  *sync.Cond
	behavior Behavior
	conns    map[net.Conn]bool
	streams  []*Stream
	dialed   []string
}

// NewServer returns a server that stops at the end of the test.
func NewServer(t testing.TB) *Server {
	s := &Server{conns: map[net.Conn]bool{}}
	s.changed = sync.NewCond(&s.mu)
	t.Cleanup(func() {
		s.Set(Behavior{IsDown: true})
		s.running.Wait()
	})
	return s
}

// Set changes the behavior.
func (s *Server) Set(b Behavior) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.behavior = b
	for c := range s.conns {
		if b.IsDown {
			_ = c.Close()
		}
	}
	s.changed.Broadcast()
}

// Streams returns the streams that were accepted, in their order.
func (s *Server) Streams() (all []Stream) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, stream := range s.streams {
		all = append(all, *stream)
	}
	return all
}

// Dialed returns the addresses that Dial has received.
func (s *Server) Dialed() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.dialed)
}

// Lookup is for output.Policy. It resolves every host to an address for documentation, which the policy treats as public.
func (*Server) Lookup(context.Context, string) ([]netip.Addr, error) {
	return []netip.Addr{netip.MustParseAddr("203.0.113.7")}, nil
}

// Dial is for output.Policy. It connects to the server in memory, whatever the address is.
func (s *Server) Dial(_ context.Context, _, address string) (net.Conn, error) {
	s.mu.Lock()
	s.dialed = append(s.dialed, address)
	s.mu.Unlock()
	near, far := memnet.Pipe(&net.TCPAddr{}, &net.TCPAddr{}, 8<<10, func() bool { return true })
	if !s.accept(far) {
		return nil, errors.New("connection refused")
	}
	return near, nil
}

// Listen also accepts TCP connections on loopback, and returns their address.
func (s *Server) Listen(t testing.TB) string {
	t.Helper()
	l, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	s.running.Go(func() {
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			s.accept(c)
		}
	})
	return l.Addr().String()
}

func (s *Server) accept(c net.Conn) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	b := s.behavior
	if b.IsDown {
		_ = c.Close()
		return false
	}
	s.conns[c] = true
	if !b.IsMute {
		s.running.Go(func() { s.serve(c, b) })
	}
	return true
}

// serverConn is a connection of a Server.
type serverConn struct {
	*message.ReadWriter
	behavior Behavior
	stream   Stream
}

func (s *Server) serve(socket net.Conn, b Behavior) {
	c := &serverConn{behavior: b}
	defer func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		_ = socket.Close()
		c.stream.IsClosed = true
		delete(s.conns, socket)
	}()
	counted := bytecounter.NewReadWriter(socket)
	if b.TLS != nil {
		counted = bytecounter.NewReadWriter(tls.Server(socket, b.TLS))
	}
	if _, _, err := handshake.DoServer(counted, false); err != nil {
		return
	}
	c.ReadWriter = message.NewReadWriter(counted, counted, false)
	for {
		m, err := c.Read()
		if err != nil || !s.handle(c, m) {
			return
		}
	}
}

// handle reports whether the connection continues.
func (s *Server) handle(c *serverConn, m message.Message) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch m := m.(type) {
	case *message.CommandAMF0:
		return s.handleCommand(c, m)
	case *message.UserControlPingResponse:
		c.stream.Pongs++
	case *message.Audio:
		if m.AACType == message.AudioAACTypeAU {
			c.stream.Audio = append(c.stream.Audio, m.DTS)
		}
	case *message.Video:
		if m.PacketType == message.VideoPacketTypeAU {
			c.stream.Video = append(c.stream.Video, m.DTS)
			if m.FrameType == message.VideoFrameTypeKeyFrame {
				c.stream.Keys = append(c.stream.Keys, m.DTS)
			}
		}
	}
	for s.behavior.IsStalled {
		s.changed.Wait()
	}
	return true
}

func (s *Server) handleCommand(c *serverConn, m *message.CommandAMF0) bool {
	switch m.Name {
	case "connect":
		arguments, _ := m.Arguments[0].(amf0.Object)
		c.stream.App, _ = arguments.GetString("app")
		if refuse := c.behavior.RefuseApplication; refuse != nil {
			if why := refuse(c.stream.App); why != "" {
				c.respond("_error", m.CommandID, newInfo("error", "NetConnection.Connect.Rejected", why))
				return false
			}
		}
		c.respond("_result", m.CommandID, newInfo("status", "NetConnection.Connect.Success", ""))
	case "createStream":
		c.respond("_result", m.CommandID, float64(1))
	case "publish":
		key, _ := m.Arguments[1].(string)
		isBusy := slices.ContainsFunc(s.streams, func(o *Stream) bool { return o.App == c.stream.App && o.Key == key && !o.IsClosed })
		if isBusy || key != "" && key == c.behavior.RefusedKey {
			c.respond("onStatus", 0, newInfo("error", "NetStream.Publish.BadName", "cannot publish "+key))
			return false
		}
		c.stream.Key, s.streams = key, append(s.streams, &c.stream)
		c.respond("onStatus", 0, newInfo("status", "NetStream.Publish.Start", ""))
		for _, greeting := range c.behavior.Greeting {
			_ = c.Write(greeting) // the next read fails too
		}
		return !c.behavior.DropsEarly
	case "deleteStream":
		c.stream.IsUnpublished = true
	}
	return true
}

func (c *serverConn) respond(name string, id int, result any) {
	_ = c.Write(&message.CommandAMF0{ChunkStreamID: 3, Name: name, CommandID: id, Arguments: []any{nil, result}}) // the next read fails too
}

func newInfo(level, code, description string) amf0.Object {
	return amf0.Object{{Key: "level", Value: level}, {Key: "code", Value: code}, {Key: "description", Value: description}}
}
