package spreed

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"dragoman/bridge"
)

// Config is the dialect's own section.
type Config struct {
	// Title of the page.
	Title string
	// Version told to clients. It must be that of the web client's page, or users are asked to reload it.
	Version string
	// Type of rooms: Conference (everybody is called at once) or Room (people call each other).
	Type string
	// Types of rooms by name. The first that matches holds.
	Types []RoomType
	// The room that clients mean who name none. Empty: there is none.
	DefaultRoom string
	// A room whose members are listed in every other. Empty: none.
	GlobalRoom string
	// Clients may create rooms. Otherwise they join what there is.
	Create bool
	// How media goes between Spreed clients: terminate (through the SFU) or relay (from peer to peer).
	Peers string
	// How long a lost client keeps its seat while its calls go on.
	Grace time.Duration
	// What Spreed cannot show (a raised hand, a recording, a mute by a moderator) is told as a chat line.
	Notes bool
	// Modules of the web client that are switched on. Contacts need users.
	Modules []string
	// Plugin of the web client.
	Plugin string
	// Directory of the original web client, with html and static in it. Empty: a plain page.
	Assets string
	// What the page of the original web client may load, as a Content-Security-Policy header. Empty: what the client needs of this server, YouTube if that module is on, and only pages of this server may show it in a frame. none: no such header.
	ContentSecurityPolicy string
	// Access codes of which clients have to show one before they come into a room: on the page, or in the place of a PIN. Empty: none is needed.
	Codes []string
	// Statistics are told to anybody at api/v1/stats.
	Stats bool
	// Who may say who they are.
	Users Users
	// How much the server stores for one connection.
	Limits Limits
}

// Limits bounds the memory of one connection.
type Limits struct {
	// Length of an id, a token, a room name, a user agent or an ICE candidate, in bytes.
	FieldSize int
	// Total size of the offers and ICE candidates of calls that are still ringing, in bytes.
	PendingSize int
}

// RoomType says of which type rooms are.
type RoomType struct {
	// A regular expression that the name of the room matches.
	Match string
	// Conference or Room.
	Type string
}

// Users is how clients prove who they are.
type Users struct {
	// Clients can prove who they are.
	Enabled bool
	// How: sharedsecret, httpheader (set by a proxy in front) or certificate.
	Mode string
	// The secret that a page shares with this server, for sharedsecret.
	Secret bridge.Secret
	// The header with the user, for httpheader. Only that of a trusted proxy is believed: see http.trusted_proxies.
	Header string
	// How long after authenticating a user can resume a session, at most 30 days. Afterwards the client must authenticate again.
	LoginLife time.Duration
	// Anybody may register.
	AllowRegistration bool
	// What follows the @ of users who register.
	Realm string
	// Only users may create rooms.
	AuthorizeRoomCreation bool
	// Only users may join rooms. In rooms that Spreed clients open that holds for other dialects, too.
	AuthorizeRoomJoin bool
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
		Type: typeConference, DefaultRoom: "lobby", Create: true,
		Peers: peersTerminate, Grace: graceTime, Notes: true,
		Modules: []string{"screensharing", "youtube", "presentation", moduleContacts},
		Users:   Users{Mode: modeSecret, Header: "x-userid", Realm: "local", LoginLife: 24 * time.Hour},
		Limits:  Limits{FieldSize: 4 << 10, PendingSize: 4 << 20},
	}
}

// Validate says which setting is wrong, and reads the file with the secret.
func (c *Config) Validate() error {
	if _, err := newNaming(*c); err != nil {
		return err
	}
	for key, room := range map[string]string{"default_room": c.DefaultRoom, "global_room": c.GlobalRoom} {
		if _, err := bridge.Normalize(room); room != "" && err != nil {
			return fmt.Errorf("%s: %w", key, err)
		}
	}
	switch {
	case c.Type == "":
		return errors.New("type: is missing")
	case c.Peers != peersTerminate && c.Peers != peersRelay:
		return fmt.Errorf("peers: %q is neither %s nor %s", c.Peers, peersTerminate, peersRelay)
	case c.Limits.FieldSize < 1 || c.Limits.PendingSize < 1:
		return errors.New("limits: must be above zero")
	case c.Grace < 0:
		return errors.New("grace: may not be negative")
	}
	return c.Users.validate()
}

func (u *Users) validate() error {
	if !slices.Contains([]string{modeSecret, modeHeader, modeCertificate}, u.Mode) {
		return fmt.Errorf("users.mode: there is no mode %q", u.Mode)
	}
	if u.LoginLife <= 0 || u.LoginLife > resumeLife {
		return errors.New("users.login_life: must be positive and at most 720h")
	}
	if u.Enabled && u.Mode == modeSecret && u.Secret == "" {
		return errors.New("users.secret: is needed for the mode sharedsecret")
	}
	return nil
}

// has reports whether a module is switched on.
func (c *Config) has(module string) bool { return slices.Contains(c.Modules, module) }
