package spreed

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"dragoman/bridge"
)

// Config is the dialects.spreed section of the configuration.
type Config struct {
	// Title of the web page.
	Title string
	// Server version reported to clients. It must match the version in the web client's page, or users are asked
	// to reload.
	Version string
	// Default room type: Conference (all participants are connected automatically) or Room (participants call each
	// other manually).
	Type string
	// Room types by room name. The first match applies.
	Types []RoomType
	// Room that a client joins if it gives no room name, as the front page does. The default has the type Room, and no
	// name in a Spreed link leads to it; a defined room named lobby replaces it. Empty: no default room.
	DefaultRoom string
	// Room whose participants appear in the user list of every other room. Empty: no global room.
	GlobalRoom string
	// Ignore the case of room names, as spreed-webrtc does since 0.29.2. This applies to the names that visitors type in
	// any dialect, and to types.
	IgnoreRoomCase bool
	// Let the web client ask for the PIN of a locked room. If false, version 0.29.6 and later only report the lock, so
	// their users cannot enter a password or an invitation code.
	PinPrompt bool
	// Allow clients to create rooms. If false, they can join only existing rooms.
	Create bool
	// Media route between Spreed clients: terminate (through the SFU) or relay (peer to peer; the server relays
	// only signalling).
	Peers string
	// How long a client that lost its WebSocket stays in the room while its calls are still connected.
	Grace time.Duration
	// Report events that Spreed clients cannot display (a raised hand, a recording, a force-mute) as chat
	// messages.
	Notes bool
	// Web client modules to enable. The contacts module requires users.enabled. Add roomlocking for the lock button of 0.29.
	Modules []string
	// URL of a plugin script for the web client.
	Plugin string
	// Directory of the original web client, containing html and static. Empty: serve a placeholder page.
	Assets string
	// Directory of templates that add to those in assets. Its subdirectory static is served at extra/static. Empty: none.
	Extra string
	// Directory with one subdirectory per extension of the web client, each with head.html, body.html and static. Empty: none.
	ExtraD string
	// Content-Security-Policy header for the original web client's page. Empty: allow the resources that the
	// client needs from this server, allow YouTube if that module is enabled, and allow framing only by this
	// server's pages. none: omit the header.
	ContentSecurityPolicy string
	// Access codes. A client must present one before it joins a room, either on the web page or as the room's PIN.
	// Empty: no code is required.
	Codes []string
	// Serve statistics at api/v1/stats, without authentication.
	Stats bool
	// User authentication.
	Users Users
	// Values of the replaced spreed-webrtc server, with which its users keep their accounts and contacts. Set all or none;
	// "dragoman import spreed" copies them.
	Original Original
	// Memory limits per connection.
	Limits Limits
}

// Limits bounds the memory of one connection.
type Limits struct {
	// Maximum length of an id, a token, a room name, a user agent or an ICE candidate.
	FieldSize bridge.Size
	// Maximum total size of the offers and ICE candidates of calls that are still ringing.
	PendingSize bridge.Size
}

// RoomType assigns a type to rooms by name.
type RoomType struct {
	// Regular expression to match against the room name.
	Match string
	// Conference or Room.
	Type string
}

// Users configures user authentication.
type Users struct {
	// Allow clients to authenticate as users.
	Enabled bool
	// Authentication method: sharedsecret or httpheader (a header set by a reverse proxy). The value certificate is
	// accepted, but no user can log in with it.
	Mode string
	// Secret that the embedding web application shares with this server, for mode sharedsecret.
	Secret bridge.Secret
	// Header that contains the user id, for mode httpheader. It is accepted only from a trusted proxy: see
	// http.trusted_proxies.
	Header string
	// How long after authenticating a user can resume a session, at most 30 days. Afterwards the client must authenticate again.
	LoginLife time.Duration
	// Allow any client to register a new user.
	AllowRegistration bool
	// Suffix after the @ in the ids of registered users.
	Realm string
	// Allow only authenticated users to create rooms.
	AuthorizeRoomCreation bool
	// Allow only authenticated users to join rooms. In rooms created by Spreed clients, this also applies to other
	// dialects.
	AuthorizeRoomJoin bool
	// Regular expression for the names of rooms that guests may create and join despite authorize_room_creation and
	// authorize_room_join. Empty: none.
	PublicRooms string
}

// Room types (PROTOCOL.md 7). Clients may name others.
const (
	typeConference = "Conference"
	typeRoom       = "Room"
)

// The values of Config.Peers and Users.Mode.
const (
	peersTerminate = "terminate"
	peersRelay     = "relay"

	modeSecret      = "sharedsecret"
	modeHeader      = "httpheader"
	modeCertificate = "certificate"
)

const moduleContacts = "contacts"

// DefaultConfig returns the defaults.
func DefaultConfig() Config {
	return Config{
		Title: "Spreed WebRTC", Version: "0.29.7",
		Type: typeConference, DefaultRoom: FrontPageRoom, Create: true, PinPrompt: true,
		Peers: peersTerminate, Grace: graceTime, Notes: true,
		Modules: []string{"screensharing", "youtube", "presentation", moduleContacts},
		Users:   Users{Mode: modeSecret, Header: "x-userid", Realm: "local", LoginLife: 24 * time.Hour},
		Limits:  Limits{FieldSize: 4 << 10, PendingSize: 4 << 20},
	}
}

// Validate returns an error that names the first invalid setting.
func (c *Config) Validate() error {
	if _, err := newRoomNamer(*c); err != nil {
		return err
	}
	for key, room := range map[string]string{"default_room": c.DefaultRoom, "global_room": c.GlobalRoom} {
		if _, err := bridge.Normalize(room); room != "" && err != nil {
			return fmt.Errorf("%s: %w", key, err)
		}
	}
	switch {
	case c.Type == "":
		return errors.New("type: must not be empty; use Conference or Room")
	case c.Peers != peersTerminate && c.Peers != peersRelay:
		return fmt.Errorf("peers: invalid value %q; use %s or %s", c.Peers, peersTerminate, peersRelay)
	case c.Limits.FieldSize < 1 || c.Limits.PendingSize < 1:
		return errors.New("limits: field_size and pending_size must be positive")
	case c.Grace < 0:
		return errors.New("grace: must not be negative")
	}
	return errors.Join(c.Users.validate(), c.Original.validate())
}

// ModeWarning explains why no user can log in with the configured mode, or returns "".
func (u *Users) ModeWarning() string {
	if !u.Enabled || u.Mode != modeCertificate {
		return ""
	}
	return "no user can log in with mode certificate, because the server requests no client certificates: " +
		"let a proxy verify the certificate and send its common name, with mode httpheader"
}

func (u *Users) validate() error {
	if !slices.Contains([]string{modeSecret, modeHeader, modeCertificate}, u.Mode) {
		return fmt.Errorf("users.mode: unknown mode %q; use sharedsecret, httpheader or certificate", u.Mode)
	}
	if u.LoginLife <= 0 || u.LoginLife > resumeLife {
		return errors.New("users.login_life: must be positive and at most 720h")
	}
	if u.Enabled && u.Mode == modeSecret && u.Secret == "" {
		return errors.New("users.secret: required when users.mode is sharedsecret")
	}
	return nil
}

// hasModule reports whether a web client module is enabled.
func (c *Config) hasModule(module string) bool { return slices.Contains(c.Modules, module) }
