package listen

import (
	"container/list"
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/pires/go-proxyproto"
)

const (
	// slotWait is how long a connection above the limit waits for a slot. A client that reconnects may be faster
	// than the end of its previous connection.
	slotWait = 500 * time.Millisecond
	// MaxExcess is the number of connections above the limit that may be open to receive a refusal. Further
	// connections are closed without a response.
	MaxExcess = 128
	// sharesPerSlot is the number of HTTP/2 requests without a body that use one slot. A page that requests all its
	// modules thus needs fewer slots than a browser's six HTTP/1.1 connections. A request with a body needs a whole slot.
	sharesPerSlot = 32
)

// Slots limits the concurrent connections of several listeners together.
type Slots struct {
	refused atomic.Uint64

	mu                 sync.Mutex
	most, used, excess int
	idle               list.List // of *slotConn: keep-alive connections between requests, oldest first
}

// Set changes the limit; 0 means no limit. It closes no connection.
func (s *Slots) Set(most int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.most = most
}

// Count returns the number of connections that have a slot and are not idle.
func (s *Slots) Count() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.used - s.idle.Len()
}

// Refused returns the number of connections that got no slot.
func (s *Slots) Refused() uint64 { return s.refused.Load() }

// Limit returns a listener whose connections occupy slots until they are closed.
func (s *Slots) Limit(l net.Listener) net.Listener { return limitedListener{l, s} }

// add counts a new connection. It returns nil if there is no room for it even above the limit.
func (s *Slots) add(c net.Conn) *slotConn {
	if counted := (&slotConn{Conn: c, slots: s}); counted.occupy() {
		return counted
	}
	return nil
}

// occupy is add for a connection that is already wrapped.
func (c *slotConn) occupy() bool {
	s := c.slots
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.hasRoom():
		c.counter = &s.used
	case s.excess < MaxExcess:
		c.counter = &s.excess
	default:
		s.refused.Add(1)
		return false
	}
	*c.counter++
	return true
}

// hasRoom reports whether a slot is free. The lock is held.
func (s *Slots) hasRoom() bool { return s.most == 0 || s.used < s.most }

// evictIdle closes the oldest idle connection if no slot is free.
func (s *Slots) evictIdle() {
	var oldest *slotConn
	s.mu.Lock()
	if !s.hasRoom() && s.idle.Len() > 0 {
		oldest, _ = s.idle.Front().Value.(*slotConn)
	}
	s.mu.Unlock()
	if oldest != nil {
		_ = oldest.Close()
	}
}

// limitedListener counts its connections. Their handlers must call waitForSlot.
type limitedListener struct {
	net.Listener
	slots *Slots
}

// Accept implements net.Listener.
func (l limitedListener) Accept() (net.Conn, error) {
	for {
		c, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		l.slots.evictIdle()
		if counted := l.slots.add(c); counted != nil {
			return counted, nil
		}
		_ = c.Close()
	}
}

// slotConn is a connection of a limitedListener.
type slotConn struct {
	net.Conn
	slots   *Slots
	counter *int          // &slots.used or &slots.excess; nil before occupy and after Close. slots.mu guards it.
	idle    *list.Element // in slots.idle, or nil; likewise
	shares  int           // of the running HTTP/2 requests; likewise
}

// takeSlot reports whether the connection has a slot, or can take one now.
func (c *slotConn) takeSlot() bool {
	s := c.slots
	s.mu.Lock()
	defer s.mu.Unlock()
	c.setIdle(false) // net/http reports no state change for a pipelined request
	return c.promote()
}

// promote is takeSlot for a caller that holds slots.mu.
func (c *slotConn) promote() bool {
	s := c.slots
	if c.counter == &s.excess && s.hasRoom() {
		s.excess--
		s.used++
		c.counter = &s.used
	}
	return c.counter == &s.used
}

// takeStreamSlot admits an HTTP/2 request that needs a number of shares. The connection takes a further slot if its
// slots are full, so that the limit also bounds concurrent requests. It returns nil if there is no slot.
func (c *slotConn) takeStreamSlot(shares int) (release func()) {
	s := c.slots
	s.mu.Lock()
	defer s.mu.Unlock()
	if !c.promote() || furtherSlots(c.shares+shares) > furtherSlots(c.shares) && !s.hasRoom() {
		return nil
	}
	c.addShares(shares)
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		c.addShares(-shares)
	}
}

