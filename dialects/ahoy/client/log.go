package client

import (
	"context"
	"encoding/json"
)

// Types of the client's own events, which the log has in addition to server messages.
const (
	Answered     = "answered"     // an offer was answered; Use describes it
	Failed       = "failed"       // an answer could not be created; Text has the error
	Disconnected = "disconnected" // the connection has ended; Code is the close code, or 0 without a close frame
)

// Event is a server message or one of the client's own events.
type Event struct {
	N      int    // counts from 1
	Type   string // messageType, or one of the above
	Member Member // the member concerned; for chat, the sender
	Text   string // chat text without its wrapping, description, or the event of MEDIA_event
	Code   int    // set for Disconnected
	Use    Use    // set for Answered and Failed
	Raw    json.RawMessage
}

// maxLog is the number of events that the log keeps; older ones are dropped.
const maxLog = 4096

// logEvent numbers an event and adds it to the log.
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

// OfType matches events of a type.
func OfType(kind string) func(Event) bool { return func(e Event) bool { return e.Type == kind } }
