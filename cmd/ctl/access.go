package ctl

import (
	"context"
	"net/http"
	"time"

	"dragoman/dialects/admin"
)

// Invite creates an invitation code for a room.
func (c *Client) Invite(ctx context.Context, room string, validFor time.Duration) (admin.Invite, error) {
	var invite admin.Invite
	err := c.Do(ctx, http.MethodPost, roomPath(room)+"/invites", admin.InviteRequest{ValidFor: validFor.String()}, &invite)
	return invite, err
}

// RevokeInvite invalidates an invitation code.
func (c *Client) RevokeInvite(ctx context.Context, room, code string) error {
	return c.Do(ctx, http.MethodPost, roomPath(room)+"/invites/revoke", admin.Invite{Code: code}, nil)
}

// LiftBans lifts all bans in a room.
func (c *Client) LiftBans(ctx context.Context, room string) error {
	return c.Do(ctx, http.MethodDelete, roomPath(room)+"/bans", nil, nil)
}
