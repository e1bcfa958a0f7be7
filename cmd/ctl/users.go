package ctl

import (
	"context"
	"net/http"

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
