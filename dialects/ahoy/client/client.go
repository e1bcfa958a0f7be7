// Package client is a scripted signalling client for the Ahoy dialect. It behaves like the real clients
// (PROTOCOL.md 2, 4 and 7): it creates a conference on one WebSocket and joins on another, requests each member's
// media when it becomes available, answers each offer with a new peer connection, and shares a screen by joining a
// second time under the name "<name> (screen)".
//
// The package does not handle media. Config.Peers supplies the client's peer connections.
package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/gorilla/websocket"

	"dragoman/dialects/internal/clientloop"
)

// Subprotocol is the WebSocket subprotocol that every client requests (PROTOCOL.md 2).
const Subprotocol = "conference-protocol"

// ScreenSuffix ends the name of a member that shares a screen (PROTOCOL.md 9).
const ScreenSuffix = " (screen)"

// ErrClosed is returned once the connection has ended.
var ErrClosed = clientloop.ErrClosed

// A Negotiator is the client's side of one peer connection. The client answers one offer with it and later closes
// it; there is no renegotiation (PROTOCOL.md 7).
type Negotiator interface {
	Answer(ctx context.Context, offer string) (answer string, err error)
	Close()
}

// Use describes the purpose of a peer connection.
type Use struct {
	Publish      bool   // the client sends; otherwise it receives
	Screen       bool   // the client sends a screen share
	Member       Member // the publisher; with Publish, the client itself
	Audio, Video bool   // the requested kinds
}

// Config configures a client.
type Config struct {
	URL    string            // ws:// or wss://, any path
	Dialer *websocket.Dialer // nil: websocket.DefaultDialer
	Header http.Header       // of the upgrade request; may be nil
	// Peers creates the client's side of a peer connection for an incoming offer. It may be called from several
	// goroutines. If it is nil, the client requests no media and refuses offers.
	Peers func(ctx context.Context, u Use) (Negotiator, error)
	// Blind keeps the client from subscribing to others.
	Blind  bool
	Quirks Quirks
}

// Quirks are deviations of particular clients (PROTOCOL.md 3, 7.1 and 9).
type Quirks struct {
	EscapeSDP     bool // answers go through JavaScript's escape
	NumberFlags   bool // flags are 1 and 0
	NoStatus      bool // responses have neither status nor reason
	NullPasswords bool // unset passwords are null instead of absent
	EmptyStrings  bool // unset passwords are ""
	MemberIDs     bool // the transactionID of a MEDIA_request is the memberID
	LeakPeers     bool // replaced peer connections are not closed by the client
	LeaveRequest  bool // Leave sends a leave request before it closes
}

// AhoyJS returns the quirks of the plain JavaScript client.
func AhoyJS() Quirks {
	return Quirks{EscapeSDP: true, NumberFlags: true, NoStatus: true, NullPasswords: true, MemberIDs: true, LeakPeers: true}
}

// AhoyKit returns the quirks of the iOS client.
func AhoyKit() Quirks { return Quirks{NoStatus: true, EmptyStrings: true, LeaveRequest: true} }

// Conference holds the parameters of a create request. Fields with the zero value are not sent.
type Conference struct {
	ID, Name, Description                         string
	Password, ListenerPassword, ModeratorPassword string
	MaxMember, MaxVideoBitrate, TimeLimit         int // members, kbit/s, seconds
}

// Ticket holds the parameters of a join.
type Ticket struct {
	Room     string // the conferenceID
	Name     string
	Password string
	Create   bool // first create the conference, if necessary, on a separate WebSocket
}

// Refusal is a response whose status is not 200.
type Refusal struct {
	Type   string // the response's messageType
	Status int
	Reason string
	URL    string // the redirect target of a 302
}

// Error implements error.
func (r *Refusal) Error() string { return fmt.Sprintf("%s: %d %s", r.Type, r.Status, r.Reason) }

// Member is a member of the conference as this client knows it.
type Member struct {
	ID                               string
	Name                             string
	Moderator, Speaker, WebRTC       bool
	AudioAvailable, VideoAvailable   bool
	AudioMuted, VideoMuted, Speaking bool
	IP                               string
}

// Joined is the content of the join response.
type Joined struct {
	Self                            Member
	SpeakerID                       string
	ConferenceID, Name, Description string
	Locked                          bool
	RemainingSeconds                int // -1: no limit
	Members                         []Member
	ICEServers                      json.RawMessage
	Raw                             json.RawMessage // the whole response
}

// Create creates a conference on a separate WebSocket, closes that, and returns the conferenceID. If the
// conference exists, the error is a Refusal with status 486.
func Create(ctx context.Context, cfg Config, room Conference) (id string, err error) {
	c, err := open(ctx, cfg)
	if err != nil {
		return "", err
	}
	defer c.Close()
	r, err := c.request(ctx, "CONFERENCE_CREATE_request", cfg.Quirks.conference(room))
	return r.ConferenceID, err
}

func (q Quirks) conference(room Conference) map[string]any {
	m := map[string]any{}
	for key, v := range map[string]string{"conferenceID": room.ID, "conferenceName": room.Name, "description": room.Description} {
		if v != "" {
			m[key] = v
		}
	}
	q.password(m, "password", room.Password)
	q.password(m, "listenerPassword", room.ListenerPassword)
	q.password(m, "moderatorPassword", room.ModeratorPassword)
	for key, v := range map[string]int{"maxMember": room.MaxMember, "maxVideoBitrate": room.MaxVideoBitrate, "timeLimit": room.TimeLimit} {
		if v != 0 {
			m[key] = v
		}
	}
	return m
}

func (q Quirks) password(m map[string]any, key, v string) {
	switch {
	case v != "" || q.EmptyStrings:
		m[key] = v
	case q.NullPasswords:
		m[key] = nil
	}
}

func (q Quirks) flag(on bool) any {
	if !q.NumberFlags {
		return on
	}
	if on {
		return 1
	}
	return 0
}

// Join connects, joins a conference and, unless Config.Blind is set, subscribes to all members. With Ticket.Create
// it first creates the conference, unless that exists.
func Join(ctx context.Context, cfg Config, t Ticket) (*Client, error) {
	if t.Create {
		_, err := Create(ctx, cfg, Conference{ID: t.Room, Name: t.Room})
		if r, ok := errors.AsType[*Refusal](err); err != nil && (!ok || r.Status != statusFull) {
			return nil, err
		}
	}
	c, err := open(ctx, cfg)
	if err != nil {
		return nil, err
	}
	m := map[string]any{"conferenceID": t.Room, "name": t.Name}
	cfg.Quirks.password(m, "password", t.Password)
	c.ticket = t
	if _, err := c.request(ctx, "CONFERENCE_JOIN_request", m); err != nil {
		c.Close()
		return nil, err
	}
	return c, nil
}

const (
	statusOK   = 200
	statusFull = 486 // for a create request: the conference exists
)

func open(ctx context.Context, cfg Config) (*Client, error) {
	ws, err := clientloop.Dial(ctx, cfg.Dialer, cfg.URL, cfg.Header, Subprotocol)
	if err != nil {
		return nil, err
	}
	return start(cfg, ws), nil
}

// screenName returns the member name for a client's screen share.
func screenName(name string) string { return strings.TrimSpace(name + ScreenSuffix) }
