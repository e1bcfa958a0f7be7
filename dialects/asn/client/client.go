// Package client is a scripted signalling client for the asn dialect, in JSON or in BER. It behaves like the
// vendor's generated clients: it numbers its invokes, abandons a call after five seconds, sends keepalives, and
// subscribes to all media that other parties publish: camera and microphone in one subscription, a screen share in
// another.
//
// The package does not handle media. Config.Peers supplies the client's peer connections.
package client

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/gorilla/websocket"

	"dragoman/bridge"
	"dragoman/dialects/asn/rose"
	"dragoman/dialects/internal/clientloop"
)

// ErrClosed is returned once the connection has ended.
var ErrClosed = clientloop.ErrClosed

// callTimeout is how long a client waits for a response (PROTOCOL.md 2.3).
const callTimeout = 5 * time.Second

// Refusal is the error or the reject with which the server responded to a call.
type Refusal struct {
	Number  int64 // the error number; 0 for a reject
	Problem int64 // the problem code of a reject
	Text    string
}

// Error implements error.
func (r *Refusal) Error() string {
	if r.Number == 0 {
		return fmt.Sprintf("rejected, problem %d: %s", r.Problem, r.Text)
	}
	return fmt.Sprintf("error %d: %s", r.Number, r.Text)
}

// Media is a set of media types that are published or received.
type Media struct{ Audio, Video, Screen bool }

// Use describes the purpose of a peer connection.
type Use struct {
	Publish bool
	Party   string // the publisher's party ID, unless Publish is set
	Screen  bool   // carries the screen share instead of camera and microphone
}

// A Negotiator is the client's side of one peer connection.
type Negotiator interface {
	// Offer is called on the publishing peer connection, which is to send m. The sections give the media type of
	// each m-line; if they are nil, the rule of PROTOCOL.md 11.2 applies.
	Offer(ctx context.Context, m Media) (offer string, sections []rose.MediaSection, err error)
	Accept(ctx context.Context, answer string) error
	// Answer is called for subscriptions.
	Answer(ctx context.Context, offer string) (answer string, err error)
	AddCandidate(text, mid string, index int) error
	// OnCandidate sets the callback for local ICE candidates; an empty text signals the end of candidates. It is
	// called before the other methods. A Negotiator without trickle ICE need not use the callback.
	OnCandidate(func(text, mid string, index int))
	Close()
}

// Config configures a client.
type Config struct {
	URL      string            // ws:// or wss:// URL of the conference instance
	Dialer   *websocket.Dialer // nil: websocket.DefaultDialer
	Encoding rose.Encoding
	// Peers creates the client's side of a peer connection. If it is nil, the client has no media and does not
	// join as a publisher.
	Peers func(ctx context.Context, u Use) (Negotiator, error)
}

// Ticket holds the parameters of a join.
type Ticket struct {
	Conference   string
	Name         string
	Token        bridge.Secret // empty for a guest
	Session      bridge.Secret // session token of the party to take over, if any
	Capabilities []int64       // nil: audio, video and screen
	Properties   []rose.StringPair
	Password     bridge.Secret // the room's password or invitation code, if it requires one
}

// Token requests a token for a user account from the instance at the http:// or https:// URL base.
func Token(ctx context.Context, h *http.Client, base, user, password, conference string) (bridge.Secret, error) {
	a := rose.RequestAuthTokenArgument{}
	if conference != "" {
		a.ConferenceID = &conference
	}
	var r rose.RequestAuthTokenResult
	err := Post(ctx, h, base, user, password, "asnRequestAuthToken", &a, &r)
	return r.Token, err
}

// Post calls an operation over HTTP.
func Post(ctx context.Context, h *http.Client, base, user, password, operation string, argument, result rose.Value) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, base+"/rest/"+operation, bytes.NewReader(rose.JSON.Marshal(argument)))
	if err != nil {
		return err
	}
	req.Header.Set("Content-Type", "application/json")
	if user != "" {
		req.SetBasicAuth(user, password)
	}
	if h == nil {
		h = http.DefaultClient
	}
	resp, err := h.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	const most = 4 << 20
	body, err := io.ReadAll(io.LimitReader(resp.Body, most))
	if err != nil {
		return err
	}
	if resp.StatusCode == http.StatusOK {
		return rose.JSON.Unmarshal(body, result)
	}
	var e rose.RequestError
	if rose.JSON.Unmarshal(body, &e) == nil {
		return &Refusal{Number: e.ErrorDetail, Text: e.ErrorString}
	}
	return fmt.Errorf("%s: %s", operation, resp.Status)
}

