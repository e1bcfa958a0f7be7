package turn

import (
	"net"
	"time"
)

// lingerTime is how long a connection of a shared port stays open after its allocation has ended.
const lingerTime = 5 * time.Second

// sharedConn is a connection that another listener has accepted.
type sharedConn struct {
	net.Conn
	server *Server
	settle func()
}

// ServeConn takes over a TCP or TLS connection; it requires Config.Shared. It calls settle when the client has
// allocated, and when the connection closes. Until the first call, the caller must limit the connection's lifetime.
func (s *Server) ServeConn(c net.Conn, settle func()) {
	shared := &sharedConn{c, s, settle}
	s.conns.Store(connKey(c.RemoteAddr(), c.LocalAddr()), shared)
	s.shared.Deliver(shared)
}

// Close implements net.Conn.
func (c *sharedConn) Close() error {
	c.server.conns.CompareAndDelete(connKey(c.RemoteAddr(), c.LocalAddr()), c)
	c.settle()
	return c.Conn.Close()
}

// setConnDeadline sets the deadline of an allocation's connection. It ignores the clients of other listeners.
func (s *Server) setConnDeadline(client, local net.Addr, deadline time.Time) {
	if found, ok := s.conns.Load(connKey(client, local)); ok {
		c := found.(*sharedConn)
		c.settle()
		_ = c.SetDeadline(deadline) // fails only if the connection is closed
	}
}

func connKey(client, local net.Addr) [3]string {
	return [3]string{client.Network(), client.String(), local.String()}
}
