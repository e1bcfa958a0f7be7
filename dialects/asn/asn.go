// Package asn speaks the conference interface of the UCServer family, version 6.4: ROSE over
// WebSocket, HTTP and plain TCP, in JSON and in BER (package rose). Comments cite the wire
// reference, PROTOCOL.md. "Party" is the protocol's word for a participant.
//
// Each connection runs in one goroutine, without locks.
//
//	server    settings and routes
//	caller    one call: who makes it (identity.go), and its operation (operations.go)
//	speaker   one connection: its encoding and its parties
//	seat      one party: its view of the room (members.go) and its events (render.go)
//	bus       how a party is reached from another connection or over HTTP
//	uplink    the peer connection on which a party publishes
//	downlink  the peer connection of one subscription
//	draft     a scheduled meeting on its way to the store (meetings.go, invite.go)
package asn

import (
	"context"
	"errors"
	"net"
	"net/http"
	"net/url"
	"slices"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/gate"
	"dragoman/dialects"
)

// Name is the name of the dialect.
const Name = "asn"

// Config is the dialect's own section.
type Config struct {
	// File of those who may log in with a password: lines of name:hash, with argon2id or bcrypt hashes, and behind a blank perhaps who that is: Jane Doe <jane@example.org>. Without it and callback nobody can, but in development mode everybody.
	UserFile string
	// Where a program is asked by HTTP who may log in with a password: http:// or https://. It may answer {"user": "…", "name": "…", "mail": "…"}.
	Callback string
	// What that program is shown as a bearer token.
	CallbackSecret bridge.Secret
	// How long that program may take.
	CallbackTimeout time.Duration
	// Conferences that nobody has scheduled come into being when somebody with a token joins. Otherwise such a join is refused.
	Adhoc bool
	// How long a party stays without a sign of life.
	KeepAlive time.Duration
	// How long a token is good that a client has asked for.
	TokenLife time.Duration
	// How long after a login its tokens can be renewed; at least token_life applies. Users of user_file have no such limit, because the file is checked each time.
	LoginLife time.Duration
	// The WebSocket that clients are sent to with a token. Empty: the one by which they reach this dialect, http.public_url included.
	TargetURL string
	// What the link to a meeting begins with; its id follows. Empty: the lobby, below http.public_url if that is set.
	JoinURL string
	// What stands behind the @ in the ids of calendar entries. It must not change, or updates find no entry.
	Domain string
	// The ids under which clients look for their server, besides "local".
	ServerIDs []string `yaml:"server_ids"`
	// What clients are told that asks for a password.
	Realm string
	// Pages of other hosts that may log in and call by HTTP: their origins, like https://intranet.example.org. "*": all.
	Origins []string
	// Address and port for clients that come by plain TCP. Empty: none; port 0: any.
	RawListen string
	// What conferences are like that are made here.
	Room Room
	// How much one client may send and store.
	Limits Limits
}

// Room is the settings of conferences that this dialect creates.
type Room struct {
	// Parties at the same time. 0: no limit.
	MaxMember int
	// Limit of each party's video, in kbit/s. 0: no limit of its own.
	MaxVideoBitrate int
	// How long a room outlives its last party.
	EmptyTimeout time.Duration
}

// DefaultConfig returns the defaults.
func DefaultConfig() Config {
	return Config{
		CallbackTimeout: 5 * time.Second, Adhoc: true, KeepAlive: 30 * time.Second, TokenLife: time.Hour, LoginLife: 24 * time.Hour,
		Domain: noDomain, Realm: "Dragoman", Room: Room{EmptyTimeout: time.Second},
		Limits: Limits{Elements: 50_000, Meetings: 10_000, ListSize: 32 << 20},
	}
}

// noDomain is the default domain, reserved never to exist (RFC 2606).
const noDomain = "dragoman.invalid"

// Validate says which setting is wrong.
func (c Config) Validate() error {
	switch {
	case c.KeepAlive < time.Second:
		return errors.New("keep_alive: at least a second")
	case c.TokenLife <= 0:
		return errors.New("token_life: must be positive")
	case c.LoginLife <= 0:
		return errors.New("login_life: must be positive")
	case c.Domain == "":
		return errors.New("domain: must not be empty")
	case c.Room.MaxMember < 0 || c.Room.MaxVideoBitrate < 0 || c.Room.EmptyTimeout <= 0:
		return errors.New("room: nothing here may be negative, and empty_timeout not zero")
	}
	if err := c.validateLogin(); err != nil {
		return err
	}
	if !isURL(c.TargetURL, "ws", "wss") {
		return errors.New("target_url: not a URL with ws or wss and a host")
	}
	if !isURL(c.JoinURL, "http", "https") {
		return errors.New("join_url: not a URL with http or https and a host")
	}
	if _, _, err := net.SplitHostPort(c.RawListen); c.RawListen != "" && err != nil {
		return errors.New("raw_listen: not host:port")
	}
	return c.Limits.validate()
}

func (c Config) validateLogin() error {
	switch {
	case c.UserFile != "" && c.Callback != "":
		return errors.New("user_file: give it or callback, not both")
	case c.Callback != "" && c.CallbackTimeout <= 0:
		return errors.New("callback_timeout: must be positive")
	case !isURL(c.Callback, "http", "https"):
		return errors.New("callback: not a URL with http or https and a host")
	}
	return nil
}

