package memnet

import (
	"context"
	"net"
	"sync"
)

// Listener is a net.Listener that accepts the connections passed to Offer.
type Listener struct {
	addr   net.Addr
	conns  chan net.Conn
	closed chan struct{}
	once   sync.Once
}

// NewListener returns a listener that queues up to backlog connections.
func NewListener(addr net.Addr, backlog int) *Listener {
	return &Listener{addr: addr, conns: make(chan net.Conn, backlog), closed: make(chan struct{})}
}

// Offer waits until the server's end of a connection is queued or accepted.
func (l *Listener) Offer(ctx context.Context, c net.Conn) error {
	select {
	case l.conns <- c:
		return nil
	case <-l.closed:
		return net.ErrClosed
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Accept implements net.Listener.
func (l *Listener) Accept() (net.Conn, error) {
	select {
	case c := <-l.conns:
		return c, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

// Close implements net.Listener.
func (l *Listener) Close() error {
	l.once.Do(func() { close(l.closed) })
	return nil
}

// Addr implements net.Listener.
func (l *Listener) Addr() net.Addr { return l.addr }
