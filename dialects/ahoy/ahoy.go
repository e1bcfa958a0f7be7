// Package ahoy implements the AhoyConference Server WebSocket API 1.0: JSON requests, responses and indications
// over one WebSocket per client. The server creates all SDP offers, and each offer opens a new peer connection.
// Comments cite the wire reference, PROTOCOL.md.
//
// Each connection runs in one goroutine (dialects.Serve), without locks. The main types are:
//
//	connHandler   one connection: envelope, requests, joining
//	membership    one joined client: its view of the room (members.go), events (render.go)
//	              and requests (moderation.go, chat.go)
//	publisher     the media that the client sends (publish.go)
//	receiver      the media that the client receives from one member (subscribe.go)
//	requestQueue  sends the server's requests to the client one at a time
package ahoy

import (
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"time"

	"github.com/gorilla/websocket"

	"dragoman/bridge"
	"dragoman/dialects"
)

// Name is the name of the dialect.
const Name = "ahoy"

// subprotocol is the WebSocket subprotocol that clients request. Browsers and AhoyKit accept no other in the
// response (PROTOCOL.md 2).
const subprotocol = "conference-protocol"

// Config is the dialects.ahoy section of the configuration.
type Config struct {
	// Hide members' IP addresses from other members. The vendor's server discloses them.
	MaskIP bool
	// Also send MEDIA_indication on mute and unmute, for clients that implement only the vendor's document. Each
	// one causes a short media dropout for the other members.
	IndicateMute bool
	// Report events that the protocol cannot express, such as a raised hand or a recording, as chat messages.
	Notes bool
	// Allow clients to create conferences. If false, they can only join existing ones. The default is false if Spreed
	// has codes or users.authorize_room_*; true then opens that site to visitors.
	Create bool
	// Rules that redirect a join to another server with status 302. The screen sharing extension and clients that
	// implement only the vendor's document do not follow redirects.
	Redirects []Redirect
	// Default settings of conferences that clients create.
	Room Room
}

// Redirect sends clients to another server. Exactly one of Room and Node must be set.
type Redirect struct {
	// Redirect joins of this conferenceID.
	Room string
	// Redirect joins of conferences that are hosted on this cluster node.
	Node string
	// Target of the redirect: a ws:// or wss:// URL.
	URL string
}

// Room holds the default settings of conferences that clients create.
type Room struct {
	// Maximum number of members in a conference, if its creator sets none. 0: 5000.
	MaxMember int
	// Maximum duration of a conference, counted from the first join, if its creator sets none. 0: no limit.
	TimeLimit time.Duration
	// Maximum video bitrate of each member, in kbit/s, if the creator sets none. 0: the client's choice, or else 500.
	MaxVideoBitrate int
	// Place joiners in a waiting room until a moderator who uses another dialect admits them.
	WaitingRoom bool
	// How long a new conference stays open if no member joins.
	NeverJoined time.Duration
	// How long a conference stays open after its last member has left.
	EmptyTimeout time.Duration
	// Number of chat messages stored for late joiners who use other dialects.
	KeepChat int
	// Hide conferences from room lists. An unlisted conference can be joined only by its ID, not by its name,
	// which screen sharing normally uses.
	Unlisted bool
}

// DefaultConfig returns the defaults.
func DefaultConfig() Config {
	return Config{MaskIP: true, Notes: true, Create: true, Room: Room{
		NeverJoined: 10 * time.Minute, EmptyTimeout: 2 * time.Minute, // PROTOCOL.md 8.5
	}}
}

// Validate returns an error that names the first invalid setting.
func (c Config) Validate() error {
	for i, r := range c.Redirects {
		u, err := url.Parse(r.URL)
		switch {
		case (r.Room == "") == (r.Node == ""):
			return fmt.Errorf("redirects[%d]: set exactly one of room and node", i)
		case err != nil || u.Host == "" || u.Scheme != "ws" && u.Scheme != "wss":
			return fmt.Errorf("redirects[%d].url: %q is not a ws:// or wss:// URL", i, r.URL)
		}
	}
	r := c.Room
	if r.MaxMember < 0 || r.MaxVideoBitrate < 0 || r.KeepChat < 0 || r.TimeLimit < 0 || r.NeverJoined < 0 || r.EmptyTimeout < 0 {
		return errors.New("room: values must not be negative")
	}
	if r.KeepChat > bridge.MaxKeepChat {
		return fmt.Errorf("room.keep_chat: must be at most %d", bridge.MaxKeepChat)
	}
	return nil
}

// redirect returns the redirect URL for a room or a node, or "" if there is none.
func (c Config) redirect(room bridge.RoomID, node bridge.NodeID) string {
	for _, r := range c.Redirects {
		if room != "" && r.Room == string(room) || node != "" && r.Node == string(node) {
			return r.URL
		}
	}
	return ""
}

// Dialect is the Ahoy dialect.
type Dialect struct{}

// New returns the dialect.
func New() Dialect { return Dialect{} }

// Name implements dialects.Dialect.
func (Dialect) Name() string { return Name }

// Subprotocols implements dialects.Dialect.
func (Dialect) Subprotocols() []string { return []string{subprotocol} }

// joinTimeout is how long a WebSocket may stay open without joining a conference. The screen sharing extension
// leaves some connections open (PROTOCOL.md 4.2).
const joinTimeout = 3 * time.Minute

// connLimits returns the limits of a connection. The timeouts are long because the web client connects while its
// user is still filling in the form.
func connLimits() dialects.Limits {
	return dialects.Limits{First: joinTimeout, Join: joinTimeout}
}

// Policy implements dialects.Dialect.
func (Dialect) Policy(env dialects.Env) dialects.Policy {
	c := DefaultConfig()
	_ = env.Config(&c)
	return dialects.Policy{Creates: c.Create, Guests: dialects.OpenToGuests(c.Create, c.spec("", createBody{})), Rank: 2}
}

// Mount implements dialects.Dialect. Clients may connect on any path (PROTOCOL.md 2).
func (Dialect) Mount(mux *http.ServeMux, env dialects.Env) error {
	cfg := DefaultConfig()
	if err := env.Config(&cfg); err != nil {
		return err
	}
	if err := cfg.Validate(); err != nil {
		return err
	}
	names := dialects.NewDirectory(env.Host)
	o := dialects.Options{Subprotocols: []string{subprotocol}, Limits: connLimits(), OtherRooms: bridge.OtherRoomsNever}
	mux.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
		if !websocket.IsWebSocketUpgrade(r) {
			w.Header().Set("Upgrade", "websocket")
			http.Error(w, "this endpoint is for Ahoy clients and requires a WebSocket with the subprotocol "+subprotocol, http.StatusUpgradeRequired)
			return
		}
		dialects.Serve(w, r, env, o, &connHandler{cfg: cfg, names: names})
	})
	return nil
}
