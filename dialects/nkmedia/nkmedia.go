// Package nkmedia speaks the WebSocket interface of NetComposer's NkMEDIA, in the version with the
// conference plugin. Client and server both send requests with class, subclass and cmd. Comments
// cite the wire reference, PROTOCOL.md.
//
// Each connection runs in one goroutine (dialects.Serve), without locks. Connections reach each
// other through hidden rooms (bus.go), on whichever node they are.
//
//	speaker  one connection: envelope, login, commands, our requests to the client
//	media    one media session, with its peer connection
//	seat     one participant in a room, shared by the client's sessions there
//	watch    a hidden seat that turns room events into conference events
//	roster   the members of a conference, including those of other dialects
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

// Config is the dialect's own section.
type Config struct {
	// File of those who may log in: lines of name:hash, with argon2id or bcrypt hashes. Without it and callback nobody can, but in development mode everybody.
	UserFile string
	// Where a program is asked by HTTP who may log in: http:// or https://.
	Callback string
	// What that program is shown as a bearer token.
	CallbackSecret bridge.Secret
	// How long that program may take.
	CallbackTimeout time.Duration
	// Who controls media sessions and connections of others, and looks on unseen: applications, by the user that they log in as. "*": everybody, as with the vendor's server.
	Controllers []string
	// How often clients are pinged.
	Ping time.Duration
	// What one connection may have and do. An application may hold all of its people's sessions on one.
	Limits Limits
	// What conferences that are made here are like.
	Room Room
}

// Room is the settings of conferences that this dialect creates.
type Room struct {
	// How long one is kept without anybody in it.
	Idle time.Duration
	// Messages that its log keeps.
	KeepLog int
	// Limit of each publisher's video where its creator sets none, in bit/s. 0: none.
	MaxBitrate int
	// Admit guests of other dialects, who have no account. Always on in development mode.
	Open bool
}

// Limits is what one connection may have and do.
type Limits struct {
	// Media sessions at a time. A meeting of 17 in which all see all has 289.
	Sessions int
	// Conferences that it makes in a minute.
	Conferences int
	// Subscriptions to events.
	Subscriptions int
	// Conferences whose events it is told at a time.
	Watches int
	// Searches through all rooms in a minute, for streams of other dialects that it was never told of.
	Searches int
	// Total size of the ICE candidates that are queued for its sessions in waiting rooms, in bytes.
	CandidateBytes int
}

// DefaultConfig returns the defaults (PROTOCOL.md 13).
func DefaultConfig() Config {
	return Config{
		CallbackTimeout: 4 * time.Second, Ping: time.Minute,
		Limits: Limits{Sessions: 2000, Conferences: 600, Subscriptions: 5000, Watches: 2000, Searches: 300, CandidateBytes: 1 << 20},
		Room:   Room{Idle: 5 * time.Minute, KeepLog: bridge.MaxKeepChat},
	}
}

// Validate says which setting is wrong.
func (c Config) Validate() error {
	u, err := url.Parse(c.Callback)
	switch {
	case c.UserFile != "" && c.Callback != "":
		return errors.New("user_file, callback: give one of them")
	case c.Callback != "" && (err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https"):
		return errors.New("callback: it is no http:// or https:// address")
	case c.CallbackTimeout <= 0 || c.CallbackTimeout > 4*time.Second:
		return errors.New("callback_timeout: more than 0 and at most 4s, because clients wait 5s")
	case c.Ping < time.Second || c.Ping > 2*time.Minute:
		return errors.New("ping: from 1s to 2m, because who says nothing for 3m is gone")
	}
	if l := c.Limits; min(l.Sessions, l.Conferences, l.Subscriptions, l.Watches, l.Searches, l.CandidateBytes) < 1 {
		return errors.New("limits: each is 1 or more")
	}
	return c.Room.validate()
}

func (r Room) validate() error {
	switch {
	case r.Idle <= 0 || r.MaxBitrate < 0 || r.KeepLog < 0:
		return errors.New("room: nothing here may be negative, and idle not zero")
	case r.KeepLog > bridge.MaxKeepChat:
		return fmt.Errorf("room.keep_log: at most %d", bridge.MaxKeepChat)
	}
	return nil
}

// Dialect is the NkMEDIA dialect.
type Dialect struct{}

// New returns the dialect.
func New() Dialect { return Dialect{} }

// Name implements dialects.Dialect.
func (Dialect) Name() string { return Name }

// Subprotocols implements dialects.Dialect: there are none.
func (Dialect) Subprotocols() []string { return nil }

// Paths implements dialects.PathDialect: the vendor's browser client asks for this one.
func (Dialect) Paths() []string { return []string{"/nkapi/ws"} }

// server is the read-only state that all connections share.
type server struct {
	cfg      Config
	env      dialects.Env
	users    bridge.Gate // who may log in, of those whom env.Gate lets in; nil: all of them
	buses    buses
	rooms    *dialects.Directory
	commands map[string]command // by class/subclass/cmd
}

// idleTimeout is how long a connection may be silent (PROTOCOL.md 2).
const idleTimeout = 3 * time.Minute

// limits of a connection. The browser client sends its log by the dozen.
func limits() dialects.Limits {
	return dialects.Limits{
		Read: 1<<20 + 64<<10, Rate: 50, Burst: 300,
		Ping: 20 * time.Second, Pong: idleTimeout, Talks: true, // who answers our own pings need not answer those
		First: -1, Join: -1, // the speaker sees to that
	}
}

// Mount implements dialects.Dialect. Clients may ask for any path (PROTOCOL.md 2).
func (Dialect) Mount(mux *http.ServeMux, env dialects.Env) error {
	cfg := DefaultConfig()
	if err := env.Config(&cfg); err != nil {
		return err
	}
	if err := cfg.Validate(); err != nil {
		return err
	}
	d := &server{cfg: cfg, env: env, buses: newBuses(env.IDs), rooms: dialects.NewDirectory(env.Host), commands: commands()}
	var err error
	if d.users, err = users(cfg, env); err != nil {
		return err
	}
	mux.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
		if !websocket.IsWebSocketUpgrade(r) {
			w.Header().Set("Upgrade", "websocket")
			http.Error(w, "this is for NkMEDIA clients: a WebSocket", http.StatusUpgradeRequired)
			return
		}
		dialects.Serve(w, r, env, dialects.Options{Limits: limits()}, newSpeaker(d))
	})
	return nil
}

// users returns the gate for logins, or nil to accept whomever the server's gate accepts. Without
// a setting it refuses everybody but is no error, so that the node still serves other dialects.
func users(cfg Config, env dialects.Env) (bridge.Gate, error) {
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
	env.Log.Warn("nobody can log in: set dialects.nkmedia.user_file or dialects.nkmedia.callback")
	return gate.DenyAll{}, nil
}
