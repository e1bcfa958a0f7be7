// Package client is a scripted signalling client of the k3k dialect. It imitates one of two real clients.
// Mustang's listener for a message type is consumed by the first message of that type, whichever participant it is
// about, and Mustang publishes only when its first subscriptions are up (PROTOCOL.md 13.1, 13.2). The web client
// matches messages by participant.
//
// The package handles no media: Config.Peers supplies the peer connections.
package client

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"

	"github.com/gorilla/websocket"

	"dragoman/dialects/internal/clientloop"
)

// WebSocket subprotocols.
const (
	Protocol      = "k3k-signaling-json-v1.0"
	LaterProtocol = "opentalk-signaling-json-v1.0"
)

// ErrClosed is returned once the connection has ended.
var ErrClosed = clientloop.ErrClosed

// Blocked is the error of a join that the server has refused.
type Blocked struct {
	Message string // the server's last message, such as "join_blocked"; may be empty
	Close   int    // the WebSocket close code; 0 if the server did not close the connection
}

// Error implements error.
func (b *Blocked) Error() string { return fmt.Sprintf("join: %s %d", b.Message, b.Close) }

// A Negotiator is the client's side of one peer connection.
type Negotiator interface {
	// Offer creates the offer of a publication, and Accept applies its answer.
	Offer(ctx context.Context) (offer string, err error)
	Accept(ctx context.Context, answer string) error
	// Answer answers the offer of a subscription.
	Answer(ctx context.Context, offer string) (answer string, err error)
	Close() error
}

// Session identifies a media session by participant ID and type, "video" or "screen".
type Session struct{ Who, Sort string }

// Config configures a client.
type Config struct {
	URL      string            // the signalling URL, ws:// or wss://
	Dialer   *websocket.Dialer // nil: websocket.DefaultDialer
	Protocol string            // empty: Protocol
	Name     string
	// Peers creates the client's side of a peer connection; publish is true if the client sends on it. If Peers is
	// nil, the client has no media and does not subscribe.
	Peers func(ctx context.Context, s Session, publish bool) (Negotiator, error)
	// Web imitates the web client instead of Mustang.
	Web bool
	// Latest adds the quirks of the web frontend 1.22, and needs LaterProtocol: the join fails if join_success lacks a
	// field that the page reads unconditionally.
	Latest bool
	// LiveKit imitates the web frontend 2.8 instead, and needs Web and LaterProtocol. The caller connects the media with
	// Message.Credentials, and leaves Peers nil. Unlike the page, the client names its version, so the site may have any.
	LiveKit bool
}

// State reports which tracks of a media session are on.
type State struct {
	Audio bool `json:"audio"`
	Video bool `json:"video"`
}

// Person is a participant as this client knows it.
type Person struct {
	ID      string `json:"id"`
	Control struct {
		Name   string  `json:"display_name"`
		Role   string  `json:"role"`
		Hand   bool    `json:"hand_is_up"`
		LeftAt *string `json:"left_at"`
	} `json:"control"`
	Media struct {
		Presenter bool   `json:"is_presenter"`
		Video     *State `json:"video"`
		Screen    *State `json:"screen"`
	} `json:"media"`
}

// session returns the state of one of the participant's media sessions, or nil.
func (p Person) session(sort string) *State {
	if sort == "screen" {
		return p.Media.Screen
	}
	return p.Media.Video
}

// Message is a message from the server.
type Message struct {
	Namespace string
	Name      string // "message" of the payload
	ID        string // ID of the participant or object that the message is about
	Source    string
	Sort      string
	Error     string
	SDP       string
	Kind      string
	Receiving bool
	Content   string
	Scope     string
	Target    string
	Focus     string
	Raw       json.RawMessage // the payload
	Code      int             // for Disconnected, the close code; 0 if there was no close frame
}

// Disconnected is the name of the message that is logged last, when the connection has ended.
const Disconnected = "disconnected"

// payload holds the fields of a payload that the client uses.
type payload struct {
	Message      string   `json:"message"`
	ID           string   `json:"id"`
	Source       string   `json:"source"`
	Sort         string   `json:"media_session_type"`
	Error        string   `json:"error"`
	SDP          string   `json:"sdp"`
	Kind         string   `json:"kind"`
	Receiving    bool     `json:"receiving"`
	Content      string   `json:"content"`
	Scope        string   `json:"scope"`
	Target       string   `json:"target"`
	Focus        string   `json:"focus"`
	Role         string   `json:"role"`
	NewRole      string   `json:"new_role"`
	Participants []Person `json:"participants"`
}

