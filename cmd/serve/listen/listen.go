// Package listen opens a node's TCP listeners. It applies allowed networks, the connection limit, proxy headers and TLS,
// and separates media from HTTP on a shared port.
package listen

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
	"strconv"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/time/rate"

	"dragoman/config"
)

// Group owns listeners and their connections. Only Disallowed and Unidentified may be called concurrently with other methods.
type Group struct {
	base       context.Context
	cfg        config.HTTP
	listen     Func
	log        *slog.Logger
	closers    []func(context.Context)
	tasks      sync.WaitGroup // accept loops, plain TCP connections, and requests including WebSockets
	disallowed atomic.Uint64

	unidentified  unidentified
	returnWarning rate.Sometimes
}

// Func opens a TCP listener.
type Func func(ctx context.Context, address string) (net.Listener, error)

// NewGroup returns an empty group. The contexts of its connections and requests end with base.
func NewGroup(base context.Context, c config.HTTP, listen Func, log *slog.Logger) *Group {
	return &Group{
		base: base, cfg: c, listen: listen, log: log, returnWarning: rate.Sometimes{Interval: time.Minute},
		unidentified: unidentified{limit: c.MaxUnidentified, timeout: c.HeaderTimeout, log: log, warning: rate.Sometimes{Interval: time.Minute}},
	}
}

// Binding holds the parameters of a listener.
type Binding struct {
	Name       string // "http", "admin", "acme", "agent", or a dialect's
	Key        string // configuration key of Address
	Address    string
	AllowFrom  []string    // networks of the key Name.allow_from; empty allows all peers
	Slots      *Slots      // nil for no limit
	Proxied    bool        // trusted proxies may report the client's address
	TLS        *tls.Config // nil for none
	AllowPlain bool        // also accept connections without TLS
	HTTP2      bool        // offer HTTP/2 with TLS
	Media      *Media      // shares the port, and requires Slots; nil for none
}

// open returns the listener, and the trusted proxies.
func (g *Group) open(ctx context.Context, b Binding) (net.Listener, []netip.Prefix, error) {
	trusted, err := g.cfg.Proxies()
	if err != nil {
		return nil, nil, err
	}
	allowed, err := config.ParseNetworks(b.AllowFrom)
	if err != nil {
		return nil, nil, err
	}
	l, err := g.listen(ctx, b.Address)
	if err != nil {
		return nil, nil, fmt.Errorf("cannot open the %s listener: %w", b.Name, WithPortAdvice(err, b.Key))
	}
	if len(allowed) > 0 {
		l = &filteredListener{Listener: l, key: b.Name + ".allow_from", allowed: allowed, refused: &g.disallowed, log: g.log}
	}
	if b.Media != nil {
		return g.share(l, b, trusted), trusted, nil
	}
	if b.Slots != nil {
		l = b.Slots.Limit(l)
	}
	if b.Proxied && g.cfg.ProxyProtocol {
		l = withProxyProtocol(l, trusted, g.cfg.HeaderTimeout)
	}
	switch {
	case b.TLS != nil && b.AllowPlain:
		l = tlsSniffListener{l, b.TLS}
	case b.TLS != nil:
		l = tls.NewListener(l, b.TLS)
	}
	return l, trusted, nil
}

