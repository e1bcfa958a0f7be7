//go:build long

package e2e

import (
	"context"
	"net"
	"sync"
)

// faultyProxy is a TCP proxy that can silently drop all traffic.
type faultyProxy struct {
	listener net.Listener
	server   string
	broken   chan struct{} // once closed, nothing is forwarded and no connection is closed
	end      context.CancelFunc
	ctx      context.Context
	wg       sync.WaitGroup
}

// newFaultyProxy listens on a free port and forwards to a server.
func newFaultyProxy(server string) (*faultyProxy, error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	w := &faultyProxy{listener: l, server: server, broken: make(chan struct{})}
	w.ctx, w.end = context.WithCancel(context.Background())
	w.wg.Go(func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			w.wg.Go(func() { w.forward(c) })
		}
	})
	return w, nil
}

// addr returns the address that clients connect to.
func (w *faultyProxy) addr() string { return w.listener.Addr().String() }

// blackhole makes all connections half-open: neither end receives data or a close.
func (w *faultyProxy) blackhole() { close(w.broken) }

// close closes the listener and all connections.
func (w *faultyProxy) close() {
	w.end()
	w.listener.Close()
	w.wg.Wait()
}

func (w *faultyProxy) forward(client net.Conn) {
	defer client.Close()
	server, err := net.Dial("tcp", w.server)
	if err != nil {
		return
	}
	defer server.Close()
	var both sync.WaitGroup
	both.Go(func() { w.copy(server, client) })
	both.Go(func() { w.copy(client, server) })
	stop := context.AfterFunc(w.ctx, func() {
		client.Close()
		server.Close()
	})
	defer stop()
	both.Wait()
}

// copy forwards one direction until it closes or blackhole is called.
func (w *faultyProxy) copy(to, from net.Conn) {
	buf := make([]byte, 32<<10)
	for {
		n, err := from.Read(buf)
		select {
		case <-w.broken:
			<-w.ctx.Done()
			return
		default:
		}
		if n > 0 {
			if _, err := to.Write(buf[:n]); err != nil {
				from.Close()
				return
			}
		}
		if err != nil {
			to.Close()
			return
		}
	}
}

// stallingConn is a connection with a small receive window that can stop reading.
type stallingConn struct {
	net.Conn
	stuck, closed chan struct{}
	once          sync.Once
}

// dialStalling connects with a minimal receive window.
func dialStalling(ctx context.Context, network, addr string, stuck chan struct{}) (net.Conn, error) {
	var d net.Dialer
	c, err := d.DialContext(ctx, network, addr)
	if err != nil {
		return nil, err
	}
	if err := c.(*net.TCPConn).SetReadBuffer(4 << 10); err != nil {
		return nil, err
	}
	return &stallingConn{Conn: c, stuck: stuck, closed: make(chan struct{})}, nil
}

// Read implements net.Conn.
func (d *stallingConn) Read(b []byte) (int, error) {
	select {
	case <-d.stuck:
		<-d.closed
		return 0, net.ErrClosed
	default:
	}
	n, err := d.Conn.Read(b)
	select {
	case <-d.stuck:
		<-d.closed
		return 0, net.ErrClosed
	default:
		return n, err
	}
}

// Close implements net.Conn.
func (d *stallingConn) Close() error {
	d.once.Do(func() { close(d.closed) })
	return d.Conn.Close()
}