// Dial connects without joining a conference.
func Dial(ctx context.Context, cfg Config) (*Client, error) {
	ws, err := clientloop.Dial(ctx, cfg.Dialer, cfg.URL, nil)
	if err != nil {
		return nil, err
	}
	return start(cfg, ws), nil
}

// Join connects and joins.
func Join(ctx context.Context, cfg Config, t Ticket) (*Client, error) {
	c, err := Dial(ctx, cfg)
	if err != nil {
		return nil, err
	}
	if err := c.join(ctx, t); err != nil {
		c.Kill()
		return nil, err
	}
	return c, nil
}

func (c *Client) join(ctx context.Context, t Ticket) error {
	caps := t.Capabilities
	if caps == nil {
		caps = []int64{int64(rose.CapabilityAudio), int64(rose.CapabilityVideo), int64(rose.CapabilityScreenShare)}
	}
	a := &rose.JoinConferenceArgument{
		ConferenceID: t.Conference, Contact: rose.ConferenceContact{DisplayName: t.Name}, Publisher: c.cfg.Peers != nil,
		Capabilities: rose.ConferenceCapabilities{ClientCapabilities: caps, CustomCapabilities: []rose.StringPair{}},
		Properties:   t.Properties,
	}
	if t.Token != "" {
		a.Token = &t.Token
	}
	if t.Password != "" {
		a.Password = &t.Password
	}
	if t.Session != "" {
		a.SessionToken = &t.Session
	}
	return c.Call(ctx, rose.OpJoinConference, a, new(rose.JoinConferenceResult))
}

// Self returns the client's own party, or nil if it has not joined.
func (c *Client) Self(ctx context.Context) (p *rose.ConferenceParty, err error) {
	err = c.loop.Read(ctx, func() {
		if x := c.parties[c.self]; x != nil {
			p = new(*x)
		}
	})
	return p, err
}

// Session returns the session token of the party.
func (c *Client) Session(ctx context.Context) (s bridge.Secret, err error) {
	return s, c.loop.Read(ctx, func() { s = c.session })
}

// Parties returns the other parties.
func (c *Client) Parties(ctx context.Context) (all []rose.ConferenceParty, err error) {
	err = c.loop.Read(ctx, func() {
		for id, p := range c.parties {
			if id != c.self {
				all = append(all, *p)
			}
		}
	})
	return all, err
}

// Configure changes the publishing settings of a party. An empty party ID means the client's own.
func (c *Client) Configure(ctx context.Context, party string, settings ...rose.MediaSetting) error {
	a := &rose.ConfigurePublishingArgument{Media: settings}
	if party != "" {
		a.PartyID = &party
	}
	var err error
	if a.SessionToken, err = c.Session(ctx); err != nil {
		return err
	}
	return c.Call(ctx, rose.OpConfigurePublishing, a, new(rose.ConfigurePublishingResult))
}

// Mute mutes or unmutes a media type of a party. An empty party ID means the client's own.
func (c *Client) Mute(ctx context.Context, party string, m rose.ConferenceMediaType, on bool) error {
	return c.Configure(ctx, party, rose.MediaSetting{MediaType: m, Muted: &on})
}

// Remove kicks a party.
func (c *Client) Remove(ctx context.Context, party, reason string) error {
	s, err := c.Session(ctx)
	if err != nil {
		return err
	}
	a := &rose.RemovePartyArgument{SessionToken: s, PartyID: party}
	if reason != "" {
		a.Reason = &reason
	}
	return c.Call(ctx, rose.OpRemoveParty, a, new(rose.RemovePartyResult))
}

// Leave leaves the conference and closes the connection.
func (c *Client) Leave(ctx context.Context) error {
	s, err := c.Session(ctx)
	if err != nil {
		return err
	}
	err = c.Call(ctx, rose.OpLeaveConference, &rose.LeaveConferenceArgument{SessionToken: s}, new(rose.LeaveConferenceResult))
	c.loop.Close()
	return err
}

// Kill drops the connection without a close handshake, and returns when all of the client's goroutines have ended.
// The party stays in the room until its keepalive deadline.
func (c *Client) Kill() { c.loop.Stop() }

// Event is a server event or one of the client's own events.
type Event struct {
	N        int    // counts from 1
	Name     string // the operation's name, or Joined, Negotiated or Disconnected
	Argument rose.Value
	JSON     json.RawMessage
	Use      Use // set for Negotiated
}

// Names of the client's own events.
const (
	Joined       = "joined"       // Argument is the result of the join
	Negotiated   = "negotiated"   // a subscription was offered and answered
	Disconnected = "disconnected" // always the last event
)
