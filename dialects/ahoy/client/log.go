package client

import (
	"context"
	"encoding/json"
)

// What the log has beside the messages of the server.
const (
	Answered     = "answered"     // an offer was answered; Use says which
	Failed       = "failed"       // an answer could not be made; Text says why
	Disconnected = "disconnected" // the connection is over; Code is of the close frame, 0: there was none
)

// Event is something that happened to the client.
type Event struct {
	N      int    // counts from 1
	Type   string // messageType, or one of the above
	Member Member // whom it is about; for chat: who said it
	Text   string // chat text without its wrapping, description, or the event of MEDIA_event
	Code   int    // of Disconnected
	Use    Use    // of Answered and Failed
	Raw    json.RawMessage
}

// maxLog is how many events are kept; older ones are forgotten.
const maxLog = 4096

// note numbers an event and logs it.
func (c *Client) note(e Event) {
	e.N = c.log.Count() + 1
	c.log.Add(e)
}

// Wait returns the first event of the log that matches, and waits if there is none yet. It returns
// ErrClosed if the connection ends without one.
func (c *Client) Wait(ctx context.Context, match func(Event) bool) (Event, error) {
	return c.log.Wait(ctx, match)
}

// Log returns the events so far.
func (c *Client) Log(ctx context.Context) ([]Event, error) { return c.log.Events(ctx) }

// OfType matches events of a type.
func OfType(kind string) func(Event) bool { return func(e Event) bool { return e.Type == kind } }
