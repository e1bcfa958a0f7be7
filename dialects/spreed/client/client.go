// Package client is a scripted Spreed client for tests, scenarios and the load generator. It signals like the
// original web client (PROTOCOL.md 12.1). The caller supplies the peer connections, so the package depends on no
// WebRTC library.
//
// One goroutine owns all state. The methods of Client post to it and may be called from any goroutine.
package client

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"time"

	"github.com/gorilla/websocket"

	"dragoman/dialects/internal/clientloop"
	"dragoman/dialects/spreed/wire"
)

// Config configures a Client.
type Config struct {
	URL    string            // WebSocket URL, such as ws://host/spreed/ws
	Dialer *websocket.Dialer // nil selects a default dialer
	Header http.Header       // handshake headers; may be nil
	Name   string            // display name; may be empty
	Ua     string            // user agent; the default is "Chrome 156"
	Peers  Peers             // creates peer connections; if nil, offers are answered with Bye "usermedia"
	Pickup bool              // accept calls immediately instead of ringing
	Idle   bool              // ignore Conference documents while not in a call, as the iOS client does
}

// Timeouts and limits of a client.
const (
	connectTimeout = 5 * time.Second
	requestTimeout = 10 * time.Second
	silence        = 5 * time.Second          // idle time after which the client sends Alive
	deadline       = 11500 * time.Millisecond // idle time after which the client drops the connection
	pickupTime     = 30 * time.Second         // how long an incoming call rings
	dialTime       = 35 * time.Second         // how long an outgoing call rings
	maxFrame       = 4 << 20                  // bytes
	peerBacklog    = 4096                     // queued peer events; further ones are dropped and logged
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

	// Only the loop accesses the following fields.
	lastIid  int
	replies  map[string]chan<- reply
	heard    time.Time
	self     wire.Self
	selfSeen chan struct{}
	room     *room
	picture  string
	calls    map[string]*call
	lastCall int
	views    map[tokenKey]*tokenPeer // screens that the client views
	shares   map[tokenKey]*tokenPeer // viewers of the client's screen
	screen   string                  // token of the client's screen; empty if it is not shared
	screens  int
	lastID   int // next _id of a token connection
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

// Dial connects and waits for the server's Self document. The client runs until Close is called or ctx is done.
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
		Frame: func(data []byte) { c.heard = time.Now(); c.onFrame(data) },
		Tick:  c.heartbeat, Interval: time.Second,
		Backlog: peerBacklog, Overflow: func() { c.record(Entry{Kind: "dropped"}) },
		Lost:    func(err error) { c.record(Entry{Kind: "closed", Text: err.Error()}) }, // calls continue until Reconnect
		Cleanup: c.closePeers,
	})
	c.log = clientloop.NewLog(c.loop, keptEntries, func(e Entry) (kind, who string) { return e.Kind, e.Name })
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
	header := http.Header{}
	if !c.cfg.Idle {
		header.Set("User-Agent", "Mozilla/5.0 (scripted Spreed client)")
	}
	maps.Copy(header, c.cfg.Header)
	ws, err := clientloop.Dial(ctx, c.cfg.Dialer, u.String(), header)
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

// heartbeat sends Alive to an idle server, and drops the connection if the server does not respond.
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

// Close closes the peers and the socket, and waits until the client has stopped.
func (c *Client) Close() { c.loop.Stop() }

// request sends a request and waits for the reply.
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
		return nil, fmt.Errorf("no reply to %s: %w", r.Type, ctx.Err())
	}
}

// send writes a request. It ignores write errors, because the read loop detects a closed socket.
func (c *Client) send(r wire.Request) {
	data, err := wire.Encode(r)
	if err == nil {
		_ = c.loop.TryWrite(websocket.TextMessage, data)
	}
}