// OpenHTTP starts serving HTTP, and returns the bound address.
func (g *Group) OpenHTTP(ctx context.Context, b Binding, h http.Handler) (string, error) {
	if b.HTTP2 && b.TLS != nil {
		b.TLS = offerHTTP2(b.TLS)
	}
	l, trusted, err := g.open(ctx, b)
	if err != nil {
		return "", err
	}
	if b.Proxied {
		h = withProxyHeaders(trusted, g.cfg.ProxyHeader, h)
	}
	server := &http.Server{
		Handler:           g.trackRequests(withBodyTimeout(g.cfg.BodyTimeout, h)),
		ReadHeaderTimeout: g.cfg.HeaderTimeout,
		MaxHeaderBytes:    int(g.cfg.HeaderSize),
		IdleTimeout:       g.cfg.IdleTimeout,
		BaseContext:       func(net.Listener) context.Context { return g.base },
		ErrorLog:          slog.NewLogLogger(g.log.Handler(), slog.LevelDebug), // failed handshakes, mostly from port scanners
	}
	configureHTTP2(server)
	if b.Slots != nil {
		limitRequests(server)
	}
	g.closers = append(g.closers, func(ctx context.Context) {
		if err := server.Shutdown(ctx); err != nil {
			_ = server.Close() // close the connections that did not finish in time
		}
	})
	g.tasks.Go(func() {
		if err := server.Serve(l); !errors.Is(err, http.ErrServerClosed) {
			g.log.Error("listener stopped unexpectedly", "listener", b.Name, "err", err)
		}
	})
	return l.Addr().String(), nil
}

// acceptRetryDelay is the pause after a failed Accept.
const acceptRetryDelay = 100 * time.Millisecond

// OpenRaw starts calling serve for each TCP connection, and returns the bound address.
func (g *Group) OpenRaw(ctx context.Context, b Binding, serve func(context.Context, net.Conn)) (string, error) {
	l, _, err := g.open(ctx, b)
	if err != nil {
		return "", err
	}
	g.acceptAll(l, b.Name, func(c net.Conn) {
		defer c.Close()
		if waitForSlot(g.base, c) {
			serve(g.base, c)
		}
	})
	return l.Addr().String(), nil
}

// acceptAll starts calling serve in a goroutine for each connection, until the group closes.
func (g *Group) acceptAll(l net.Listener, name string, serve func(net.Conn)) {
	g.closers = append(g.closers, func(context.Context) { l.Close() })
	g.tasks.Go(func() {
		for c, err := l.Accept(); !errors.Is(err, net.ErrClosed); c, err = l.Accept() {
			if err != nil { // affects one client, or file descriptors ran out; existing connections continue
				g.log.Warn("could not accept a TCP connection", "listener", name, "err", err)
				select {
				case <-time.After(acceptRetryDelay):
					continue
				case <-g.base.Done():
					return
				}
			}
			g.tasks.Go(func() { serve(c) })
		}
	})
}

// withBodyTimeout closes connections whose request body does not arrive within timeout.
func withBodyTimeout(timeout time.Duration, h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.ContentLength != 0 { // -1 if the length is unknown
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

// WithPortAdvice adds advice on choosing another port to an "address in use" error.
func WithPortAdvice(err error, key string) error {
	if !errors.Is(err, syscall.EADDRINUSE) {
		return err
	}
	return fmt.Errorf("%w: is a node already running, or does another program use the port? Choose another port with --%s or %s; 0 picks a free port", err, config.FlagName(key), config.EnvName(key))
}

// trackRequests makes Close wait for WebSocket handlers, which http.Server stops tracking after the hijack.
func (g *Group) trackRequests(h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		g.tasks.Add(1)
		defer g.tasks.Done()
		h.ServeHTTP(w, r)
	})
}

// Close closes all listeners concurrently, and waits for their connections. The base context must have ended.
func (g *Group) Close(ctx context.Context) {
	var wg sync.WaitGroup
	for _, closeListener := range g.closers {
		wg.Go(func() { closeListener(ctx) })
	}
	wg.Wait()
	g.tasks.Wait()
}

// HostOf returns the IP address of a listen address, or the unspecified address if it has none.
func HostOf(address string) netip.Addr {
	host, _, _ := net.SplitHostPort(address)
	if at, err := netip.ParseAddr(host); err == nil {
		return at
	}
	return netip.IPv6Unspecified()
}

// PortOf returns the port of an address, or 0.
func PortOf(address string) uint16 {
	_, port, _ := net.SplitHostPort(address)
	n, _ := strconv.ParseUint(port, 10, 16)
	return uint16(n)
}
