package client

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
)

// Entry is an event in the client's log. The kinds are:
//
//	self closed            the connection opened or closed
//	welcome room error     a reply or update about the room
//	joined left status     a participant changed; Text of left is soft or hard
//	chat whisper typing    a chat message or typing indicator; Text is its content
//	sent delivered seen    a receipt for one of the client's messages; Text is its Mid
//	conference             a Conference document; Text is its id
//	offer answer bye       call signalling; Text of bye is the reason
//	ringing call lost      a call is ringing, has connected, or has lost its transport
//	talking                Text is true or false
//	screen screen-gone     another participant's screen share started or stopped
//	viewer viewer-gone     a participant started or stopped viewing the client's screen
//	channel                any other data channel document
//	dropped                peer events were dropped because the queue was full
type Entry struct {
	Kind string
	From string // session Id; empty for the server
	Name string // display name of From, if known
	Text string
	Doc  json.RawMessage // the received document, if any
}

// String returns the entry on one line.
func (e Entry) String() string {
	return strings.TrimSpace(fmt.Sprintf("%s %s %q", e.Kind, e.Name, e.Text))
}

// keptEntries is the capacity of the log. Older entries are evicted.
const keptEntries = 10_000

// record adds an entry to the log.
func (c *Client) record(e Entry) {
	if e.Name == "" && e.From != "" {
		e.Name = c.nameOf(e.From)
	}
	c.log.Add(e)
}

// Log returns the entries so far, or ErrClosed after Close.
func (c *Client) Log(ctx context.Context) ([]Entry, error) {
	if c.loop.Context().Err() != nil {
		return nil, ErrClosed
	}
	return c.log.Events(ctx)
}

// Wait returns the first entry for which wanted is true, and waits for one if necessary. wanted must not call the
// client's methods. If ctx ends, the error wraps ctx.Err(), names match and the calling
// line, and lists the types of the last messages.
func (c *Client) Wait(ctx context.Context, wanted func(Entry) bool) (Entry, error) {
	if c.loop.Context().Err() != nil {
		return Entry{}, ErrClosed
	}
	return c.log.Wait(ctx, wanted)
}

// Saw waits for an entry with the given kind, sender name and text. An empty name or text matches any.
func (c *Client) Saw(ctx context.Context, kind, name, text string) (Entry, error) {
	e, err := c.Wait(ctx, func(e Entry) bool {
		return e.Kind == kind && (name == "" || e.Name == name) && (text == "" || e.Text == text)
	})
	if err != nil {
		err = fmt.Errorf("wait for %s from %q with %q: %w", kind, name, text, err)
	}
	return e, err
}
