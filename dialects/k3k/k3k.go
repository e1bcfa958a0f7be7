// Package k3k implements the signalling of the OpenTalk controller, which the Mustang client calls the M3
// protocol: REST for rooms, events and invites, and namespaced JSON over one WebSocket per participant. The
// version is 0.3.1 with the additions up to 0.33. Comments cite the wire reference, PROTOCOL.md.
//
// Each connection runs in one goroutine (dialects.Serve), without locks.
//
//	server        settings, the REST interface (rest*.go) and tickets (ticket.go)
//	connHandler   one connection: envelope, namespaces, joining, the waiting room
//	membership    the client in a room: its view of the participants (members.go) and events (render.go)
//	queue         runs the connection's negotiations one at a time
//	publication   a media session that the client sends
//	subscription  a media session that the client receives
package k3k

import (
	"errors"
	"net/http"
	"net/url"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/schedule"
	"dragoman/dialects"
)

// Name is the name of the dialect.
const Name = "k3k"

// WebSocket subprotocols. Controllers up to 0.3.1 use oldProtocol; later ones use newProtocol.
const (
	oldProtocol = "k3k-signaling-json-v1.0"
	newProtocol = "opentalk-signaling-json-v1.0"
)

// Config is the dialect's section of the configuration.
type Config struct {
	// Allow k3k clients to create named rooms (POST /v1/names). If false, they can only join named rooms that
	// already exist. The default is false if Spreed has codes or users.authorize_room_*; true then opens that site to visitors.
	Create bool
	// Allow only moderators to share their screen, until a moderator grants the presenter role to another
	// participant.
	GrantPresenter bool
	// Admit guests with expired invites. The original controller does so: it checks expiry only in POST
	// invite/verify.
	ExpiredInvites bool
	// Time after which a participant who was admitted from the waiting room enters automatically. The Mustang
	// client never sends enter_room. OpenTalk's page is exempt. 0 disables automatic entry.
	EnterAfter time.Duration
	// Prefix of avatar URLs; the MD5 hash of the user's mail address is appended. Every participant, including
	// guests, then gets these hashes, and their browsers contact that service. Empty: clients show initials.
	AvatarPrefix string
	// Let hosts and the owners of meetings search all accounts by name and mail address (GET /v1/users/find), and read
	// their profiles by ID. If false, they invite by mail address.
	UserSearch bool
	// URL of the OpenTalk web frontend, for the links in invitation mail. If empty, the links lead to Dragoman's
	// lobby page, where invitees join as guests.
	FrontendURL string
	// Version of the OpenTalk web frontend, from 1.0 to 2.8, such as 2.8.0. Required for 2.x. If empty, the page receives
	// the messages of all versions 1.x, and reports those that it does not know to its console and to GlitchTip.
	FrontendVersion string
	// Settings of the rooms that this dialect creates.
	Room Room
	// Limits on the data that one client can make the server store.
	Limits Limits
}

// Limits restricts the data that one client can make the server store.
type Limits struct {
	// Maximum number of rooms per user, including the rooms of events.
	Rooms int
	// Maximum number of invites per room.
	Invites int
	// Maximum number of tickets per minute for one user or one IP address. Each join uses one ticket.
	// A user may also change a PIN, add an invitee or create an invite this often.
	Tickets int
	// Maximum number of changed or cancelled dates per series.
	Exceptions int
}

// Room holds the settings of the rooms that this dialect creates.
type Room struct {
	// Maximum number of concurrent participants. 0: 5000.
	MaxMember int
	// Maximum duration of a meeting, counted from the first join. 0 means no limit.
	TimeLimit time.Duration
	// Maximum video bitrate per participant, in kbit/s. 0 sets no limit for the room.
	MaxVideoBitrate int
	// Number of chat messages stored for late joiners, at most 1000.
	KeepChat int
	// How long an empty room keeps running, with its chat, bans and settings. With the default of 1s, named rooms
	// keep running for two minutes; any other value applies to them, too.
	EmptyTimeout time.Duration
	// Allow clients of other dialects to join with the room ID alone, without an invite.
	Open bool
}

// emptyTimeout is the default of Room.EmptyTimeout. It does not apply to named rooms (DECISIONS.md 16).
const emptyTimeout = time.Second

// namedRoomTimeout returns the EmptyTimeout for named rooms. Zero selects the bridge's default.
func (r Room) namedRoomTimeout() time.Duration {
	if r.EmptyTimeout == emptyTimeout {
		return 0
	}
	return r.EmptyTimeout
}

