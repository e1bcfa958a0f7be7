package ctl

import (
	"context"
	"io"
	"net/http"
	"net/url"
	"strconv"

	"dragoman/bridge/recording"
	"dragoman/dialects/admin"
)

const recorderPath = "/api/v1/recorder"

func recordingPath(id string) string { return recorderPath + "/" + url.PathEscape(id) }

// StartRecording starts a recording of audio and video.
func (c *Client) StartRecording(ctx context.Context, in admin.StartRecording) (out admin.MediaRecording, err error) {
	err = c.Do(ctx, http.MethodPost, recorderPath, in, &out)
	return out, err
}

// ControlRecording stops, pauses, resumes or retries a recording.
func (c *Client) ControlRecording(ctx context.Context, id string, a recording.Action) (out admin.MediaRecording, err error) {
	err = c.Do(ctx, http.MethodPost, recordingPath(id)+"/"+string(a), struct{}{}, &out)
	return out, err
}

// Recording returns a recording.
func (c *Client) Recording(ctx context.Context, id string) (out admin.MediaRecording, err error) {
	err = c.Do(ctx, http.MethodGet, recordingPath(id), nil, &out)
	return out, err
}

// Recordings returns a page of recordings. It uses only Room, Running, Offset and Limit of the filter.
func (c *Client) Recordings(ctx context.Context, f recording.Filter) (out admin.MediaRecordings, err error) {
	err = c.Do(ctx, http.MethodGet, recorderPath+"?"+encodeFilter(f), nil, &out)
	return out, err
}

func encodeFilter(f recording.Filter) string {
	return url.Values{
		"room": {string(f.Room)}, "running": {strconv.FormatBool(f.Running)}, "offset": {strconv.Itoa(f.Offset)}, "limit": {strconv.Itoa(f.Limit)},
	}.Encode()
}

// DeleteRecording deletes a finished recording and its files.
func (c *Client) DeleteRecording(ctx context.Context, id string) error {
	return c.Do(ctx, http.MethodDelete, recordingPath(id), nil, nil)
}

// DownloadRecording copies one of a recording's files to a writer.
func (c *Client) DownloadRecording(ctx context.Context, id, name string, to io.Writer) error {
	return c.download(ctx, recordingPath(id)+"/files/"+url.PathEscape(name), to)
}

// UnsharedRecordings lists the recordings whose files only one node of a cluster has; "" is the client's node.
func (c *Client) UnsharedRecordings(ctx context.Context, node string) (out admin.MediaRecordings, err error) {
	err = c.Do(ctx, http.MethodGet, "/api/v1/recorder/unshared?node="+url.QueryEscape(node), nil, &out)
	return out, err
}

// MoveRecording moves a recording's files to the client's node.
func (c *Client) MoveRecording(ctx context.Context, id string) error {
	return c.Do(ctx, http.MethodPost, recordingPath(id)+"/move", struct{}{}, nil)
}
