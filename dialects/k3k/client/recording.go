package client

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
)

// StartRecording asks the server to record the room. The message recording/started follows.
func (c *Client) StartRecording(ctx context.Context) error {
	return c.Act(ctx, "recording", "start", nil)
}

// StopRecording stops the recording with the given id; see Message.RecordingID.
func (c *Client) StopRecording(ctx context.Context, id string) error {
	return c.Act(ctx, "recording", "stop", map[string]any{"recording_id": id})
}

// SetConsent gives or withdraws the consent to being recorded.
func (c *Client) SetConsent(ctx context.Context, consent bool) error {
	return c.Act(ctx, "recording", "set_consent", map[string]any{"consent": consent})
}

// RecordingID returns the id in recording/started, recording/stopped or join_success. It is empty if there is none.
func (m Message) RecordingID() string {
	var p struct {
		ID        string `json:"recording_id"`
		Recording struct {
			ID string `json:"recording_id"`
		} `json:"recording"`
	}
	if json.Unmarshal(m.Raw, &p) == nil && p.ID == "" {
		return p.Recording.ID
	}
	return p.ID
}

// Asset is a stored file of a room, such as a recording.
type Asset struct {
	ID       string `json:"id"`
	Filename string `json:"filename"`
}

// Assets returns the first page of a room's assets, newest first.
func (r REST) Assets(ctx context.Context, room string) (all []Asset, err error) {
	err = r.Do(ctx, http.MethodGet, "/rooms/"+room+"/assets", nil, &all)
	return all, err
}

// Download copies an asset to w.
func (r REST) Download(ctx context.Context, room, asset string, w io.Writer) error {
	path := "/rooms/" + room + "/assets/" + asset
	a, err := r.send(ctx, http.MethodGet, path, nil)
	if err != nil {
		return fmt.Errorf("GET %s: %w", path, err)
	}
	defer a.Body.Close()
	if a.StatusCode != http.StatusOK {
		return &Refusal{Status: a.StatusCode}
	}
	_, err = io.Copy(w, a.Body)
	return err
}
