package ctl

import (
	"context"
	"net/http"

	"dragoman/dialects/admin"
)

// Unsupported returns the requests that the node has refused as unknown or unsupported.
func (c *Client) Unsupported(ctx context.Context) (admin.UnsupportedReport, error) {
	var out admin.UnsupportedReport
	err := c.Do(ctx, http.MethodGet, "/api/v1/unsupported", nil, &out)
	return out, err
}
