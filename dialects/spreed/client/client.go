// Package client is a scripted Spreed client: signalling as the original web
// client does it (PROTOCOL.md 12.1), without media. It is handed its
// peer connections, so it knows no WebRTC library; tests, scenarios and the load
// generator drive it.
//
// One goroutine owns all state. The methods of Client post into it and may be
// called from any goroutine.
package client

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"time"

	"github.com/gorilla/websocket"

	"dragoman/dialects/internal/clientloop"
	"dragoman/dialects/spreed/wire"
)

// Config is what a client needs to connect.
type Config struct {
	URL    string            // of the socket: ws://host/spreed/ws
	Dialer *websocket.Dialer // nil: a plain one
	Header http.Header       // of the handshake; may be nil
	Name   string            // shown to others; empty: none
	Ua     string            // empty: "Chrome 156"
	Peers  Peers             // makes peer connections; nil: none, offers are answered with Bye "usermedia"
	Pickup bool              // takes calls at once instead of ringing
	Idle   bool              // ignores Conference documents while in no call, as the iOS client does
}

// Bounds of a client.
const (
	connectTimeout = 5 * time.Second
	requestTimeout = 10 * time.Second
	silence        = 5 * time.Second          // nothing heard for so long: ask whether the server lives
	deadline       = 11500 * time.Millisecond // nothing heard for so long: it does not
	pickupTime     = 30 * time.Second         // an incoming call rings
	dialTime       = 35 * time.Second         // an outgoing call rings
	maxFrame       = 4 << 20                  // bytes
	peerBacklog    = 4096                     // events of peers that were not yet taken; more are dropped, and logged
)

// ErrClosed is returned when the client was closed, or lost its connection.
var ErrClosed = clientloop.ErrClosed

// Refused is an Error document.
type Refused struct{ Code, Message string }

// Error implements error.
func (r *Refused) Error() string { return "refused: " + r.Code + ": " + r.Message }

// Client is one Spreed client.
type Client struct {
	cfg  Config
	loop *clientloop.Loop
	log  *clientloop.Log[Entry]

	// What follows belongs to the loop.
	lastIid  int
	replies  map[string]chan<- reply
	heard    time.Time
	self     wire.Self
	selfSeen chan struct{}
	room     *room
	picture  string
	calls    map[string]*call
	lastCall int
	views    map[tokenKey]*tokenPeer // screens of others
	shares   map[tokenKey]*tokenPeer // who looks at ours
	screen   string                  // the token of our screen; empty: not shared
	screens  int
	lastID   int // of token connections
}

// room is the room that the client is in.
type room struct {
	kind, name, pin string
	conference      string
	users           map[string]wire.User
}

type reply struct {
	doc []byte
	err error
}

// Dial connects and waits until the server has told who the client is. The
// client lives until Close, or until ctx ends.
func Dial(ctx context.Context, cfg Config) (*Client, error) {
	if cfg.Dialer == nil {
		cfg.Dialer = &websocket.Dialer{HandshakeTimeout: connectTimeout}
	}
	if cfg.Ua == "" {
		cfg.Ua = "Chrome 156"
	}
	c := &Client{
		cfg: cfg, replies: map[string]chan<- reply{}, calls: map[string]*call{},
		views: map[tokenKey]*tokenPeer{}, shares: map[tokenKey]*tokenPeer{},
	}
	ws, err := c.dial(ctx, "")
	if err != nil {
		return nil, err
	}
	c.loop = clientloop.New(ctx, clientloop.Config{
		Frame: func(data []byte) { c.heard = time.Now(); c.frame(data) },
		Tick:  c.heartbeat, Interval: time.Second,
		Backlog: peerBacklog, Overflow: func() { c.note(Entry{Kind: "dropped"}) },
		Lost:    func(err error) { c.note(Entry{Kind: "closed", Text: err.Error()}) }, // calls go on until Reconnect
		Cleanup: c.closePeers,
	})
	c.log = clientloop.NewLog[Entry](c.loop, keptEntries)
	seen := make(chan struct{})
	c.selfSeen, c.heard = seen, time.Now()
	c.loop.Start(ws)
	if err := c.await(ctx, seen); err != nil {
		c.Close()
		return nil, fmt.Errorf("wait for Self: %w", err)
	}
	return c, nil
}

func (c *Client) await(ctx context.Context, seen <-chan struct{}) error {
	ctx, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	select {
	case <-seen:
		return nil
	case <-c.loop.Done():
		return ErrClosed
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (c *Client) dial(ctx context.Context, token string) (*websocket.Conn, error) {
	u, err := url.Parse(c.cfg.URL)
	if err != nil {
		return nil, err
	}
	if token != "" {
		u.RawQuery = url.Values{"t": {token}}.Encode()
	}
	ws, err := clientloop.Dial(ctx, c.cfg.Dialer, u.String(), c.cfg.Header)
	if err == nil {
		ws.SetReadLimit(maxFrame)
	}
	return ws, err
}

func (c *Client) closePeers() {
	for _, x := range c.calls {
		x.close()
	}
	c.closeTokens(c.views)
	c.closeTokens(c.shares)
}

// heartbeat asks a silent server whether it lives, and gives up on a dead one.
func (c *Client) heartbeat() {
	quiet := time.Since(c.heard)
	switch {
	case quiet >= deadline:
		c.loop.Break()
	case quiet >= silence:
		now := uint64(time.Now().UnixMilli())
		c.send(wire.Request{Type: wire.TypeAlive, Alive: &wire.Alive{Type: wire.TypeAlive, Alive: now}})
	}
}

// Close ends the client: peers are closed, the socket is dropped. It waits until
// all of it is gone.
func (c *Client) Close() { c.loop.Stop() }

// request sends a request and waits for what answers it.
func (c *Client) request(ctx context.Context, r wire.Request) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	answer := make(chan reply, 1)
	var iid string
	err := c.loop.Do(ctx, func() {
		iid = c.nextIid()
		r.Iid = iid
		c.replies[iid] = answer
		c.send(r)
	})
	if err != nil {
		return nil, err
	}
	select {
	case a := <-answer:
		return a.doc, a.err
	case <-c.loop.Done():
		return nil, ErrClosed
	case <-ctx.Done():
		_ = c.loop.Do(context.WithoutCancel(ctx), func() { delete(c.replies, iid) })
		return nil, fmt.Errorf("%s: no answer: %w", r.Type, ctx.Err())
	}
}

// send writes a request. That the socket is gone is found out by its reader.
func (c *Client) send(r wire.Request) {
	data, err := wire.Encode(r)
	if err == nil {
		_ = c.loop.TryWrite(websocket.TextMessage, data)
	}
}
