package ctl

import (
	"context"
	"net/http"

	"dragoman/dialects/admin"
)

// Breakouts returns the breakout rooms of a room. The list of groups is empty if none are open.
func (c *Client) Breakouts(ctx context.Context, room string) (out admin.Breakouts, err error) {
	err = c.Do(ctx, http.MethodGet, roomPath(room)+"/breakouts", nil, &out)
	return out, err
}

// OpenBreakouts opens breakout rooms, which replace any that are open.
func (c *Client) OpenBreakouts(ctx context.Context, room string, q admin.OpenBreakouts) (out admin.Breakouts, err error) {
	err = c.Do(ctx, http.MethodPost, roomPath(room)+"/breakouts", q, &out)
	return out, err
}

// AssignBreakout moves a participant to a breakout room, or back to the main room.
func (c *Client) AssignBreakout(ctx context.Context, room string, q admin.Assignment) error {
	return c.Do(ctx, http.MethodPost, roomPath(room)+"/breakouts/assign", q, nil)
}

// MessageBreakouts sends a notice to the main room and all breakout rooms.
func (c *Client) MessageBreakouts(ctx context.Context, room, text string) error {
	return c.Do(ctx, http.MethodPost, roomPath(room)+"/breakouts/message", admin.BreakoutMessage{Text: text}, nil)
}

// CloseBreakouts closes the breakout rooms of a room.
func (c *Client) CloseBreakouts(ctx context.Context, room string) error {
	return c.Do(ctx, http.MethodDelete, roomPath(room)+"/breakouts", nil, nil)
}