// addShares changes the shares in use, and takes or frees slots for them. The caller holds slots.mu.
func (c *slotConn) addShares(n int) {
	c.slots.used += furtherSlots(c.shares+n) - furtherSlots(c.shares)
	c.shares += n
}

// furtherSlots returns the slots that a number of shares needs beside the connection's own.
func furtherSlots(shares int) int { return max(shares-1, 0) / sharesPerSlot }

// setIdle records whether the connection waits for its next request. The caller holds slots.mu.
func (c *slotConn) setIdle(idle bool) {
	if c.idle != nil {
		c.slots.idle.Remove(c.idle)
		c.idle = nil
	}
	if idle && c.counter == &c.slots.used {
		c.idle = c.slots.idle.PushBack(c)
	}
}

// Close implements net.Conn.
func (c *slotConn) Close() error {
	c.slots.mu.Lock()
	c.setIdle(false)
	if c.counter != nil {
		*c.counter--
		c.counter = nil
	}
	c.slots.mu.Unlock()
	return c.Conn.Close()
}

// slotConnOf unwraps a connection. It returns nil if the listener has no limit.
func slotConnOf(conn net.Conn) *slotConn {
	switch c := conn.(type) {
	case *tls.Conn:
		return slotConnOf(c.NetConn())
	case *proxyproto.Conn:
		return slotConnOf(c.Raw())
	case decryptedConn:
		return slotConnOf(c.secure)
	case *bufferedConn:
		return slotConnOf(c.Conn)
	case *slotConn:
		return c
	}
	return nil
}

// waitForSlot reports whether a connection may be served, and counts it if not.
func waitForSlot(ctx context.Context, conn net.Conn) bool {
	c := slotConnOf(conn)
	return c == nil || c.slots.retry(ctx, c.takeSlot)
}

// retry calls take until it succeeds. After slotWait it counts a refusal, and reports false.
func (s *Slots) retry(ctx context.Context, take func() bool) bool {
	for end := time.Now().Add(slotWait); !take(); <-time.After(slotWait / 20) {
		if ctx.Err() != nil || time.Now().After(end) {
			s.refused.Add(1)
			return false
		}
		s.evictIdle()
	}
	return true
}

// admitRequest is waitForSlot for a request. The caller calls release after serving an admitted request.
func admitRequest(r *http.Request) (release func(), ok bool) {
	conn, _ := r.Context().Value(connKey{}).(net.Conn)
	c := slotConnOf(conn)
	if c == nil || r.ProtoMajor != 2 {
		return func() {}, waitForSlot(r.Context(), conn)
	}
	shares := 1
	if r.ContentLength != 0 {
		shares = sharesPerSlot
	}
	ok = c.slots.retry(r.Context(), func() bool {
		release = c.takeStreamSlot(shares)
		return release != nil
	})
	return release, ok
}

type connKey struct{}

// limitRequests makes a server refuse the requests of connections above the limit.
func limitRequests(s *http.Server) {
	next := s.Handler
	s.ConnContext = func(ctx context.Context, c net.Conn) context.Context { return context.WithValue(ctx, connKey{}, c) }
	s.ConnState = func(conn net.Conn, state http.ConnState) {
		if c := slotConnOf(conn); c != nil {
			c.slots.mu.Lock()
			defer c.slots.mu.Unlock()
			c.setIdle(state == http.StateIdle)
		}
	}
	s.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		release, ok := admitRequest(r)
		if ok {
			defer release()
			next.ServeHTTP(w, r)
			return
		}
		_ = http.NewResponseController(w).SetReadDeadline(time.Now().Add(time.Second)) // net/http reads an unread body
		w.Header().Set("Connection", "close")
		w.Header().Set("Retry-After", "5")
		w.Header().Set("Access-Control-Allow-Origin", "*") // lets a client's page show the reason
		http.Error(w, "the server is full (limits.connections): try again later", http.StatusServiceUnavailable)
	})
}
