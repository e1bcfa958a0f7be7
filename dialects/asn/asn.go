// Package asn implements the conference interface of the UCServer family, version 6.4: ROSE over WebSocket, HTTP
// and plain TCP, in JSON and in BER (package rose). Comments cite the wire reference, PROTOCOL.md. "Party" is the
// protocol's word for a participant.
//
// Each connection runs in one goroutine, without locks. The main types are:
//
//	server       configuration and routes
//	caller       one call: its account (identity.go) and its operation (operations.go)
//	connHandler  one connection: its encoding and its parties
//	membership   one party: its view of the room (members.go) and its events (render.go)
//	bus          delivers calls to a party from another connection or from HTTP
//	uplink       the peer connection on which a party publishes
//	downlink     the peer connection of one subscription
//	draft        a scheduled meeting before it is stored (draft.go)
package asn

import (
	"context"
	"errors"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/gate"
	"dragoman/dialects"
)

// Name is the name of the dialect.
const Name = "asn"

// Config is the dialects.asn section of the configuration.
type Config struct {
	// User file for password logins. Each line is name:hash (argon2id or bcrypt), optionally followed by a space
	// and Jane Doe <jane@example.org>. Without user_file or callback, password logins are refused, except in
	// development mode, which accepts all of them.
	UserFile string
	// http:// or https:// URL of a service that verifies password logins. It may respond with {"user": "…",
	// "name": "…", "mail": "…"}.
	Callback string
	// Bearer token that is sent to the callback service.
	CallbackSecret bridge.Secret
	// Timeout of a request to the callback service.
	CallbackTimeout time.Duration
	// Create an unscheduled conference when a user with a token joins it. If false, such a join is refused.
	Adhoc bool
	// Time without a keepalive or another successful call after which a party is removed.
	KeepAlive time.Duration
	// Lifetime of the tokens that clients request.
	TokenLife time.Duration
	// How long after a login its tokens can be renewed; at least token_life applies. Users of user_file have no such limit, because the file is checked each time.
	LoginLife time.Duration
	// WebSocket URL that is returned to clients with a token. Empty: derived from http.public_url or from the
	// client's request.
	TargetURL string
	// Prefix of meeting links; the meeting ID is appended. Empty: link to the lobby page, under http.public_url if
	// that is set.
	JoinURL string
	// Domain part (after the @) of the UIDs of calendar entries. Do not change it later, or updates will not match
	// existing entries.
	Domain string
	// Avatar service from which the node downloads the images of k3k users for asn clients; the same value as
	// dialects.k3k.avatar_prefix. Empty: the node downloads nothing, and these users have no image.
	AvatarPrefix string
	// Server IDs (ucsid) that clients may use to locate this server, in addition to "local".
	ServerIDs []string `yaml:"server_ids"`
	// Realm of HTTP Basic authentication.
	Realm string
	// Origins that may log in and send HTTP calls from a browser (CORS), such as https://intranet.example.org. "*"
	// allows all origins.
	Origins []string
	// Listen address (host:port) for plain TCP clients. Empty disables plain TCP; port 0 selects a free port.
	RawListen string
	// Third party whose tokens are accepted for logins and as u8sToken.
	TokenIssuer TokenIssuer
	// Settings of the conferences that this dialect creates.
	Room Room
	// Limits on the data that one client may send and store.
	Limits Limits
}

// Room holds the settings of conferences that this dialect creates.
type Room struct {
	// Maximum number of parties in a conference. 0: 5000.
	MaxMember int
	// Maximum video bitrate of each party, in kbit/s. 0: no room-specific limit.
	MaxVideoBitrate int
	// How long a room stays open after its last party has left.
	EmptyTimeout time.Duration
}

