package client

import (
	"context"
	"time"

	"github.com/gorilla/websocket"

	"dragoman/bridge"
	"dragoman/dialects/asn/rose"
	"dragoman/dialects/internal/clientloop"
)

// Client is one connection to the server. Its methods may be called from any
// goroutine.
type Client struct {
	cfg  Config
	loop *clientloop.Loop
	log  *clientloop.Log[Event]

	// Only the loop goroutine accesses the following fields.
	next      int64 // the last invokeID used
	open      map[int64]*pending
	self      string // party id
	session   bridge.Secret
	publish   string // publish id
	parties   map[string]*rose.ConferenceParty
	peerConns map[string]*peerConn          // by publish id or subscription id
	subs      map[subscriptionKey]*peerConn // a nil value while the subscribe call is pending
	sent      Media                         // the published media
	early     map[string][]rose.Value
}

// pending is a call that awaits its response.
type pending struct {
	op     rose.Operation
	result rose.Value
	done   chan error // capacity 1
}

// subscriptionKey identifies a subscription by publisher and source.
type subscriptionKey struct {
	party  string
	screen bool
}

// peerConn is one peer connection.
type peerConn struct {
	Negotiator
	id  string
	use Use
}

func start(cfg Config, ws *websocket.Conn) *Client {
	c := &Client{
		cfg: cfg, open: map[int64]*pending{}, parties: map[string]*rose.ConferenceParty{},
		peerConns: map[string]*peerConn{}, subs: map[subscriptionKey]*peerConn{}, early: map[string][]rose.Value{},
	}
	c.loop = clientloop.New(context.Background(), clientloop.Config{
		Frame: c.handleMessage, Ended: c.onEnded, Cleanup: c.closePeers, Tick: c.keepAlive, Interval: 10 * time.Second,
	})
	c.log = clientloop.NewLog(c.loop, maxLog, func(e Event) (kind, who string) { return e.Name, "" })
	c.loop.Start(ws)
	return c
}

func (c *Client) keepAlive() {
	if c.session != "" {
		c.invoke(rose.OpConferenceKeepAlive, &rose.ConferenceKeepAliveArgument{SessionToken: c.session}, new(rose.ConferenceKeepAliveResult))
	}
}

func (c *Client) onEnded(int) {
	for _, p := range c.open {
		p.done <- ErrClosed
	}
	c.logEvent(Event{Name: Disconnected})
}

func (c *Client) closePeers() {
	for _, l := range c.peerConns {
		l.Close()
	}
}

func (c *Client) write(m *rose.Message) {
	kind := websocket.TextMessage
	if c.cfg.Encoding == rose.BER {
		kind = websocket.BinaryMessage
	}
	c.loop.Write(kind, c.cfg.Encoding.Encode(m))
}

// invoke sends a call. It is called in the loop.
func (c *Client) invoke(id int64, argument, result rose.Value) *pending {
	op, _ := rose.Lookup(id, "")
	c.next++
	p := &pending{op: op, result: result, done: make(chan error, 1)}
	c.open[c.next] = p
	c.write(op.Call(c.next, argument))
	return p
}

// send sends an event. It is called in the loop.
func (c *Client) send(id int64, argument rose.Value) {
	op, _ := rose.Lookup(id, "")
	c.write(op.Call(rose.EventID, argument))
}

// Call invokes an operation and waits for its result. The error is a *Refusal if the server responds with an error
// or a reject.
func (c *Client) Call(ctx context.Context, id int64, argument, result rose.Value) error {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	var p *pending
	if err := c.loop.Do(ctx, func() { p = c.invoke(id, argument, result) }); err != nil {
		return err
	}
	select {
	case err := <-p.done:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// maxLog is the number of events that the log keeps; older ones are dropped.
const maxLog = 4096

// logEvent numbers an event and adds it to the log.
func (c *Client) logEvent(e Event) {
	e.N = c.log.Count() + 1
	if e.Argument != nil {
		e.JSON = rose.JSON.Marshal(e.Argument)
	}
	c.log.Add(e)
}

// Wait returns the first event of the log that matches, and waits if there is none yet. It returns
// ErrClosed if the connection ends without one. If ctx ends, the error wraps ctx.Err(), names match and the calling
// line, and lists the types of the last messages.
func (c *Client) Wait(ctx context.Context, match func(Event) bool) (Event, error) {
	return c.log.Wait(ctx, match)
}

// Log returns the events so far.
func (c *Client) Log(ctx context.Context) ([]Event, error) { return c.log.Events(ctx) }
