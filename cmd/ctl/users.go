package ctl

import (
	"context"
	"net/http"
	"net/url"

	"dragoman/dialects/admin"
)

// Revoke ends a user's sessions on all nodes and invalidates the user's tokens.
func (c *Client) Revoke(ctx context.Context, q admin.Revoke) (admin.Revoked, error) {
	var out admin.Revoked
	err := c.Do(ctx, http.MethodPost, "/api/v1/users/revoke", q, &out)
	return out, err
}

// Restore undoes the latest revocation of a user's codes, links and PINs.
func (c *Client) Restore(ctx context.Context, q admin.Restore) (admin.Restored, error) {
	var out admin.Restored
	err := c.Do(ctx, http.MethodPost, "/api/v1/users/restore", q, &out)
	return out, err
}

// Users lists the users whose ID, name or address contains a text.
func (c *Client) Users(ctx context.Context, text string) (admin.Users, error) {
	var out admin.Users
	err := c.Do(ctx, http.MethodGet, "/api/v1/users?search="+url.QueryEscape(text), nil, &out)
	return out, err
}

// User returns the user with an ID or a mail address.
func (c *Client) User(ctx context.Context, user string) (admin.UserDetails, error) {
	var out admin.UserDetails
	err := c.Do(ctx, http.MethodGet, "/api/v1/users/"+url.PathEscape(user), nil, &out)
	return out, err
}

// TransferUser passes a user's meetings, rooms and recordings to another account.
func (c *Client) TransferUser(ctx context.Context, q admin.UserTransfer) (admin.UserTransferred, error) {
	var out admin.UserTransferred
	err := c.Do(ctx, http.MethodPost, "/api/v1/users/transfer", q, &out)
	return out, err
}
