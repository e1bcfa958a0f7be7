package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/gorilla/websocket"

	"dragoman/dialects/internal/clientloop"
)

type object = map[string]any

// Client is one connection to the server. Its methods may be called from any
// goroutine.
type Client struct {
	cfg    Config
	ticket Ticket
	loop   *clientloop.Loop
	log    *clientloop.Log[Event]

	// Only the loop accesses the following fields.
	members map[string]Member
	stopped map[string]bool       // members that stopped while get_info was pending; otherwise nil
	own     map[string]bool       // sessions of this client
	links   map[string]Negotiator // by the client's session ID
	listens map[string]string     // the listening session of each publisher; empty while it is being created
	early   map[string]bool       // sessions that ended before the response to their create arrived
	pending map[int]chan reply
	last    int // the last tid used
}

// reply is the result of a request.
type reply struct {
	data json.RawMessage
	err  error
}

// frame is any message of the server.
type frame struct {
	Class  string          `json:"class"`
	Cmd    string          `json:"cmd"`
	Result string          `json:"result"`
	Data   json.RawMessage `json:"data"`
	TID    int             `json:"tid"`
	ACK    int             `json:"ack"`
}

// The first tid of each real client is one more than these values.
const (
	erlTID = 1000
	webTID = 1001
)

func start(cfg Config, t Ticket, ws *websocket.Conn) *Client {
	c := &Client{
		cfg: cfg, ticket: t, last: erlTID,
		members: map[string]Member{}, own: map[string]bool{}, links: map[string]Negotiator{},
		listens: map[string]string{}, early: map[string]bool{}, pending: map[int]chan reply{},
	}
	if cfg.Web {
		c.last = webTID
	}
	c.loop = clientloop.New(context.Background(), clientloop.Config{Frame: c.onFrame, Ended: c.ended, Cleanup: c.closePeers})
	c.log = clientloop.NewLog(c.loop, maxLog, func(e Event) (kind, who string) { return e.Type, e.Member.User })
	c.loop.Start(ws)
	return c
}

func (c *Client) ended(closeCode int) {
	for _, ch := range c.pending {
		ch <- reply{err: ErrClosed}
	}
	c.logEvent(Event{Type: Disconnected, Code: closeCode})
}

func (c *Client) closePeers() {
	for id := range c.links {
		c.closePeer(id)
	}
}

// call is a request that was sent.
type call struct {
	path string
	ch   chan reply // capacity 1
}

// post sends a request. path is class/subclass/cmd.
func (c *Client) post(ctx context.Context, path string, data object) (call, error) {
	part := strings.Split(path, "/")
	q := call{path, make(chan reply, 1)}
	return q, c.loop.Do(ctx, func() {
		c.last++
		c.pending[c.last] = q.ch
		m := object{"class": part[0], "cmd": part[2], "data": data, "tid": c.last}
		if part[1] != "core" {
			m["subclass"] = part[1]
		}
		c.write(m)
	})
}

// wait waits for the response and decodes its data.
func (q call) wait(ctx context.Context, into any) error {
	select {
	case r := <-q.ch:
		if x, ok := errors.AsType[*Refusal](r.err); ok {
			x.Request = q.path
		}
		if r.err != nil || into == nil || r.data == nil {
			return r.err
		}
		return json.Unmarshal(r.data, into)
	case <-ctx.Done():
		return fmt.Errorf("%s: %w", q.path, ctx.Err())
	}
}

// Do sends a request (class/subclass/cmd), waits for the response, and decodes its data into into, which may be
// nil. An error response is returned as a *Refusal.
func (c *Client) Do(ctx context.Context, path string, data map[string]any, into any) error {
	q, err := c.post(ctx, path, data)
	if err != nil {
		return err
	}
	return q.wait(ctx, into)
}

func (c *Client) write(v any) {
	var data []byte
	var err error
	if c.cfg.Web {
		data, err = json.MarshalIndent(v, "", "\t") // the browser client indents its JSON
	} else {
		data, err = json.Marshal(v)
	}
	if err != nil {
		c.loop.Break()
		return
	}
	c.loop.Write(websocket.TextMessage, data)
}

// maxLog is the number of events that the log retains.
const maxLog = 4096

// logEvent numbers an event and logs it.
func (c *Client) logEvent(e Event) {
	e.N = c.log.Count() + 1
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

// Done returns a channel that is closed when the connection has ended and the client's goroutines have exited.
func (c *Client) Done() <-chan struct{} { return c.loop.Done() }
