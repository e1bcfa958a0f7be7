package listen

import (
	"bufio"
	"crypto/tls"
	"net"
	"sync"
	"sync/atomic"
)

// tlsSniffListener accepts both TLS and plain HTTP on one port, so that local health checks need not verify a
// certificate.
type tlsSniffListener struct {
	net.Listener
	tls *tls.Config
}

// Accept implements net.Listener.
func (l tlsSniffListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return &tlsSniffConn{Conn: c, tls: l.tls}, nil
}

// tlsSniffConn detects TLS from the first byte that it receives.
type tlsSniffConn struct {
	net.Conn
	tls *tls.Config

	once     sync.Once
	detected net.Conn // the TLS or plain connection, once detected
	err      error
	secure   atomic.Pointer[tls.Conn] // nil if the connection is plain or not yet detected
}

// tlsHandshakeRecord is the first byte that a TLS client sends (RFC 8446, 5.1).
const tlsHandshakeRecord = 22

func (c *tlsSniffConn) detect() (net.Conn, error) {
	c.once.Do(func() {
		plain := newBufferedConn(c.Conn)
		first, err := plain.in.Peek(1)
		c.detected, c.err = plain, err
		if err == nil && first[0] == tlsHandshakeRecord {
			secure := tls.Server(plain, c.tls)
			c.detected = secure
			c.secure.Store(secure)
		}
	})
	return c.detected, c.err
}

// Read implements net.Conn.
func (c *tlsSniffConn) Read(p []byte) (int, error) {
	spoken, err := c.detect()
	if err != nil {
		return 0, err
	}
	return spoken.Read(p)
}

// Write implements net.Conn.
func (c *tlsSniffConn) Write(p []byte) (int, error) {
	spoken, err := c.detect()
	if err != nil {
		return 0, err
	}
	return spoken.Write(p)
}

// Close implements net.Conn. It does not wait for a first byte.
func (c *tlsSniffConn) Close() error {
	if secure := c.secure.Load(); secure != nil {
		return secure.Close()
	}
	return c.Conn.Close()
}

// bufferedConn reads through the buffer that holds the peeked bytes.
type bufferedConn struct {
	net.Conn
	in *bufio.Reader
}

// newBufferedConn buffers a whole short request, because unread data would turn its refusal into a TCP reset.
func newBufferedConn(c net.Conn) *bufferedConn { return &bufferedConn{c, bufio.NewReaderSize(c, 1024)} }

// Read implements net.Conn.
func (p *bufferedConn) Read(b []byte) (int, error) { return p.in.Read(b) }
