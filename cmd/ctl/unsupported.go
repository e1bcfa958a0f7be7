package ctl

import (
	"context"

	"dragoman/dialects/admin"
)

// Unsupported returns the requests that the node has refused as unknown or unsupported.
func (c *Client) Unsupported(ctx context.Context) (admin.UnsupportedReport, error) {
	var out admin.UnsupportedReport
	err := c.getStatus(ctx, "/api/v1/unsupported", &out)
	return out, err
}
