package transcript

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
)

// World is the environment in which a script is played. It may also implement io.Closer, Stage, Coder and Cluster.
type World interface {
	// Dial connects to the server and completes the TLS handshake, if any.
	Dial(ctx context.Context) (net.Conn, error)
	// Base returns the host that requests name and the prefix of their paths.
	Base() *url.URL
}

// Stage is a World with a real media client for each client of a script. Scripts that need "media" require one.
type Stage interface {
	World
	// Describe creates real SDP for a {"$sdp":…} value that the client who sends. For an answer, offer is the SDP
	// to respond to.
	Describe(ctx context.Context, who string, w Wish, offer string) (string, error)
	// Answered applies an SDP answer that the client who has received.
	Answered(ctx context.Context, who, answer string) error
	// Media plays a media step. It returns when the step's condition holds.
	Media(ctx context.Context, s Step) error
}

// Settler is a Stage that can wait for its media to flow.
type Settler interface {
	Stage
	// Settle waits until all negotiated peer connections are connected and the server receives their media.
	Settle(ctx context.Context) error
}

// Coder is a World whose clients do not use JSON: every "msg" of a script is sent as a binary frame through
// Encode, and binary frames are read through Decode. One script can thus test both encodings of a dialect.
type Coder interface {
	World
	Encode(who string, msg any) ([]byte, error)
	Decode(who string, data []byte) (msg any, err error)
}

// Cluster is a World of several nodes. Scripts that need "nodes" require one.
type Cluster interface {
	World
	// Node plays a node step.
	Node(ctx context.Context, s Step) error
}

// Local is an in-memory World.
type Local struct {
	listener *listener
	server   *http.Server
	served   chan error
}

// Handler returns an in-memory world: the script's clients reach the handler over connections that never leave the
// process. In a synctest bubble it runs on virtual time. The caller must close it.
func Handler(h http.Handler) *Local {
	w := &Local{listener: newListener(), server: &http.Server{Handler: h}, served: make(chan error, 1)}
	go func() { w.served <- w.server.Serve(w.listener) }()
	return w
}

// Dial implements World.
func (w *Local) Dial(ctx context.Context) (net.Conn, error) { return w.listener.dial(ctx) }

// Base implements World.
func (w *Local) Base() *url.URL { return &url.URL{Scheme: "http", Host: "dragoman.test"} }

// Close stops the server. Hijacked connections (WebSockets) end when the player closes its side.
func (w *Local) Close() error {
	err := w.server.Close()
	if served := <-w.served; !errors.Is(served, http.ErrServerClosed) {
		err = errors.Join(err, served)
	}
	return err
}

// remote is a server that is reached over the network.
type remote struct {
	base    url.URL
	address string // with the port
	tls     *tls.Config
}

// Remote returns the world of a server at an address like
// "ws://127.0.0.1:8082" or "https://meet.example.org/prefix". A path is put
// before the paths of scripts. "tcp://host:port" and "tls://host:port" are ports for plain TCP.
func Remote(address string) (World, error) {
	return RemoteTLS(address, &tls.Config{MinVersion: tls.VersionTLS12})
}

// RemoteTLS is Remote with a custom TLS configuration, for a private CA, a client certificate or an old TLS
// version.
func RemoteTLS(address string, config *tls.Config) (World, error) {
	u, err := url.Parse(address)
	if err != nil {
		return nil, err
	}
	ports := map[string]string{"http": "80", "ws": "80", "https": "443", "wss": "443", "tcp": u.Port(), "tls": u.Port()}
	port := ports[u.Scheme]
	if port == "" || u.Hostname() == "" {
		return nil, fmt.Errorf("invalid server address %q: want an http, https, ws or wss URL with a host, or a tcp or tls URL with a host and port", address)
	}
	if u.Port() != "" {
		port = u.Port()
	}
	config = config.Clone()
	if config.ServerName == "" {
		config.ServerName = u.Hostname()
	}
	return &remote{base: *u, address: net.JoinHostPort(u.Hostname(), port), tls: config}, nil
}

// Base implements World.
func (r *remote) Base() *url.URL { return &r.base }

// Dial implements World.
func (r *remote) Dial(ctx context.Context) (net.Conn, error) {
	if r.base.Scheme == "https" || r.base.Scheme == "wss" || r.base.Scheme == "tls" {
		d := tls.Dialer{Config: r.tls}
		return d.DialContext(ctx, "tcp", r.address)
	}
	var d net.Dialer
	return d.DialContext(ctx, "tcp", r.address)
}
