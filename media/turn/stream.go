package turn

import (
	"context"
	"crypto/tls"
	"net"
	"time"

	"dragoman/media/internal/socket"
)

const (
	// lingerTime is how long a connection of a shared port stays open after its allocation has ended.
	lingerTime       = 5 * time.Second
	handshakeTimeout = 10 * time.Second
)

// streamConn is a client's TCP or TLS connection. Its writes are queued, so that the media port can write to it.
type streamConn struct {
	*socket.QueuedConn
	server    *Server
	settle    func()    // nil unless another listener has accepted the connection
	handshake *tls.Conn // nil after the first read, and unless the server's own TLS listener has accepted it
}

func (s *Server) addConn(c net.Conn, settle func()) *streamConn {
	stream := &streamConn{QueuedConn: socket.NewQueuedConn(c, &s.counts.dropped), server: s, settle: settle}
	s.conns.Store(connKey(c.RemoteAddr(), c.LocalAddr()), stream)
	return stream
}

// findConn returns nil for a client on UDP.
func (s *Server) findConn(client, local net.Addr) *streamConn {
	found, _ := s.conns.Load(connKey(client, local))
	c, _ := found.(*streamConn)
	return c
}

// ServeConn takes over a TCP or TLS connection; it requires Config.Shared. It calls settle when the client has
// allocated, and when the connection closes. Until the first call, the caller must limit the connection's lifetime.
func (s *Server) ServeConn(c net.Conn, settle func()) { s.shared.Deliver(s.addConn(c, settle)) }

// streamListener is one of the server's own listeners.
type streamListener struct {
	net.Listener
	server *Server
}

// Accept implements net.Listener.
func (l streamListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	stream := l.server.addConn(c, nil)
	stream.handshake, _ = c.(*tls.Conn)
	return stream, nil
}

// Read implements net.Conn.
func (c *streamConn) Read(b []byte) (int, error) {
	if secure := c.handshake; secure != nil {
		c.handshake = nil
		ctx, cancel := context.WithTimeout(context.Background(), handshakeTimeout)
		defer cancel()
		if err := secure.HandshakeContext(ctx); err != nil {
			return 0, err
		}
	}
	return c.QueuedConn.Read(b)
}

// Close implements net.Conn.
func (c *streamConn) Close() error {
	c.server.conns.CompareAndDelete(connKey(c.RemoteAddr(), c.LocalAddr()), c)
	if c.settle != nil {
		c.settle()
	}
	return c.QueuedConn.Close()
}

// setConnDeadline sets the deadline of an allocation's connection. It ignores the clients of the server's own listeners.
func (s *Server) setConnDeadline(client, local net.Addr, deadline time.Time) {
	if c := s.findConn(client, local); c != nil && c.settle != nil {
		c.settle()
		_ = c.SetReadDeadline(deadline) // fails only if the connection is closed
	}
}

func connKey(client, local net.Addr) [3]string {
	return [3]string{client.Network(), client.String(), local.String()}
}
