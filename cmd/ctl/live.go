package ctl

import (
	"context"
	"net/http"
	"net/url"

	"dragoman/bridge/recording"
	"dragoman/dialects/admin"
)

const livePath = "/api/v1/live"

func liveStreamPath(id string) string { return livePath + "/" + url.PathEscape(id) }

func watchLinkPath(room string) string {
	return "/api/v1/rooms/" + url.PathEscape(room) + "/watch-link"
}

// StartLiveStream starts a room's live stream, or adds outputs to the running one.
func (c *Client) StartLiveStream(ctx context.Context, in admin.StartLiveStream) (out admin.LiveStream, err error) {
	err = c.Do(ctx, http.MethodPost, livePath, in, &out)
	return out, err
}

// ChangeLiveStream changes the outputs or the layout of a running stream.
func (c *Client) ChangeLiveStream(ctx context.Context, id string, in admin.LiveStreamChange) (out admin.LiveStream, err error) {
	err = c.Do(ctx, http.MethodPost, liveStreamPath(id)+"/change", in, &out)
	return out, err
}

// StopLiveStream stops a stream with all its outputs.
func (c *Client) StopLiveStream(ctx context.Context, id string) error {
	return c.Do(ctx, http.MethodPost, liveStreamPath(id)+"/stop", struct{}{}, nil)
}

// DeleteLiveStream deletes a finished stream and its HLS files.
func (c *Client) DeleteLiveStream(ctx context.Context, id string) error {
	return c.Do(ctx, http.MethodDelete, liveStreamPath(id), nil, nil)
}

// LiveStream returns a stream.
func (c *Client) LiveStream(ctx context.Context, id string) (out admin.LiveStream, err error) {
	err = c.Do(ctx, http.MethodGet, liveStreamPath(id), nil, &out)
	return out, err
}

// LiveStreams returns a page of streams. It uses only Room, Running, Offset and Limit of the filter.
func (c *Client) LiveStreams(ctx context.Context, f recording.Filter) (out admin.LiveStreams, err error) {
	err = c.Do(ctx, http.MethodGet, livePath+"?"+encodeFilter(f), nil, &out)
	return out, err
}

// WatchLink returns the link to a room's watch page.
func (c *Client) WatchLink(ctx context.Context, room string) (out admin.WatchLink, err error) {
	err = c.Do(ctx, http.MethodPost, watchLinkPath(room), struct{}{}, &out)
	return out, err
}

// RevokeWatchLink ends a room's watch link. WatchLink then returns another one.
func (c *Client) RevokeWatchLink(ctx context.Context, room string) error {
	return c.Do(ctx, http.MethodDelete, watchLinkPath(room), nil, nil)
}