// Advice returns warnings about settings that are only fit for a trial, by configuration key.
// issuer says that an identity provider is configured. frame is the operator's frame limit in
// bytes, or 0.
func (c Config) Advice(issuer bool, frame int64) map[string]string {
	all := map[string]string{}
	if c.UserFile == "" && c.Callback == "" && !issuer {
		all["user_file"] = "nobody can log in, so nobody schedules meetings or makes conferences: set user_file or callback there, or oidc.issuer"
	}
	if c.Domain == noDomain {
		all["domain"] = "the ids of calendar entries say " + noDomain + ": set domain to a name of your own, and never change it"
	}
	if frame > 0 && frame < maxMessage {
		all["limits.frame"] = "pictures of 1 MiB do not fit: set it to 2MiB or more, or leave it out"
	}
	return all
}

// isURL reports whether a text is empty, or a URL of one of the schemes.
func isURL(s string, schemes ...string) bool {
	u, err := url.Parse(s)
	return s == "" || err == nil && slices.Contains(schemes, u.Scheme) && u.Host != ""
}

// Dialect is the asn dialect.
type Dialect struct{ server *server }

var _ dialects.RawDialect = (*Dialect)(nil)

// New returns the dialect.
func New() *Dialect { return &Dialect{} }

// Name implements dialects.Dialect.
func (*Dialect) Name() string { return Name }

// Subprotocols implements dialects.Dialect: there are none.
func (*Dialect) Subprotocols() []string { return nil }

// Mount implements dialects.Dialect.
func (d *Dialect) Mount(mux *http.ServeMux, env dialects.Env) error {
	cfg := DefaultConfig()
	if err := env.Config(&cfg); err != nil {
		return err
	}
	if err := cfg.Validate(); err != nil {
		return err
	}
	if env.Store == nil {
		return errors.New("it needs a store for its meetings")
	}
	passwords, err := passwords(cfg, env)
	if err != nil {
		return err
	}
	d.server = &server{cfg: cfg, env: env, bus: newBus(env), passwords: passwords}
	if !env.Dev {
		issuer := false
		if env.Login != nil {
			_, url := env.Login.Issuer()
			issuer = url != ""
		}
		for key, text := range cfg.Advice(issuer, env.Limits.Read) {
			env.Log.Warn(text, "key", key) // the dialect is in every line of the log
		}
	}
	d.server.mount(mux)
	return nil
}

// passwords returns the gate for password logins, or nil to accept whomever the server's gate
// accepts. Without a setting it refuses everybody, or anybody could claim to be a meeting's
// organizer.
func passwords(cfg Config, env dialects.Env) (bridge.Gate, error) {
	switch {
	case cfg.UserFile != "":
		return gate.NewUsers(cfg.UserFile, env.Log)
	case cfg.Callback != "":
		return gate.NewCallback(gate.CallbackConfig{
			URL: cfg.Callback, Secret: cfg.CallbackSecret, Timeout: cfg.CallbackTimeout,
		})
	case env.Dev:
		return nil, nil
	}
	return gate.DenyAll{}, nil
}

// Raw implements dialects.RawDialect (PROTOCOL.md 4.4).
func (d *Dialect) Raw() (address string, serve func(ctx context.Context, c net.Conn)) {
	return d.server.cfg.RawListen, d.server.raw
}

// server is the state that all connections and requests share. Only its cache changes.
type server struct {
	cfg   Config
	env   dialects.Env
	bus   bus
	cache partyCache

	passwords bridge.Gate // who logs in, of those whom env.Gate lets in; nil: all of them
}

// mount adds the routes (PROTOCOL.md 4).
func (d *server) mount(mux dialects.Mux) {
	for pattern, h := range map[string]http.HandlerFunc{
		"/ws":                        d.instance,
		"/ws/{$}":                    d.instance,
		"/ws/client/websocket":       d.proxied,
		"/ws/client/websocket/{$}":   d.proxied,
		"/ws/client/createsession":   d.createSession,
		"/ws/client/{operation}":     d.clientCall,
		"/ws/direct/{operation}":     d.directCall,
		"/ws/client/ucserverversion": d.version,
		"/controller/client/ucws":    d.locate,
		"/rest/{operation}":          d.rest,
	} {
		mux.HandleFunc(pattern, d.withCORS(h))
	}
}

// withCORS adds CORS headers for the origins in Config.Origins, and answers preflight requests.
func (d *server) withCORS(h http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		w.Header().Add("Vary", "Origin")
		if origin := r.Header.Get("Origin"); origin != "" && (slices.Contains(d.cfg.Origins, origin) || slices.Contains(d.cfg.Origins, "*")) {
			w.Header().Set("Access-Control-Allow-Origin", origin)
			w.Header().Set("Access-Control-Allow-Headers", "Authorization, Content-Type, X-ucsid, X-ucsessionid, X-uctoken, X-EPID, X-no401, X-simple")
			w.Header().Set("Access-Control-Allow-Methods", "GET, POST, OPTIONS")
		}
		if r.Method == http.MethodOptions {
			w.WriteHeader(http.StatusNoContent)
			return
		}
		h(w, r)
	}
}

// maxMessage is the largest message that clients may send, in bytes: an image of
// 1 MiB in base64, and what is around it.
const maxMessage = 2 << 20

// limits of a connection. It need not join, because it may only schedule meetings. Pings go out
// every 10 s, and three may be lost (PROTOCOL.md 4.1).
func limits() dialects.Limits {
	return dialects.Limits{
		Read: maxMessage, Rate: 50, Burst: 400, // a browser sends some twenty candidates for each leg
		Ping: 10 * time.Second, Pong: 35 * time.Second,
		First: time.Minute, Join: -1,
	}
}
