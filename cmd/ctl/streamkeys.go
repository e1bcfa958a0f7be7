package ctl

import (
	"context"
	"net/http"
	"net/url"
	"strconv"

	"dragoman/dialects/admin"
)

const streamKeysPath = "/api/v1/stream-keys"

// CreateStreamKey creates a stream key. Only this response contains its secret.
func (c *Client) CreateStreamKey(ctx context.Context, in admin.StreamKeyRequest) (admin.StreamKey, error) {
	var key admin.StreamKey
	err := c.Do(ctx, http.MethodPost, streamKeysPath, in, &key)
	return key, err
}

// StreamKeys lists the stream keys of a room, or of all rooms if room is empty.
func (c *Client) StreamKeys(ctx context.Context, room string) ([]admin.StreamKey, error) {
	all := []admin.StreamKey{}
	for {
		var page admin.StreamKeys
		query := url.Values{"room": {room}, "offset": {strconv.Itoa(len(all))}}
		if err := c.Do(ctx, http.MethodGet, streamKeysPath+"?"+query.Encode(), nil, &page); err != nil {
			return nil, err
		}
		if all = append(all, page.Keys...); len(page.Keys) == 0 || len(all) >= page.Total {
			return all, nil
		}
	}
}

// DeleteStreamKey deletes a stream key and ends its sessions.
func (c *Client) DeleteStreamKey(ctx context.Context, id string) error {
	return c.Do(ctx, http.MethodDelete, streamKeysPath+"/"+url.PathEscape(id), nil, nil)
}
