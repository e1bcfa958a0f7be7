package sip

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"net/netip"
	"sync"
	"time"

	"github.com/emiago/sipgo/sip"

	"dragoman/bridge"
	"dragoman/dialects/sip/locate"
)

// The transports, as in a Via header.
const (
	viaUDP = locate.UDP
	viaTCP = locate.TCP
	viaTLS = locate.TLS
)

const (
	maxMessage   = 16 << 10 // bytes; a transaction retains its request
	writeTimeout = 10 * time.Second
	writeQueue   = 1024             // messages that wait for one connection; it is closed if there are more
	loginTimeout = 30 * time.Second // for a connection from an unlisted address to authenticate a call
	retryDelay   = 100 * time.Millisecond
)

// A flow is a connection, or a pair of UDP addresses (RFC 5626, 3). It implements sip.Connection.
type flow struct {
	transport string
	remote    netip.AddrPort
	local     net.Addr
	send      func([]byte)       // does not block; a failure shows as a timeout or in closed
	keepOpen  func(trunk string) // lifts the limits of a connection that has not authenticated a call
	closed    <-chan struct{}    // nil for UDP
	close     func()
	handshake *handshake // nil unless the TLS listener has accepted the connection
}

func (f *flow) isClosed() bool {
	select {
	case <-f.closed:
		return true
	default:
		return false
	}
}

func (f *flow) write(m sip.Message) { f.send([]byte(m.String())) }

// LocalAddr implements sip.Connection.
func (f *flow) LocalAddr() net.Addr { return f.local }

// WriteMsg implements sip.Connection.
func (f *flow) WriteMsg(m sip.Message) error {
	f.write(m)
	return nil
}

// Ref implements sip.Connection. A flow's reader owns the socket, so references are not counted.
func (*flow) Ref(int) int { return 1 }

// TryClose implements sip.Connection.
func (*flow) TryClose() (int, error) { return 1, nil }

// Close implements sip.Connection.
func (*flow) Close() error { return nil }

func addrPortOf(a net.Addr) netip.AddrPort {
	at, _ := netip.ParseAddrPort(a.String()) // UDP and TCP addresses are valid
	return netip.AddrPortFrom(at.Addr().Unmap(), at.Port())
}

func (s *Server) startReaders(ctx context.Context) {
	if s.cfg.UDP != nil {
		s.spawn(func() { s.readDatagrams(ctx) })
	}
	if s.cfg.TCP != nil {
		s.spawn(func() { s.accept(ctx, s.cfg.TCP, viaTCP) })
	}
	if s.cfg.TLS != nil {
		s.spawn(func() { s.accept(ctx, s.cfg.TLS, viaTLS) })
	}
}

func (s *Server) closeSockets() {
	if s.cfg.UDP != nil {
		_ = s.cfg.UDP.Close() // nothing is buffered
	}
	for _, l := range []net.Listener{s.cfg.TCP, s.cfg.TLS} {
		if l != nil {
			_ = l.Close()
		}
	}
}

// deliver passes a parser's result to the dispatcher. Neither a message nor a parser's error may be logged, because
// they can contain keys of a PIN.
func (s *Server) deliver(ctx context.Context, f *flow, msg sip.Message, parseErr error) {
	m := message{flow: f}
	switch msg := msg.(type) {
	case *sip.Request:
		m.req = msg
	case *sip.Response:
		m.res = msg
	default:
		s.count.junk.Add(1)
		return
	}
	normalizeParams(msg)
	msg.SetTransport(f.transport)
	msg.SetSource(f.remote.String())
	if m.req != nil && m.req.Via() != nil {
		m.flow = s.applyVia(f, m.req.Via())
	}
	if parseErr != nil || !isComplete(msg) {
		if s.count.junk.Add(1); m.req != nil && m.req.Via() != nil {
			m.respond(sip.StatusBadRequest)
		}
		return
	}
	select {
	case s.inbox <- m:
	case <-ctx.Done():
	}
}

// isComplete reports whether a message has the mandatory headers (RFC 3261, 8.1.1).
func isComplete(m sip.Message) bool {
	if m.Via() == nil || m.From() == nil || m.To() == nil || m.CallID() == nil || m.CSeq() == nil {
		return false
	}
	req, ok := m.(*sip.Request)
	return !ok || req.CSeq().MethodName == req.Method
}

func (s *Server) accept(ctx context.Context, l net.Listener, transport string) {
	for {
		conn, err := l.Accept()
		if err != nil {
			if !bridge.Sleep(ctx, retryDelay) {
				return
			}
			continue
		}
		from := addrPortOf(conn.RemoteAddr()).Addr()
		known, listed := s.loadRoutes(ctx).knows(from)
		release, ok := s.admitConnection(from, known, listed)
		if !ok {
			_ = conn.Close() // nothing was written
			continue
		}
		f := &flow{transport: transport}
		if transport == viaTLS {
			conn, f.handshake = acceptTLS(conn, s.cfg.TLSConfig)
		}
		if !listed {
			_ = conn.SetReadDeadline(time.Now().Add(loginTimeout)) // fails only if the connection is closed
		}
		s.serveConnection(conn, f, release)
	}
}