// Join connects with a ticket and joins. It returns when the client is in the room or in the waiting room.
func Join(ctx context.Context, cfg Config, p Pass) (*Client, error) {
	c, err := dial(ctx, cfg, p)
	if err != nil {
		return nil, err
	}
	fields := map[string]any{"display_name": cfg.Name}
	if cfg.LiveKit {
		fields["frontend_version"] = "2.8"
	}
	if err := c.Act(ctx, "control", "join", fields); err != nil {
		c.Close()
		return nil, err
	}
	m, err := c.Wait(ctx, func(m Message) bool {
		return m.Name == "join_success" || m.Name == "in_waiting_room" || m.Name == "join_blocked" || m.Name == Disconnected
	})
	switch {
	case err != nil:
	case m.Name == Disconnected:
		err = &Blocked{Close: m.Code}
	case m.Name == "join_blocked":
		err = &Blocked{Message: m.Name}
	case m.Name != "join_success":
	case cfg.LiveKit:
		err = checkLiveKitJoin(m.Raw)
	case cfg.Latest:
		err = checkLatestJoin(m.Raw)
	}
	if err != nil {
		c.Close()
		return nil, err
	}
	return c, nil
}

// checkLatestJoin fails where the web frontend 1.22 throws an exception (PROTOCOL.md 13.7).
func checkLatestJoin(raw json.RawMessage) error {
	var j struct{ Media, Recording map[string]any }
	if json.Unmarshal(raw, &j) != nil || j.Media["force_mute"] == nil || j.Recording != nil && j.Recording["targets"] == nil {
		return errors.New("join_success lacks media.force_mute or recording.targets")
	}
	return nil
}

func dial(ctx context.Context, cfg Config, p Pass) (*Client, error) {
	ws, err := clientloop.Dial(ctx, cfg.Dialer, cfg.URL, nil, "ticket#"+p.Ticket, cmp.Or(cfg.Protocol, Protocol))
	if err != nil {
		return nil, err
	}
	return start(cfg, ws), nil
}

// Act sends a command.
func (c *Client) Act(ctx context.Context, namespace, action string, fields map[string]any) error {
	p := map[string]any{"action": action}
	maps.Copy(p, fields)
	return c.loop.Do(ctx, func() { c.write(map[string]any{"namespace": namespace, "payload": p}) })
}

// Say sends a chat message to one participant, or to the room if to is empty.
func (c *Client) Say(ctx context.Context, to, text string) error {
	f := map[string]any{"scope": "global", "content": text}
	if to != "" {
		f["scope"], f["target"] = "private", to
	}
	return c.Act(ctx, "chat", "send_message", f)
}

// SetState mutes or unmutes the tracks of a publication.
func (c *Client) SetState(ctx context.Context, sort string, s State) error {
	return c.Act(ctx, "media", "update_media_session", state(sort, s))
}

// Kick removes a participant from the room.
func (c *Client) Kick(ctx context.Context, who string) error {
	return c.Act(ctx, "moderation", "kick", map[string]any{"target": who})
}

// Unpublish ends a publication.
func (c *Client) Unpublish(ctx context.Context, sort string) error {
	return c.loop.Do(ctx, func() {
		c.closePeer(Session{c.self.ID, sort})
		c.command("unpublish", map[string]any{"media_session_type": sort})
	})
}

func state(sort string, s State) map[string]any {
	return map[string]any{
		"media_session_type":  sort,
		"media_session_state": map[string]any{"audio": s.Audio, "video": s.Video, "video_settings": 2},
	}
}

// Self returns the client's own participant.
func (c *Client) Self(ctx context.Context) (p Person, err error) {
	return p, c.loop.Read(ctx, func() { p = c.self })
}

// People returns the other participants.
func (c *Client) People(ctx context.Context) (all []Person, err error) {
	err = c.loop.Read(ctx, func() {
		for _, p := range c.people {
			all = append(all, *p)
		}
	})
	return all, err
}

// Leave leaves as real clients do: it unpublishes, and then closes the connection.
func (c *Client) Leave(ctx context.Context) error {
	err := c.loop.Do(ctx, func() {
		for s := range c.links {
			if s.Who == c.self.ID {
				c.command("unpublish", map[string]any{"media_session_type": s.Sort})
			}
		}
		if !c.cfg.Web {
			c.command("unpublish", map[string]any{"media_session_type": "screen"}) // even if it is not sharing the screen
		}
	})
	c.loop.Close()
	return err
}

// Close drops the connection without a close frame, and waits for the client's goroutines to exit.
func (c *Client) Close() { c.loop.Stop() }
