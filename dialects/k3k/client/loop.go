package client

import (
	"context"
	"encoding/json"
	"slices"
	"strings"

	"github.com/gorilla/websocket"

	"dragoman/dialects/internal/clientloop"
)

// Client is one connection to the server. Its methods may be called from any
// goroutine.
type Client struct {
	cfg  Config
	loop *clientloop.Loop
	log  *clientloop.Log[Message]

	// Only the loop accesses the following fields.
	self   Person
	people map[string]*Person
	flags  map[Session]State  // as last received; Mustang does not clear them
	tiles  map[Session]func() // cancels the subscription to each session; deleted on webrtc_down
	links  map[Session]Negotiator
	listen []*waiter
	first  []<-chan struct{} // one per subscription that join_success has caused; closed when it is up or has failed
}

// waiter is a listener for a future message, like those of the real clients.
type waiter struct {
	name  string // if set, the first message of this name consumes the waiter, even if it does not match
	match func(Message) bool
	found chan Message // capacity 1
	next  *waiter      // starts listening when this waiter has matched; may be nil
}

func start(cfg Config, ws *websocket.Conn) *Client {
	c := &Client{cfg: cfg, people: map[string]*Person{}, flags: map[Session]State{}, tiles: map[Session]func(){}, links: map[Session]Negotiator{}}
	c.loop = clientloop.New(context.Background(), clientloop.Config{Frame: c.onFrame, Ended: c.ended, Cleanup: c.closePeers})
	c.log = clientloop.NewLog(c.loop, maxLog, Message.describe)
	c.loop.Start(ws)
	return c
}

func (c *Client) ended(closeCode int) {
	c.dispatch(Message{Name: Disconnected, Code: closeCode})
	for _, w := range c.listen {
		close(w.found)
	}
}

func (c *Client) closePeers() {
	for s := range c.links {
		c.closePeer(s)
	}
}

// runInLoop is Loop.Do, but skips f if ctx has ended by the time the loop gets to it.
func (c *Client) runInLoop(ctx context.Context, f func()) error {
	err := context.Canceled
	if lost := c.loop.Do(ctx, func() {
		if err = ctx.Err(); err == nil {
			f()
		}
	}); lost != nil {
		return lost
	}
	return err
}

func (c *Client) write(v any) {
	data, err := json.Marshal(v)
	if err != nil {
		c.loop.Break()
		return
	}
	c.loop.Write(websocket.TextMessage, data)
}

// command sends a command of the media namespace. It must be called in the loop.
func (c *Client) command(action string, fields map[string]any) {
	fields["action"] = action
	c.write(map[string]any{"namespace": "media", "payload": fields})
}

// maxLog is the number of messages that the log retains.
const maxLog = 4096

// describe returns the type of a message, such as "control joined" or "media error invalid_sdp_offer".
func (m Message) describe() (kind, who string) {
	return strings.TrimSpace(m.Namespace + " " + m.Name + " " + m.Error), ""
}

// dispatch logs a message and delivers it to the waiters.
func (c *Client) dispatch(m Message) {
	c.log.Add(m)
	var next []*waiter
	c.listen = slices.DeleteFunc(c.listen, func(w *waiter) bool {
		if w.name != "" && w.name != m.Name {
			return false
		}
		match := w.match(m)
		if match {
			w.found <- m
			if w.next != nil {
				next = append(next, w.next)
			}
		}
		return match || w.name != "" // a one-shot waiter is also lost to a message about another participant
	})
	c.listen = append(c.listen, next...)
}

// Wait returns the first message of the log that matches, and waits if there is none yet. It returns
// ErrClosed if the connection ends without one. If ctx ends, the error wraps ctx.Err(), names match and the calling
// line, and lists the types of the last messages.
func (c *Client) Wait(ctx context.Context, match func(Message) bool) (Message, error) {
	return c.log.Wait(ctx, match)
}

func (w *waiter) wait(ctx context.Context) (Message, error) {
	select {
	case m, ok := <-w.found:
		if !ok {
			return m, ErrClosed
		}
		return m, nil
	case <-ctx.Done():
		return Message{}, ctx.Err()
	}
}

// Log returns the messages so far.
func (c *Client) Log(ctx context.Context) ([]Message, error) { return c.log.Events(ctx) }
