package client

import (
	"context"
	"encoding/json"
	"time"
)

// Group is a breakout room.
type Group struct {
	ID   string `json:"id,omitempty"` // chosen by the server
	Name string `json:"name"`
	// Assignments holds the IDs of the participants for StartBreakouts. The server does not report them.
	Assignments []string `json:"assignments"`
}

// Breakouts is the server's announcement of breakout rooms.
type Breakouts struct {
	Rooms      []Group   `json:"rooms"`
	Expires    time.Time `json:"expires"`    // zero: no limit
	Assignment string    `json:"assignment"` // the ID of the client's group; empty for the main room
}

// StartBreakouts opens breakout rooms. A duration of 0 sets no limit.
func (c *Client) StartBreakouts(ctx context.Context, groups []Group, duration time.Duration) error {
	f := map[string]any{"strategy": "manual", "rooms": groups}
	if duration > 0 {
		f["duration"] = int64(duration / time.Second)
	}
	return c.Act(ctx, "breakout", "start", f)
}

// StopBreakouts closes the breakout rooms.
func (c *Client) StopBreakouts(ctx context.Context) error { return c.Act(ctx, "breakout", "stop", nil) }

// WaitBreakouts returns the first announcement of breakout rooms on this connection. Only a client with
// LaterProtocol, or with a ticket for a breakout room, receives one; the server moves any other by itself.
func (c *Client) WaitBreakouts(ctx context.Context) (b Breakouts, err error) {
	m, err := c.Wait(ctx, func(m Message) bool { return m.Namespace == "breakout" && m.Name == "started" })
	if err == nil {
		err = json.Unmarshal(m.Raw, &b)
	}
	return b, err
}

// StartIn is Start for a breakout room.
func (r REST) StartIn(ctx context.Context, room, group, resumption string) (Pass, error) {
	return r.start(ctx, "/rooms/"+room+"/start", map[string]any{"breakout_room": group}, resumption)
}

// StartInvitedIn requests a guest's ticket for a breakout room.
func (r REST) StartInvitedIn(ctx context.Context, at Place, password, group, resumption string) (Pass, error) {
	body := map[string]any{"breakout_room": group, "invite_code": at.Invite}
	if password != "" {
		body["password"] = password
	}
	return r.start(ctx, "/rooms/"+at.Room+"/start_invited", body, resumption)
}