// admitConnection allows two connections per call. Unlisted addresses cannot use up the second half, and one of
// them gets only a tenth of the first until it authenticates. release ends that count; it may be called repeatedly.
func (s *Server) admitConnection(from netip.Addr, known, listed bool) (release func(), ok bool) {
	switch open := int(s.count.connections.Load()); {
	case !known:
		s.count.forbidden.Add(1)
		s.reportRefusal(from, refusedAddress)
		return nil, false
	case listed:
		release, ok = func() {}, open < 2*s.cfg.MaxCalls
	case open < s.cfg.MaxCalls:
		release, ok = s.strangers.add(from, max(2, s.cfg.MaxCalls/10))
	}
	if !ok {
		s.count.limited.Add(1)
		s.reportRefusal(from, refusedConnections)
	}
	return release, ok
}

// strangers counts the connections that have not authenticated a call, by address (for IPv6 the /64).
type strangers struct {
	mu   sync.Mutex
	open map[netip.Prefix]int
}

// add counts a connection until release is called, unless its address has reached the limit.
func (s *strangers) add(from netip.Addr, limit int) (release func(), ok bool) {
	key, _ := from.Prefix(min(from.BitLen(), 64)) // the length is valid
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.open[key] >= limit {
		return nil, false
	}
	if s.open == nil {
		s.open = map[netip.Prefix]int{}
	}
	s.open[key]++
	return sync.OnceFunc(func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		if s.open[key]--; s.open[key] == 0 {
			delete(s.open, key)
		}
	}), true
}

// serveConnection completes the flow of a connection, and starts its reader and writer. It calls release when the
// connection authenticates a call or ends.
func (s *Server) serveConnection(conn net.Conn, f *flow, release func()) {
	ctx, cancel := context.WithCancel(s.sockets)
	queue := make(chan []byte, writeQueue)
	f.remote, f.closed, f.close = addrPortOf(conn.RemoteAddr()), ctx.Done(), cancel
	if f.local == nil {
		f.local = conn.LocalAddr()
	}
	f.keepOpen = func(trunk string) {
		release()
		s.streams.setTrunk(f, trunk)
		_ = conn.SetReadDeadline(time.Time{}) // fails only if the connection is closed
	}
	f.send = func(data []byte) {
		select {
		case queue <- data:
		default:
			cancel()
		}
	}
	s.streams.add(f)
	s.count.connections.Add(1)
	s.spawn(func() {
		defer s.streams.remove(f)
		defer cancel()
		defer release()
		s.readStream(ctx, conn, f)
	})
	s.spawn(func() {
		defer s.count.connections.Add(-1)
		defer conn.Close()
		writeStream(ctx, conn, queue)
	})
}

// writeStream writes the queue until ctx ends, and then the remaining messages, such as the response to a syntax error.
func writeStream(ctx context.Context, conn net.Conn, queue <-chan []byte) {
	defer context.AfterFunc(ctx, func() { _ = conn.SetWriteDeadline(time.Now().Add(retryDelay)) })()
	for ctx.Err() == nil || len(queue) > 0 {
		select {
		case data := <-queue:
			if ctx.Err() == nil {
				_ = conn.SetWriteDeadline(time.Now().Add(writeTimeout)) // Write reports a closed connection
			}
			if _, err := conn.Write(data); err != nil {
				return
			}
		case <-ctx.Done():
		}
	}
}

func (s *Server) readStream(ctx context.Context, conn net.Conn, f *flow) {
	stream, buf := s.parser.NewSIPStream(), make([]byte, 4096)
	defer stream.Close()
	for partial := false; ; {
		n, err := conn.Read(buf)
		if err != nil {
			return
		}
		if !partial && len(bytes.Trim(buf[:n], "\r\n")) == 0 {
			if n >= len("\r\n\r\n") { // RFC 5626, 4.4.1
				f.send([]byte("\r\n"))
			}
			continue
		}
		_, _ = stream.Write(buf[:n]) // a buffer accepts all data
		if partial, err = s.parseStream(ctx, stream, f); err != nil {
			return
		}
	}
}

// parseStream delivers the complete messages of a stream, and reports whether an incomplete one follows.
func (s *Server) parseStream(ctx context.Context, stream *sip.ParserStream, f *flow) (partial bool, err error) {
	for stream.Buffer().Len() > 0 {
		msg, _, err := stream.ParseNext()
		if errors.Is(err, io.ErrUnexpectedEOF) {
			return true, nil
		}
		if s.deliver(ctx, f, msg, err); err != nil {
			return false, err
		}
	}
	return false, nil
}
