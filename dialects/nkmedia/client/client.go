// Package client is a scripted signalling client of the NkMEDIA dialect. It imitates one of two real clients. The
// project's client (erl-client) requests SDPs with wait_reply and responds to events with ok. The vendor's browser
// client (web-client) calls conferences rooms, does not wait for its login, and responds to unknown events with an
// error.
//
// The client listens to every publisher of its conference, each on its own peer connection. The package handles no
// media: Config.Peers supplies the peer connections.
package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"

	"github.com/gorilla/websocket"

	"dragoman/dialects/internal/clientloop"
)

// ErrClosed is returned once the connection has ended.
var ErrClosed = clientloop.ErrClosed

// A Negotiator is the client's side of one peer connection. There is no renegotiation.
type Negotiator interface {
	// Offer creates the offer of a publishing session, and Accept applies its answer.
	Offer(ctx context.Context) (offer string, err error)
	Accept(ctx context.Context, answer string) error
	// Answer answers the offer of a listening session.
	Answer(ctx context.Context, offer string) (answer string, err error)
	Close() error
}

// Use is the purpose of a peer connection.
type Use struct {
	Publish bool
	Member  Member // the publisher to listen to; zero if Publish is set
}

// Config configures a client.
type Config struct {
	URL    string            // ws:// or wss://, any path
	Dialer *websocket.Dialer // nil: websocket.DefaultDialer
	Header http.Header       // headers of the upgrade request; may be nil
	// Peers creates the client's side of a peer connection. It may be called concurrently. If Peers is nil, the
	// client has no media and does not listen.
	Peers func(ctx context.Context, u Use) (Negotiator, error)
	// Blind disables listening to other publishers.
	Blind bool
	// Web imitates the browser client.
	Web bool
	// Mute imitates a hung client, which responds to neither events nor pings.
	Mute bool
}

// Ticket holds the credentials and the conference to join.
type Ticket struct {
	Conf    string // the conf_id
	User    string
	Pass    string
	Session string // the API session ID; if empty, the server chooses one
	// Password is the password of a room of another dialect. The field is a Dragoman extension.
	Password string
	Create   bool // create the conference if it does not exist
}

// Refusal is an error response from the server.
type Refusal struct {
	Request string // class/subclass/cmd
	Code    int    `json:"code"`
	Text    string `json:"error"`
}

// Error implements error.
func (r *Refusal) Error() string { return fmt.Sprintf("%s: %d %s", r.Request, r.Code, r.Text) }

// Error codes that this client checks for (PROTOCOL.md 12).
const (
	Unauthorized = 100030
	ConfExists   = 304002
)

// Roles of members.
const (
	Publisher = "publisher"
	Listener  = "listener"
)

// Member is a conference member as this client knows it.
type Member struct {
	ID   string `json:"session_id"`
	Role string `json:"role"`
	User string `json:"user_id"`
	Peer string `json:"peer_id"`
}

// Event is an entry of the client's log: a server event or a local one.
type Event struct {
	N        int    // counts from 1
	Subclass string // "conf" or "session"; empty for a local event
	Type     string // a server event's type, such as "started_member", or one of the constants below
	Obj      string
	Member   Member          // for started_member, stopped_member and Listening; for msglog_new_msg, only User is set
	Text     string          // the text of a message, or the reason for Failed
	Code     int             // the code of destroyed, or the close code of Disconnected (0 without a close frame)
	Session  string          // the client's own session, for Listening and Publishing
	Body     json.RawMessage // the body of a server event
}

// Types of local events.
const (
	Present      = "present"      // a member was already in the conference at the join
	Listening    = "listening"    // the client has answered a listening session's offer
	Publishing   = "publishing"   // the client has applied a publishing session's answer
	Failed       = "failed"       // a session could not be started, or a frame was invalid
	Disconnected = "disconnected" // the connection has ended; always the last event
)

// Join connects, logs in, creates the conference if t.Create is set, subscribes to its events and, unless
// cfg.Blind is set, listens to its publishers. It returns when the members are known. An error response from the
// server is returned as a *Refusal.
func Join(ctx context.Context, cfg Config, t Ticket) (*Client, error) {
	ws, err := clientloop.Dial(ctx, cfg.Dialer, cfg.URL, cfg.Header)
	if err != nil {
		return nil, err
	}
	c := start(cfg, t, ws)
	if err := c.join(ctx); err != nil {
		c.Close()
		return nil, err
	}
	return c, nil
}

func (c *Client) join(ctx context.Context) error {
	login := object{"user": c.ticket.User, "pass": c.ticket.Pass}
	if c.ticket.Session != "" {
		login["session_id"] = c.ticket.Session
	}
	create := object{"class": "sfu", "conf_id": c.ticket.Conf}
	if c.cfg.Web { // the browser client sends this command right after the login
		create = object{
			"class": "sfu", "backend": "nkmedia_janus", "room_id": c.ticket.Conf, "bitrate": 0,
			"audio_codec": "opus", "video_codec": "vp8",
		}
	}
	first, err := c.post(ctx, "core/user/login", login)
	if err != nil {
		return err
	}
	if !c.cfg.Web {
		if err := first.wait(ctx, nil); err != nil {
			return err
		}
	}
	if c.ticket.Create {
		second, err := c.post(ctx, c.conf("create"), create)
		if err == nil && c.cfg.Web {
			err = first.wait(ctx, nil)
		}
		if err == nil {
			err = second.wait(ctx, nil)
		}
		if r, ok := errors.AsType[*Refusal](err); err != nil && (!ok || r.Code != ConfExists) {
			return err
		}
	} else if c.cfg.Web {
		if err := first.wait(ctx, nil); err != nil {
			return err
		}
	}
	return c.loadMembers(ctx)
}

// loadMembers subscribes to the conference and then requests its members. In this order, no member is missed.
func (c *Client) loadMembers(ctx context.Context) error {
	// The subscription includes the chat only for a client that has requested the message log, even without success.
	_ = c.Do(ctx, c.conf("msglog_get"), c.withConf(object{}), nil)
	sub := object{"class": "media", "subclass": c.subclass(), "obj_id": c.ticket.Conf}
	if err := c.Do(ctx, "core/event/subscribe", sub, nil); err != nil {
		return err
	}
	// Events that follow the response may be handled before the list.
	if err := c.loop.Do(ctx, func() { c.stopped = map[string]bool{} }); err != nil {
		return err
	}
	var info struct {
		Members map[string]Member `json:"members"`
	}
	if err := c.Do(ctx, c.conf("get_info"), c.withConf(object{}), &info); err != nil {
		if r, ok := errors.AsType[*Refusal](err); ok && r.Code == Unauthorized && c.ticket.Password == "" {
			return c.loop.Do(ctx, func() { c.stopped = nil }) // a waiting room: the client may be admitted when it publishes
		}
		return err
	}
	return c.loop.Do(ctx, func() {
		for id, m := range info.Members {
			if m.ID = id; !c.stopped[id] {
				c.addMember(m, Present)
			}
		}
		c.stopped = nil
	})
}

// subclass returns the client's name for conferences.
func (c *Client) subclass() string {
	if c.cfg.Web {
		return "room"
	}
	return "conf"
}

func (c *Client) conf(cmd string) string { return "media/" + c.subclass() + "/" + cmd }

// withConf adds the conference ID and its password to the fields of a command.
func (c *Client) withConf(data object) object {
	data[c.subclass()+"_id"] = c.ticket.Conf
	if c.ticket.Password != "" {
		data["password"] = c.ticket.Password
	}
	return data
}
