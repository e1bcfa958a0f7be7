// Package nkmedia implements the WebSocket interface of NetComposer's NkMEDIA, in the version with the conference
// plugin. Client and server both send requests with class, subclass and cmd. Comments cite the wire reference,
// PROTOCOL.md.
//
// Each connection runs in one goroutine (dialects.Serve), without locks. Connections reach each other across nodes
// through hidden rooms (bus.go).
//
//	connHandler   one connection: envelope, login, commands, requests to the client
//	mediaSession  one media session, with its peer connection
//	membership    one participant in a room, shared by the client's sessions there
//	watch         a hidden participant that converts room events to conference events
//	roster        the members of a conference, including those of other dialects
package nkmedia

import (
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"time"

	"github.com/gorilla/websocket"

	"dragoman/bridge"
	"dragoman/bridge/gate"
	"dragoman/dialects"
)

// Name is the name of the dialect.
const Name = "nkmedia"

// Config is the dialect's section of the configuration.
type Config struct {
	// Path of the user file, with one name:hash line per user (argon2id or bcrypt). If neither user_file nor
	// callback is set, all logins are refused, except in development mode, which accepts all.
	UserFile string
	// URL (http:// or https://) of a service that authenticates logins. An alternative to user_file.
	Callback string
	// Bearer token sent with each request to the callback.
	CallbackSecret bridge.Secret
	// Timeout of a request to the callback, at most 4s.
	CallbackTimeout time.Duration
	// User names of applications that may control other users' media sessions and connections, and observe
	// conferences invisibly. "*" allows all users, as the vendor's server does.
	Controllers []string
	// Interval between ping requests to a client, from 1s to 2m.
	Ping time.Duration
	// Limits per connection. An application may hold the sessions of all its users on one connection.
	Limits Limits
	// Settings of the conferences that this dialect creates.
	Room Room
}

// Room holds the settings of the conferences that this dialect creates.
type Room struct {
	// How long an empty conference is kept.
	Idle time.Duration
	// Number of messages stored in a conference's message log, at most 1000.
	KeepLog int
	// Maximum video bitrate per publisher, in bit/s, if the conference's creator sets none. 0: the session's bitrate, or else media.max_bitrate.
	MaxBitrate int
	// Admit guests of other dialects, who have no account. Always on in development mode.
	Open bool
}

// Limits holds the limits per connection.
type Limits struct {
	// Maximum number of concurrent media sessions. A meeting of 17 in which each participant receives all others
	// needs 289.
	Sessions int
	// Maximum number of conferences created per minute.
	Conferences int
	// Maximum number of event subscriptions.
	Subscriptions int
	// Maximum number of conferences from which the connection receives events at the same time.
	Watches int
	// Maximum number of searches through all rooms per minute. A search is needed when a client names a stream of
	// another dialect that was never announced to it.
	Searches int
	// Maximum total size of the ICE candidates queued for sessions in waiting rooms.
	CandidateBytes bridge.Size
}

// DefaultConfig returns the defaults (PROTOCOL.md 13).
func DefaultConfig() Config {
	return Config{
		CallbackTimeout: 4 * time.Second, Ping: time.Minute,
		Limits: Limits{Sessions: 2000, Conferences: 600, Subscriptions: 5000, Watches: 2000, Searches: 300, CandidateBytes: 1 << 20},
		Room:   Room{Idle: 5 * time.Minute, KeepLog: bridge.MaxKeepChat},
	}
}

