package serve

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"sync"
	"syscall"
	"time"

	"dragoman/config"
)

// listener is one TCP listener and the HTTP server on it.
type listener struct {
	net     net.Listener
	server  *http.Server
	pending sync.WaitGroup // running requests, including WebSockets
	served  chan struct{}  // closed when the server's loop has ended
}

// binding holds the parameters of a listener.
type binding struct {
	name       string // "http", "admin", "acme", or a dialect's
	key        string // configuration key
	address    string
	handler    http.Handler
	tls        *tls.Config // nil for plain HTTP
	allowPlain bool        // also accept plain HTTP; see tlsSniffListener
	slots      *connSlots  // nil for no limit

	proxyProtocolPeers []netip.Prefix                  // proxies that may use the PROXY protocol; empty disables it
	filter             func(net.Listener) net.Listener // nil allows all peers
}

// listen opens the listener and starts serving. Request contexts end with base.
func listen(ctx, base context.Context, b binding, c config.HTTP, log *slog.Logger) (*listener, error) {
	l, err := (&net.ListenConfig{}).Listen(ctx, "tcp", b.address)
	if err != nil {
		return nil, fmt.Errorf("cannot open the %s listener: %w", b.name, withPortAdvice(err, b.key))
	}
	out := &listener{net: l, served: make(chan struct{})}
	out.server = &http.Server{
		Handler:           out.trackRequests(withBodyTimeout(c.BodyTimeout, b.handler)),
		ReadHeaderTimeout: c.HeaderTimeout,
		MaxHeaderBytes:    int(c.HeaderSize),
		IdleTimeout:       c.IdleTimeout,
		BaseContext:       func(net.Listener) context.Context { return base },
		ErrorLog:          slog.NewLogLogger(log.Handler(), slog.LevelDebug), // failed handshakes, mostly from port scanners
	}
	if b.filter != nil {
		l = b.filter(l)
	}
	if b.slots != nil {
		l = limitedListener{l, b.slots}
		limitRequests(out.server)
	}
	if len(b.proxyProtocolPeers) > 0 {
		l = withProxyProtocol(l, b.proxyProtocolPeers, c.HeaderTimeout)
	}
	switch {
	case b.tls != nil && b.allowPlain:
		l = tlsSniffListener{l, b.tls}
	case b.tls != nil:
		l = tls.NewListener(l, b.tls)
	}
	go func() {
		defer close(out.served)
		if err := out.server.Serve(l); !errors.Is(err, http.ErrServerClosed) {
			log.Error("listener stopped unexpectedly", "listener", b.name, "err", err)
		}
	}()
	return out, nil
}

// withBodyTimeout closes connections whose request body does not arrive within timeout.
func withBodyTimeout(timeout time.Duration, h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Body != nil && r.Body != http.NoBody {
			conn := http.NewResponseController(w)
			// Setting the deadline fails only without a connection, in tests.
			_ = conn.SetReadDeadline(time.Now().Add(timeout))
			r.Body = &timedBody{r.Body, func() { _ = conn.SetReadDeadline(time.Time{}) }}
		}
		h.ServeHTTP(w, r)
	})
}

// timedBody calls read at EOF to clear the deadline, which must not apply to the rest of the connection.
type timedBody struct {
	io.ReadCloser
	read func()
}

// Read implements io.Reader.
func (b *timedBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	if errors.Is(err, io.EOF) {
		b.read()
	}
	return n, err
}

// withPortAdvice adds advice on choosing another port to an "address in use" error.
func withPortAdvice(err error, key string) error {
	if !errors.Is(err, syscall.EADDRINUSE) {
		return err
	}
	return fmt.Errorf("%w: is a node already running? Choose another port with --%s or %s; 0 picks a free port", err, config.FlagName(key), config.EnvName(key))
}

// trackRequests makes close wait for WebSocket handlers, which http.Server stops tracking after the hijack.
func (l *listener) trackRequests(h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		l.pending.Add(1)
		defer l.pending.Done()
		h.ServeHTTP(w, r)
	})
}

// close stops the listener and waits for all requests. Their context must already be cancelled.
func (l *listener) close(ctx context.Context) {
	if err := l.server.Shutdown(ctx); err != nil {
		_ = l.server.Close() // close the connections that did not finish in time
	}
	l.pending.Wait()
	<-l.served
}