// DefaultConfig returns the defaults.
func DefaultConfig() Config {
	return Config{
		CallbackTimeout: 5 * time.Second, Adhoc: true, KeepAlive: 30 * time.Second, TokenLife: time.Hour, LoginLife: 24 * time.Hour,
		Domain: noDomain, Realm: "Dragoman", Room: Room{EmptyTimeout: time.Second},
		TokenIssuer: TokenIssuer{UserClaim: "sub", ConferenceClaim: "conference"},
		Limits:      Limits{Elements: 50_000, Meetings: 10_000, ListSize: 32 << 20},
	}
}

// noDomain is the default domain, reserved never to exist (RFC 2606).
const noDomain = "dragoman.invalid"

// Validate returns an error that names the first invalid setting.
func (c Config) Validate() error {
	switch {
	case c.KeepAlive < time.Second:
		return errors.New("keep_alive: must be at least 1s")
	case c.TokenLife <= 0:
		return errors.New("token_life: must be positive")
	case c.LoginLife <= 0:
		return errors.New("login_life: must be positive")
	case c.Domain == "":
		return errors.New("domain: must not be empty")
	case c.Room.MaxMember < 0 || c.Room.MaxVideoBitrate < 0 || c.Room.EmptyTimeout <= 0:
		return errors.New("room: max_member and max_video_bitrate must not be negative, and empty_timeout must be positive")
	}
	if err := c.validateLogin(); err != nil {
		return err
	}
	if err := c.validateAddresses(); err != nil {
		return err
	}
	return c.Limits.validate()
}

func (c Config) validateAddresses() error {
	if !isEmptyOrURL(c.TargetURL, "ws", "wss") {
		return errors.New("target_url: must be a ws:// or wss:// URL with a host")
	}
	if !isEmptyOrURL(c.JoinURL, "http", "https") {
		return errors.New("join_url: must be an http:// or https:// URL with a host")
	}
	if _, _, err := net.SplitHostPort(c.RawListen); c.RawListen != "" && err != nil {
		return errors.New("raw_listen: must be host:port")
	}
	if !isEmptyOrURL(c.AvatarPrefix, "http", "https") || c.AvatarPrefix != "" && strings.Count(c.AvatarPrefix, "/") < 3 {
		return errors.New("avatar_prefix: must be an http:// or https:// URL with a host and a path")
	}
	return nil
}

func (c Config) validateLogin() error {
	switch {
	case c.UserFile != "" && c.Callback != "":
		return errors.New("user_file: cannot be combined with callback; set only one of them")
	case c.Callback != "" && c.CallbackTimeout <= 0:
		return errors.New("callback_timeout: must be positive")
	case !isEmptyOrURL(c.Callback, "http", "https"):
		return errors.New("callback: must be an http:// or https:// URL with a host")
	}
	return c.TokenIssuer.validate()
}

// Advice returns warnings, by configuration key, about settings that are unsuitable for production. issuer is true
// if an identity provider is configured. frame is the configured frame limit in bytes, or 0.
func (c Config) Advice(issuer bool, frame int64) map[string]string {
	all := map[string]string{}
	if c.UserFile == "" && c.Callback == "" && c.TokenIssuer.Name == "" && !issuer {
		all["user_file"] = "no login method is configured, so users cannot schedule meetings or create conferences: set dialects.asn.user_file, dialects.asn.callback or oidc.issuer"
	}
	if c.Domain == noDomain {
		all["domain"] = "calendar entries use the placeholder domain " + noDomain + ": set dialects.asn.domain to your own domain, and do not change it later"
	}
	if frame > 0 && frame < maxMessage {
		all["limits.frame"] = "the frame limit is too small for images of 1 MiB: set limits.frame to 2MiB or more, or leave it unset"
	}
	return all
}

