package client

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
)

// Entry is something that happened to the client. The kinds:
//
//	self closed                       the connection
//	welcome room error                the room
//	joined left status                somebody; Text of left is soft or hard
//	chat whisper typing               talk; Text is what was said
//	sent delivered seen               how a message of ours fares; Text is its Mid
//	conference                        Text is its id
//	offer answer bye                  calls; Text of bye is the reason
//	ringing call lost                 somebody calls; a call is connected; its transport failed
//	talking                           Text is true or false
//	screen screen-gone                a screen of somebody
//	viewer viewer-gone                somebody looks at ours
//	channel                           any other document of a data channel
//	dropped                           events of peers that came too fast
type Entry struct {
	Kind string
	From string // session id; empty: the server
	Name string // what From calls itself, as far as it is known
	Text string
	Doc  json.RawMessage // the document, where there is one
}

// String returns the entry on one line.
func (e Entry) String() string {
	return strings.TrimSpace(fmt.Sprintf("%s %s %q", e.Kind, e.Name, e.Text))
}

// keptEntries is how many entries are kept; older ones are forgotten.
const keptEntries = 10_000

// note logs an entry.
func (c *Client) note(e Entry) {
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

// Wait waits until something has happened for which wanted holds, or returns at
// once when it has happened already. wanted must not call the client.
func (c *Client) Wait(ctx context.Context, wanted func(Entry) bool) (Entry, error) {
	if c.loop.Context().Err() != nil {
		return Entry{}, ErrClosed
	}
	return c.log.Wait(ctx, wanted)
}

// Saw waits for an entry of a kind that comes from somebody of that name and has
// that text. Empty name and text match any.
func (c *Client) Saw(ctx context.Context, kind, name, text string) (Entry, error) {
	e, err := c.Wait(ctx, func(e Entry) bool {
		return e.Kind == kind && (name == "" || e.Name == name) && (text == "" || e.Text == text)
	})
	if err != nil {
		err = fmt.Errorf("wait for %s from %q with %q: %w", kind, name, text, err)
	}
	return e, err
}
