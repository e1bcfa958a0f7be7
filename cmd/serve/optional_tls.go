package serve

import (
	"bufio"
	"crypto/tls"
	"net"
	"sync"
	"sync/atomic"
)

// either is a listener that speaks TLS to those who begin with it, and HTTP to the others:
// programs of this machine that ask a node how it does need no certificate.
type either struct {
	net.Listener
	tls *tls.Config
}

// Accept implements net.Listener.
func (l either) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return &eitherConn{Conn: c, tls: l.tls}, nil
}

// eitherConn finds out with its first byte what it is.
type eitherConn struct {
	net.Conn
	tls *tls.Config

	once   sync.Once
	spoken net.Conn // as the client speaks
	err    error
	secure atomic.Pointer[tls.Conn] // nil: it does not speak TLS, or has said nothing yet
}

// handshake is the first byte of a client that begins TLS (RFC 8446, 5.1).
const handshake = 22

func (c *eitherConn) speak() (net.Conn, error) {
	c.once.Do(func() {
		plain := &peeked{c.Conn, bufio.NewReader(c.Conn)}
		first, err := plain.in.Peek(1)
		c.spoken, c.err = plain, err
		if err == nil && first[0] == handshake {
			secure := tls.Server(plain, c.tls)
			c.spoken = secure
			c.secure.Store(secure)
		}
	})
	return c.spoken, c.err
}

// Read implements net.Conn.
func (c *eitherConn) Read(p []byte) (int, error) {
	spoken, err := c.speak()
	if err != nil {
		return 0, err
	}
	return spoken.Read(p)
}

// Write implements net.Conn.
func (c *eitherConn) Write(p []byte) (int, error) {
	spoken, err := c.speak()
	if err != nil {
		return 0, err
	}
	return spoken.Write(p)
}

// Close implements net.Conn. It does not wait for a first byte.
func (c *eitherConn) Close() error {
	if secure := c.secure.Load(); secure != nil {
		return secure.Close()
	}
	return c.Conn.Close()
}

// peeked is a connection of which something was read.
type peeked struct {
	net.Conn
	in *bufio.Reader
}

// Read implements net.Conn.
func (p *peeked) Read(b []byte) (int, error) { return p.in.Read(b) }
