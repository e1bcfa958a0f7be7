// Package oidctest runs a real OpenID Connect issuer for tests, built on a provider library. It supports
// discovery, key rotation, the authorization code flow with PKCE and a login page, the password grant, refresh
// tokens, introspection and logout. Tests choose the claims and the lifetimes of its tokens.
//
// Start listens on a loopback port. New does not: the Issuer is both an http.Handler and an http.RoundTripper for
// its clients, so that it works in a testing/synctest bubble.
package oidctest

import (
	"context"
	"crypto/rand"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"sync"
	"time"

	"github.com/zitadel/oidc/v3/pkg/op"
)

// Paths below the URL of an Issuer.
const (
	Discovery     = "/.well-known/openid-configuration"
	Keys          = "/keys"
	Token         = "/oauth/token"
	Introspection = "/oauth/introspect"
	login         = "/login"
	loggedOut     = "/logged-out"
)

// Settings control how an issuer creates tokens. The zero value selects the defaults.
type Settings struct {
	IDTokens     time.Duration // lifetime; default 5 min
	AccessTokens time.Duration // lifetime; default 5 min
	Opaque       bool          // access tokens are opaque instead of JWTs
	Audience     []string      // token audiences in addition to the requesting client
	Ahead        time.Duration // how far the issuer's clock is ahead
}

// Issuer is an OpenID Connect issuer. It is safe for concurrent use, except for Stop and Resume.
type Issuer struct {
	url      string
	provider *op.Provider
	handler  http.Handler
	listens  bool

	mu       sync.Mutex
	settings Settings
	users    map[string]User // by name
	keys     []key           // the last one signs
	logins   map[string]*authRequest
	codes    map[string]string // login ids by authorization code
	tokens   map[string]token  // by id: access tokens
	refresh  map[string]grant  // by the token itself
	asked    map[string]int    // request counts by path
	instead  map[string]http.HandlerFunc
	down     bool

	server *http.Server
	gone   chan struct{} // closed when the server has ended
}

// New creates an issuer for a URL, without serving it. It has the user Ann and one key for alg, which is RS256 or
// ES256. All RS256 issuers start with the same key.
func New(url, alg string) (*Issuer, error) {
	i := &Issuer{
		url: url, users: map[string]User{}, logins: map[string]*authRequest{}, codes: map[string]string{},
		tokens: map[string]token{}, refresh: map[string]grant{}, asked: map[string]int{}, instead: map[string]http.HandlerFunc{},
	}
	i.Add(Ann())
	if err := i.Rotate(alg); err != nil {
		return nil, err
	}
	cfg := &op.Config{
		DefaultLogoutRedirectURI: url + loggedOut,
		CodeMethodS256:           true, AuthMethodPost: true, GrantTypeRefreshToken: true,
	}
	rand.Read(cfg.CryptoKey[:])
	var err error
	i.provider, err = op.NewProvider(cfg, storage{i}, op.StaticIssuer(url),
		op.WithAllowInsecure(), op.WithLogger(slog.New(slog.DiscardHandler)))
	if err != nil {
		return nil, err
	}
	mux := http.NewServeMux()
	mux.Handle("/", i.provider)
	mux.HandleFunc(Token, i.token)
	mux.HandleFunc("GET "+login, i.askPassword)
	mux.HandleFunc("POST "+login, i.checkPassword)
	mux.HandleFunc(loggedOut, func(w http.ResponseWriter, _ *http.Request) { w.Write([]byte("You are logged out.")) })
	i.handler = mux
	return i, nil
}

// Start creates an issuer with an RS256 key that listens on a free port of 127.0.0.1.
func Start() (*Issuer, error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	i, err := Serve(l)
	if err == nil {
		i.listens = true
	}
	return i, err
}

// Serve is Start on an in-memory listener. Resume does not open it again.
func Serve(l net.Listener) (*Issuer, error) {
	i, err := New("http://"+l.Addr().String(), "RS256")
	if err != nil {
		return nil, errors.Join(err, l.Close())
	}
	i.serve(l)
	return i, nil
}

func (i *Issuer) serve(l net.Listener) {
	i.server, i.gone = &http.Server{Addr: l.Addr().String(), Handler: i, ReadHeaderTimeout: time.Minute}, make(chan struct{})
	go func() {
		defer close(i.gone)
		_ = i.server.Serve(l) // returns when the server is closed
	}()
}

// URL returns the issuer identifier, which is also its base URL.
func (i *Issuer) URL() string { return i.url }

// Stop makes the issuer unreachable and closes its connections. It retains its port number, keys, users and tokens
// for Resume.
func (i *Issuer) Stop() error {
	i.with(func() { i.down = true })
	if i.server == nil {
		return nil
	}
	err := i.server.Close()
	<-i.gone
	return err
}

// Resume undoes Stop.
func (i *Issuer) Resume() error {
	if i.listens {
		l, err := net.Listen("tcp", i.server.Addr)
		if err != nil {
			return err
		}
		i.serve(l)
	}
	i.with(func() { i.down = false })
	return nil
}

// Set changes the settings for future tokens.
func (i *Issuer) Set(s Settings) { i.with(func() { i.settings = s }) }

// Instead replaces the handler of a path, to simulate errors. A nil handler restores the original.
func (i *Issuer) Instead(path string, h http.HandlerFunc) { i.with(func() { i.instead[path] = h }) }

// Asked returns the number of requests for a path.
func (i *Issuer) Asked(path string) (n int) {
	i.with(func() { n = i.asked[path] })
	return n
}

func (i *Issuer) with(f func()) {
	i.mu.Lock()
	defer i.mu.Unlock()
	f()
}

// ServeHTTP implements http.Handler.
func (i *Issuer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var instead http.HandlerFunc
	i.with(func() {
		i.asked[r.URL.Path]++
		instead = i.instead[r.URL.Path]
	})
	if instead != nil {
		instead(w, r)
		return
	}
	i.handler.ServeHTTP(w, r)
}

// errDown is the error of RoundTrip between Stop and Resume.
var errDown = errors.New("the issuer is down")

// RoundTrip implements http.RoundTripper without a network.
func (i *Issuer) RoundTrip(r *http.Request) (*http.Response, error) {
	var down bool
	i.with(func() { down = i.down })
	if r.Body != nil {
		defer r.Body.Close()
	}
	if down {
		return nil, errDown
	}
	w := httptest.NewRecorder()
	asked := r.Clone(r.Context())
	if asked.Body == nil {
		asked.Body = http.NoBody // server requests always have a body
	}
	i.ServeHTTP(w, asked)
	if err := context.Cause(r.Context()); err != nil {
		return nil, err
	}
	resp := w.Result()
	resp.Request = r
	return resp, nil
}

// currentSettings returns the settings with defaults applied.
func (i *Issuer) currentSettings() (s Settings) {
	i.with(func() { s = i.settings })
	if s.IDTokens == 0 {
		s.IDTokens = 5 * time.Minute
	}
	if s.AccessTokens == 0 {
		s.AccessTokens = 5 * time.Minute
	}
	return s
}
