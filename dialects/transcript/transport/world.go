// Package transport connects to a server over a WebSocket, plain TCP or HTTP. The recording proxy and the replay
// share it.
package transport

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"net/url"
)

// World is the server that a script is played against or recorded from.
type World interface {
	// Dial connects to the server and completes the TLS handshake, if any.
	Dial(ctx context.Context) (net.Conn, error)
	// Base returns the host that requests name and the prefix of their paths.
	Base() *url.URL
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

// RoundTripper returns an HTTP transport that opens one connection to the world for each request.
func RoundTripper(w World) *http.Transport {
	return &http.Transport{
		DisableKeepAlives: true,
		DialContext:       func(ctx context.Context, _, _ string) (net.Conn, error) { return w.Dial(ctx) },
	}
}