// Validate returns an error that names the first invalid setting.
func (c Config) Validate() error {
	u, err := url.Parse(c.Callback)
	switch {
	case c.UserFile != "" && c.Callback != "":
		return errors.New("user_file, callback: set only one of them")
	case c.Callback != "" && (err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https"):
		return errors.New("callback: must be an http:// or https:// URL")
	case c.CallbackTimeout <= 0 || c.CallbackTimeout > 4*time.Second:
		return errors.New("callback_timeout: must be greater than 0 and at most 4s, because clients time out after 5s")
	case c.Ping < time.Second || c.Ping > 2*time.Minute:
		return errors.New("ping: must be between 1s and 2m, because a connection that is idle for 3m is closed")
	}
	if l := c.Limits; min(l.Sessions, l.Conferences, l.Subscriptions, l.Watches, l.Searches, int(l.CandidateBytes)) < 1 {
		return errors.New("limits: every limit must be at least 1")
	}
	return c.Room.validate()
}

func (r Room) validate() error {
	switch {
	case r.Idle <= 0 || r.MaxBitrate < 0 || r.KeepLog < 0:
		return errors.New("room: values must not be negative, and idle must be greater than zero")
	case r.KeepLog > bridge.MaxKeepChat:
		return fmt.Errorf("room.keep_log: must be at most %d", bridge.MaxKeepChat)
	}
	return nil
}

// Dialect is the NkMEDIA dialect.
type Dialect struct{}

// New returns the dialect.
func New() Dialect { return Dialect{} }

// Name implements dialects.Dialect.
func (Dialect) Name() string { return Name }

// Subprotocols implements dialects.Dialect. The protocol has none.
func (Dialect) Subprotocols() []string { return nil }

// Policy implements dialects.Dialect.
func (Dialect) Policy(env dialects.Env) dialects.Policy {
	c := DefaultConfig()
	_ = env.Config(&c)
	return dialects.Policy{Accounts: c.accounts()}
}

func (c *Config) accounts() *dialects.Accounts {
	callback := gate.CallbackConfig{URL: c.Callback, Secret: c.CallbackSecret, Timeout: c.CallbackTimeout}
	return &dialects.Accounts{UserFile: c.UserFile, Callback: callback, Required: true}
}

// Paths implements dialects.PathDialect. It returns the path that the vendor's browser client uses.
func (Dialect) Paths() []string { return []string{"/nkapi/ws"} }

// server is the read-only state that all connections share.
type server struct {
	cfg      Config
	env      dialects.Env
	users    bridge.Gate // authenticates logins that env.Gate has admitted; nil accepts them all
	buses    buses
	rooms    *dialects.Directory
	commands map[string]command // by class/subclass/cmd
}

// idleTimeout is how long a client may send nothing before it is disconnected (PROTOCOL.md 2).
const idleTimeout = 3 * time.Minute

// limits returns the limits of a connection. The burst is large because the browser client sends dozens of log
// lines together.
func limits() dialects.Limits {
	return dialects.Limits{
		Read: 1<<20 + 64<<10, Rate: 50, Burst: 300,
		Ping: 20 * time.Second, Pong: idleTimeout, Talks: true, // any frame counts as a pong
		First: -1, Join: -1, // connHandler.Open has its own login timeout
	}
}

// Mount implements dialects.Dialect. Clients may use any path (PROTOCOL.md 2).
func (Dialect) Mount(mux *http.ServeMux, env dialects.Env) error {
	cfg := DefaultConfig()
	if err := env.Config(&cfg); err != nil {
		return err
	}
	if err := cfg.Validate(); err != nil {
		return err
	}
	users, err := env.NewPasswordGate(cfg.accounts())
	if err != nil {
		return err
	}
	if _, refusesAll := users.(gate.DenyAll); refusesAll { // no error, so that the node still serves other dialects
		env.Log.Warn("all NkMEDIA logins will be refused: set dialects.nkmedia.user_file or dialects.nkmedia.callback")
	}
	srv := &server{cfg: cfg, env: env, users: users, buses: newBuses(env.IDs), rooms: dialects.NewDirectory(env.Host), commands: commands()}
	mux.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
		if !websocket.IsWebSocketUpgrade(r) {
			w.Header().Set("Upgrade", "websocket")
			http.Error(w, "this endpoint accepts only WebSocket connections from NkMEDIA clients", http.StatusUpgradeRequired)
			return
		}
		dialects.Serve(w, r, env, dialects.Options{Limits: limits(), OtherRooms: bridge.OtherRoomsNever}, newConnHandler(srv))
	})
	return nil
}
