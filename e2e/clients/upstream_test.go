//go:build clients

package clients

import (
	"context"
	"errors"
	"net"
	"sync"
	"sync/atomic"
	"time"
)

// upstream holds the connections from a page's load balancer to the nodes.
type upstream struct {
	down  atomic.Bool // new connections fail
	conns sync.Map    // the keys are the open *upstreamConn
}

type upstreamConn struct {
	net.Conn
	owner   *upstream
	stalled atomic.Bool
}

// Read discards the data that arrives between a stall's deadline and the moment at which the blocked reader runs.
func (c *upstreamConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if c.stalled.Load() {
		return 0, net.ErrClosed
	}
	return n, err
}

// Close leaves a stalled connection open, so that the node does not notice the loss.
func (c *upstreamConn) Close() error {
	if c.stalled.Load() {
		return nil
	}
	c.owner.conns.Delete(c)
	return c.Conn.Close()
}

func (u *upstream) dial(ctx context.Context, network, addr string) (net.Conn, error) {
	if u.down.Load() {
		return nil, errors.New("the page is offline")
	}
	conn, err := new(net.Dialer).DialContext(ctx, network, addr)
	if err != nil {
		return nil, err
	}
	c := &upstreamConn{Conn: conn, owner: u}
	u.conns.Store(c, nil)
	return c, nil
}

// stall ends the connections only for the page, as a change of network does. The page is offline until restore.
func (u *upstream) stall() {
	u.down.Store(true)
	for key := range u.conns.Range {
		c := key.(*upstreamConn)
		c.stalled.Store(true)
		_ = c.SetDeadline(time.Now()) // the proxy then closes the page's side
	}
}

// reset ends the connections for both sides. The page is offline until restore.
func (u *upstream) reset() {
	u.down.Store(true)
	for key := range u.conns.Range {
		c := key.(*upstreamConn)
		c.stalled.Store(false)
		c.Close()
	}
}

func (u *upstream) restore() { u.down.Store(false) }
