package ctl

import (
	"context"
	"net/http"

	"dragoman/dialects/admin"
)

// RecordingLink creates a link to a recording's player.
func (c *Client) RecordingLink(ctx context.Context, id string, in admin.RecordingLinkRequest) (out admin.Link, err error) {
	err = c.Do(ctx, http.MethodPost, recordingPath(id)+"/links", in, &out)
	return out, err
}

// RevokeRecordingLink revokes one link to a recording.
func (c *Client) RevokeRecordingLink(ctx context.Context, id, key string) error {
	return c.Do(ctx, http.MethodPost, recordingPath(id)+"/links/revoke", admin.Link{Key: key}, nil)
}

// RevokeRecordingLinks revokes all links that a recording has so far.
func (c *Client) RevokeRecordingLinks(ctx context.Context, id string) error {
	return c.Do(ctx, http.MethodDelete, recordingPath(id)+"/links", nil, nil)
}
