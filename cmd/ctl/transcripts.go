package ctl

import (
	"context"
	"io"
	"net/http"
	"net/url"

	"dragoman/dialects/admin"
)

// TapMeeting starts or stops the tap of a room on all nodes.
func (c *Client) TapMeeting(ctx context.Context, room string, on bool) (admin.TapResult, error) {
	return c.Tap(ctx, admin.TapRequest{Selection: admin.Selection{Room: room}, On: on, Meeting: true})
}

// Tap starts or stops a tap.
func (c *Client) Tap(ctx context.Context, q admin.TapRequest) (admin.TapResult, error) {
	var out admin.TapResult
	err := c.Do(ctx, http.MethodPost, "/api/v1/transcripts", q, &out)
	return out, err
}

// DownloadTranscript copies a transcript from the node.
func (c *Client) DownloadTranscript(ctx context.Context, name string, to io.Writer) error {
	return c.download(ctx, "/api/v1/transcripts/"+url.PathEscape(name), to)
}
