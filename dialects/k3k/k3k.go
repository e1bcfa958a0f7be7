// Package k3k speaks the signalling of the OpenTalk controller, which the Mustang client calls the
// M3 protocol: REST for rooms, events and invites, and namespaced JSON over one WebSocket per
// participant. The version is 0.3.1 with the additive fields of 0.7.1. Comments cite the wire
// reference, PROTOCOL.md.
//
// Each connection runs in one goroutine (dialects.Serve), without locks.
//
//	server        settings, the REST interface (rest*.go) and tickets (ticket.go)
//	speaker       one connection: envelope, namespaces, joining, the waiting room
//	seat          one membership: its view of the room (members.go) and events (render.go)
//	queue         runs the connection's negotiations one at a time
//	publication   a media session that the client sends
//	subscription  a media session that the client receives
package k3k

import (
	"errors"
	"net/http"
	"time"

	"dragoman/bridge"
	"dragoman/dialects"
)

// Name is the name of the dialect.
const Name = "k3k"

// The subprotocols: that of controllers until 0.3.1, and the later one.
const (
	oldProtocol = "k3k-signaling-json-v1.0"
	newProtocol = "opentalk-signaling-json-v1.0"
)

// Config is the dialect's own section.
type Config struct {
	// Rooms that are known by a name can be opened by clients of this dialect, too. Otherwise they come into those that there are.
	Create bool
	// Only moderators share their screen, until they grant it to others.
	GrantPresenter bool
	// Invitations that have expired still let in, as those of the original controller do: there only POST invite/verify asks for the end.
	ExpiredInvites bool
	// Who was let in from the waiting room and does not enter by itself is brought in after that time: one of the clients never does. 0: never.
	EnterAfter time.Duration
	// What stands before the MD5 of an address of electronic mail, to make the address of a picture. Empty: no pictures.
	AvatarPrefix string
	// What rooms that are made here are like.
	Room Room
	// What one client may have the server keep.
	Limits Limits
}

// Limits bound what one client may have the server keep.
type Limits struct {
	// Rooms of one user, with those of events.
	Rooms int
	// Invitations to one room.
	Invites int
	// Tickets that one user, or one address, gets within a minute: one for each time that somebody comes in.
	Tickets int
}

// Room is the settings of rooms that this dialect creates.
type Room struct {
	// Participants at the same time. 0: no limit.
	MaxMember int
	// How long a meeting lasts, from the first join. 0: no limit.
	TimeLimit time.Duration
	// Limit of each participant's video, in kbit/s. 0: no limit of its own.
	MaxVideoBitrate int
	// Chat messages that are kept for those who join later.
	KeepChat int
	// How long a room outlives its last participant, with its chat, its bans and its switches. Rooms that are known by a name stay for two minutes while this is 1s.
	EmptyTimeout time.Duration
	// Clients of other dialects who know the id of a room come in without an invitation.
	Open bool
}

// emptyTimeout is the usual EmptyTimeout. It is not that of rooms that are known by a name:
// see DECISIONS.md 16.
const emptyTimeout = time.Second

// stays is the EmptyTimeout of rooms that are known by a name; 0: as in other dialects.
func (r Room) stays() time.Duration {
	if r.EmptyTimeout == emptyTimeout {
		return 0
	}
	return r.EmptyTimeout
}

// DefaultConfig returns the defaults.
func DefaultConfig() Config {
	return Config{
		Create: true, EnterAfter: 5 * time.Second, AvatarPrefix: "https://seccdn.libravatar.org/avatar/",
		Room:   Room{KeepChat: 200, EmptyTimeout: emptyTimeout},
		Limits: Limits{Rooms: 10_000, Invites: 1000, Tickets: 5000},
	}
}

// Validate says which setting is wrong.
func (c Config) Validate() error {
	r := c.Room
	switch {
	case c.EnterAfter < 0:
		return errors.New("enter_after: must not be negative")
	case r.MaxMember < 0 || r.TimeLimit < 0 || r.MaxVideoBitrate < 0 || r.KeepChat < 0 || r.EmptyTimeout <= 0:
		return errors.New("room: nothing here may be negative, and empty_timeout not zero")
	case c.Limits.Rooms <= 0 || c.Limits.Invites <= 0 || c.Limits.Tickets <= 0:
		return errors.New("limits: must be above zero")
	case r.KeepChat > bridge.MaxKeepChat:
		return errors.New("room.keep_chat: at most 1000")
	}
	return nil
}

// Dialect is the k3k dialect.
type Dialect struct{}

// New returns the dialect.
func New() Dialect { return Dialect{} }

// Name implements dialects.Dialect.
func (Dialect) Name() string { return Name }

// Subprotocols implements dialects.Dialect.
func (Dialect) Subprotocols() []string { return []string{oldProtocol, newProtocol} }

// Mount implements dialects.Dialect.
func (Dialect) Mount(mux *http.ServeMux, env dialects.Env) error {
	cfg := DefaultConfig()
	if err := env.Config(&cfg); err != nil {
		return err
	}
	if err := cfg.Validate(); err != nil {
		return err
	}
	if env.Store == nil || env.Login == nil {
		return errors.New("it needs a store for its rooms, and somebody who vouches for users")
	}
	newServer(cfg, env).mount(mux)
	return nil
}

// server is the state that all connections and requests share.
type server struct {
	cfg     Config
	env     dialects.Env
	names   *dialects.Directory
	tickets *bridge.Quota
}

func newServer(cfg Config, env dialects.Env) *server {
	return &server{
		cfg: cfg, env: env, names: dialects.NewDirectory(env.Host),
		tickets: bridge.NewQuota(cfg.Limits.Tickets, "tickets (dialects.k3k.limits.tickets)"),
	}
}

// Limits of a connection (PROTOCOL.md 5.3, 5.4). A client with a ticket is authorized already, so
// it may take long to join, and retry while the room is full.
func limits() dialects.Limits {
	return dialects.Limits{
		Read: 1_000_000, Rate: 100, Burst: 600, // a client describes a connection per participant
		Ping: 15 * time.Second, Pong: 35 * time.Second,
		First: time.Minute, Join: time.Hour,
	}
}