// isEmptyOrURL reports whether s is empty, or a URL with a host and one of the schemes.
func isEmptyOrURL(s string, schemes ...string) bool {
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

// Subprotocols implements dialects.Dialect. The protocol has no WebSocket subprotocols.
func (*Dialect) Subprotocols() []string { return nil }

// Policy implements dialects.Dialect.
func (*Dialect) Policy(env dialects.Env) dialects.Policy {
	c, set := DefaultConfig(), Config{}
	_ = env.Config(&c)
	_ = env.Config(&set)
	return dialects.Policy{
		Guests: dialects.GuestPolicy{ByName: guestRole}, Limits: set.Limits.ofSchedule(), Accounts: c.accounts(),
		Room: bridge.Settings{Max: set.Room.MaxMember, MaxBitrate: set.Room.MaxVideoBitrate * 1000},
	}
}

func (c *Config) accounts() *dialects.Accounts {
	callback := gate.CallbackConfig{URL: c.Callback, Secret: c.CallbackSecret, Timeout: c.CallbackTimeout}
	return &dialects.Accounts{UserFile: c.UserFile, Callback: callback}
}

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
		return errors.New("a store is required for scheduled meetings")
	}
	passwords, err := env.NewPasswordGate(cfg.accounts())
	if err != nil {
		return err
	}
	third, err := newThirdParty(cfg.TokenIssuer)
	if err != nil {
		return err
	}
	env.CalendarDomain = cfg.Domain
	d.server = &server{cfg: cfg, env: env, bus: newBus(env), passwords: passwords, thirdParty: third}
	d.server.loadFirstStamps()
	if !env.Dev {
		issuer := false
		if env.Login != nil {
			_, url := env.Login.Issuer()
			issuer = url != ""
		}
		for key, text := range cfg.Advice(issuer, env.Limits.Read) {
			env.Log.Warn(text, "key", key) // the logger already has the dialect attribute
		}
	}
	d.server.mount(mux)
	return nil
}

// Raw implements dialects.RawDialect (PROTOCOL.md 4.4).
func (d *Dialect) Raw() (address string, serve func(ctx context.Context, c net.Conn)) {
	return d.server.cfg.RawListen, d.server.serveTCP
}

// server is the state that all connections and requests share.
type server struct {
	cfg Config
	env dialects.Env
	bus bus

	passwords  bridge.Gate // second check of password logins, after env.Gate; nil: no second check
	thirdParty thirdParty  // its Name is empty if none is configured
}

// mount adds the routes (PROTOCOL.md 4).
func (srv *server) mount(mux dialects.Mux) {
	for pattern, h := range map[string]http.HandlerFunc{
		"/ws":                        srv.serveInstanceWS,
		"/ws/{$}":                    srv.serveInstanceWS,
		"/ws/client/websocket":       srv.serveProxyWS,
		"/ws/client/websocket/{$}":   srv.serveProxyWS,
		"/ws/client/createsession":   srv.createSession,
		"/ws/client/{operation}":     srv.clientCall,
		"/ws/direct/{operation}":     srv.directCall,
		"/ws/client/ucserverversion": srv.serveVersion,
		"/controller/client/ucws":    srv.serveLocate,
		"/rest/{operation}":          srv.serveREST,
		"GET /avatars/{image}":       srv.serveAvatar,
	} {
		mux.HandleFunc(pattern, srv.withCORS(h))
	}
}

// withCORS adds CORS headers for the origins in Config.Origins, and answers preflight requests.
func (srv *server) withCORS(h http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		w.Header().Add("Vary", "Origin")
		if origin := r.Header.Get("Origin"); origin != "" && (slices.Contains(srv.cfg.Origins, origin) || slices.Contains(srv.cfg.Origins, "*")) {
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

// maxMessage is the largest message that clients may send, in bytes. It fits an image of 1 MiB in base64 and the
// rest of the message.
const maxMessage = 2 << 20

// connLimits returns the limits of a connection. There is no join deadline, because a client may connect only to
// schedule meetings. Pings are sent every 10 s, and three may be lost (PROTOCOL.md 4.1).
func connLimits() dialects.Limits {
	return dialects.Limits{
		Read: maxMessage, Rate: 50, Burst: 400, // a browser sends about 20 candidates per peer connection
		Ping: 10 * time.Second, Pong: 35 * time.Second,
		First: time.Minute, Join: -1,
	}
}
