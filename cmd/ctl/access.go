package ctl

import (
	"context"
	"net/http"
	"net/url"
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

// Bans lists the bans of a room.
func (c *Client) Bans(ctx context.Context, room string) (admin.Bans, error) {
	var list admin.Bans
	err := c.Do(ctx, http.MethodGet, roomPath(room)+"/bans", nil, &list)
	return list, err
}

// LiftBan lifts one ban.
func (c *Client) LiftBan(ctx context.Context, room, id string) error {
	return c.Do(ctx, http.MethodDelete, roomPath(room)+"/bans/"+url.PathEscape(id), nil, nil)
}

// LiftBans lifts all bans in a room.
func (c *Client) LiftBans(ctx context.Context, room string) error {
	return c.Do(ctx, http.MethodDelete, roomPath(room)+"/bans", nil, nil)
}

// Link creates a link to a room.
func (c *Client) Link(ctx context.Context, room string, q admin.LinkRequest) (admin.Link, error) {
	var link admin.Link
	err := c.Do(ctx, http.MethodPost, roomPath(room)+"/links", q, &link)
	return link, err
}

// RevokeLink invalidates the link with the given key.
func (c *Client) RevokeLink(ctx context.Context, room, key string) error {
	return c.Do(ctx, http.MethodPost, roomPath(room)+"/links/revoke", admin.Link{Key: key}, nil)
}

// Admit admits or rejects a participant in a room's waiting room.
func (c *Client) Admit(ctx context.Context, room string, a admin.Admit) error {
	return c.Do(ctx, http.MethodPost, roomPath(room)+"/admit", a, nil)
}

// Grants lists who can enter a room.
func (c *Client) Grants(ctx context.Context, room string) ([]admin.Grant, error) {
	var list admin.Grants
	err := c.Do(ctx, http.MethodGet, roomPath(room)+"/grants", nil, &list)
	return list.Grants, err
}

// RevokeGrant revokes one of a room's grants and ends its sessions.
func (c *Client) RevokeGrant(ctx context.Context, room, id string) error {
	return c.Do(ctx, http.MethodDelete, roomPath(room)+"/grants/"+url.PathEscape(id), nil, nil)
}