// DefaultConfig returns the defaults.
func DefaultConfig() Config {
	return Config{
		Create: true, EnterAfter: 5 * time.Second, UserSearch: true,
		Room:   Room{KeepChat: 200, EmptyTimeout: emptyTimeout},
		Limits: Limits{Rooms: 10_000, Invites: 1000, Tickets: 5000, Exceptions: 500},
	}
}

// Validate returns an error that names the first invalid setting.
func (c Config) Validate() error {
	r := c.Room
	switch {
	case c.EnterAfter < 0:
		return errors.New("enter_after: must not be negative")
	case r.MaxMember < 0 || r.TimeLimit < 0 || r.MaxVideoBitrate < 0 || r.KeepChat < 0 || r.EmptyTimeout <= 0:
		return errors.New("room: values must not be negative, and empty_timeout must be greater than zero")
	case c.Limits.Rooms <= 0 || c.Limits.Invites <= 0 || c.Limits.Tickets <= 0:
		return errors.New("limits: rooms, invites and tickets must be greater than zero")
	case c.Limits.Exceptions <= 0:
		return errors.New("limits.exceptions: must be greater than zero")
	case r.KeepChat > bridge.MaxKeepChat:
		return errors.New("room.keep_chat: must be at most 1000")
	}
	return c.checkFrontend()
}

func (c Config) checkFrontend() error {
	if _, err := parseFrontend(c.FrontendVersion); err != nil && c.FrontendVersion != "" {
		return err
	}
	if c.FrontendURL == "" {
		return nil
	}
	if u, err := url.Parse(c.FrontendURL); err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "" {
		return errors.New("frontend_url: must be an http or https URL, such as https://meet.example.org")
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

// Policy implements dialects.Dialect.
func (Dialect) Policy(env dialects.Env) dialects.Policy {
	c := DefaultConfig()
	_ = env.Config(&c)
	set := Config{Limits: Limits{Exceptions: c.Limits.Exceptions}} // the lobby has no such limit of its own
	_ = env.Config(&set)
	guests := dialects.OpenToGuests(c.Create, c.Room.namedSpec())
	guests.NameCode, guests.AnyGroup = InviteUUID, true
	return dialects.Policy{Creates: c.Create, Guests: guests, Rank: 3, Limits: set.Limits.ofSchedule(), Room: set.Room.namedSpec().Settings}
}

var _ dialects.AvatarURLDialect = Dialect{}

// AvatarRoots implements dialects.AvatarURLDialect.
func (Dialect) AvatarRoots(env dialects.Env) dialects.AvatarRoots {
	c := DefaultConfig()
	_ = env.Config(&c) // Mount reports the error
	return func(*http.Request) []string { return []string{c.AvatarPrefix} }
}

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
		return errors.New("the dialect requires a store for its rooms and an identity provider for its users")
	}
	srv := newServer(cfg, env)
	if env.MountCompanions != nil {
		srv.issueCompanion = env.MountCompanions(mux, env)
	}
	srv.mount(mux)
	return nil
}

func (l Limits) ofSchedule() schedule.Limits {
	return schedule.Limits{
		Rooms:      schedule.Limit{Max: l.Rooms, Key: "dialects.k3k.limits.rooms"},
		Invites:    schedule.Limit{Max: l.Invites, Key: "dialects.k3k.limits.invites"},
		Exceptions: schedule.Limit{Max: l.Exceptions, Key: "dialects.k3k.limits.exceptions"},
	}
}

// server is the state that all connections and requests share.
type server struct {
	cfg     Config
	env     dialects.Env
	names   *dialects.Directory
	tickets *bridge.Quota

	issueCompanion dialects.CompanionIssuer // may be nil
}

func newServer(cfg Config, env dialects.Env) *server {
	return &server{
		cfg: cfg, env: env, names: dialects.NewDirectory(env.Host),
		tickets: bridge.NewQuota(cfg.Limits.Tickets, "tickets (dialects.k3k.limits.tickets)"),
	}
}

// limits returns the limits of a connection (PROTOCOL.md 5.3, 5.4). A client with a ticket is already authorized,
// so it may take long to join, and may retry while the room is full.
func limits() dialects.Limits {
	return dialects.Limits{
		Read: 1_000_000, Rate: 100, Burst: 600, // a client negotiates one peer connection per participant
		Ping: 15 * time.Second, Pong: 35 * time.Second,
		First: time.Minute, Join: time.Hour,
	}
}
