package ctl

import (
	"context"
	"net/http"

	"dragoman/dialects/admin"
)

// SetDialIn creates or changes a room's dial-in number, and returns it.
func (c *Client) SetDialIn(ctx context.Context, room string, q admin.DialInRequest) (admin.DialIn, error) {
	var out admin.DialIn
	err := c.Do(ctx, http.MethodPost, roomPath(room)+"/dial-in", q, &out)
	return out, err
}

// DeleteDialIn deletes a room's dial-in number.
func (c *Client) DeleteDialIn(ctx context.Context, room string) error {
	return c.Do(ctx, http.MethodDelete, roomPath(room)+"/dial-in", nil, nil)
}
