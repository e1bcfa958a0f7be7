// Package ctl is the client of the admin API, for the command line and for
// tests.
package ctl

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	"dragoman/bridge"
	"dragoman/dialects/admin"
)

// Client sends requests to the admin listener of one node.
type Client struct {
	Base string        // http://127.0.0.1:9090
	Key  bridge.Secret // may be empty
	HTTP *http.Client  // nil selects a client with a timeout of 10 s
}

// A Refusal is an error response from the node.
type Refusal struct {
	Status  int
	Message string // suitable for display
}

// Error implements error.
func (r *Refusal) Error() string { return r.Message }

// Unreachable is the error for a request that got no response.
type Unreachable struct {
	Base string
	Err  error
}

// Error implements error.
func (u *Unreachable) Error() string {
	return fmt.Sprintf("cannot connect to a node at %s: %v", u.Base, u.Err)
}

// Unwrap returns the cause.
func (u *Unreachable) Unwrap() error { return u.Err }

// Rooms lists the rooms, except unlisted ones.
func (c *Client) Rooms(ctx context.Context) ([]admin.Room, error) {
	var out struct{ Rooms []admin.Room }
	err := c.Do(ctx, http.MethodGet, "/api/v1/rooms", nil, &out)
	return out.Rooms, err
}

// AllRooms is Rooms with the unlisted rooms that run.
func (c *Client) AllRooms(ctx context.Context) ([]admin.Room, error) {
	var out struct{ Rooms []admin.Room }
	err := c.Do(ctx, http.MethodGet, "/api/v1/rooms?unlisted=true", nil, &out)
	return out.Rooms, err
}

// Room returns a room with its participants.
func (c *Client) Room(ctx context.Context, name string) (out admin.Room, err error) {
	return out, c.Do(ctx, http.MethodGet, roomPath(name), nil, &out)
}

// Departed returns the participants who have left a room's current meeting, oldest first.
func (c *Client) Departed(ctx context.Context, room string) ([]admin.Departed, error) {
	var out admin.Room
	err := c.Do(ctx, http.MethodGet, roomPath(room)+"?departed=true", nil, &out)
	return out.Departed, err
}

// Create creates a room.
func (c *Client) Create(ctx context.Context, s admin.Spec) (out admin.Room, err error) {
	return out, c.Do(ctx, http.MethodPost, "/api/v1/rooms", s, &out)
}

// Close closes a room and disconnects its participants.
func (c *Client) Close(ctx context.Context, name string) error {
	return c.Do(ctx, http.MethodDelete, roomPath(name), nil, nil)
}

// Kick removes a participant from a room.
func (c *Client) Kick(ctx context.Context, room string, k admin.Kick) error {
	return c.Do(ctx, http.MethodPost, roomPath(room)+"/kick", k, nil)
}

// Mute asks participants to mute a track, or force-mutes it.
func (c *Client) Mute(ctx context.Context, room string, m admin.Mute) error {
	return c.Do(ctx, http.MethodPost, roomPath(room)+"/mute", m, nil)
}

// Lock locks a room, or unlocks it if on is false.
func (c *Client) Lock(ctx context.Context, room string, on bool) error {
	return c.Do(ctx, http.MethodPost, roomPath(room)+"/lock", admin.Lock{On: on}, nil)
}

// Failures returns the clients that the node has recently refused or lost, the newest first.
func (c *Client) Failures(ctx context.Context) ([]admin.FailedConnection, error) {
	var out struct{ Failures []admin.FailedConnection }
	err := c.Do(ctx, http.MethodGet, "/api/v1/failures", nil, &out)
	return out.Failures, err
}

// ChangePasswords changes the passwords of a room that Create has created.
func (c *Client) ChangePasswords(ctx context.Context, room string, p admin.Passwords) error {
	return c.Do(ctx, http.MethodPost, roomPath(room)+"/passwords", p, nil)
}

// Move invites a participant to another room, or moves it there.
func (c *Client) Move(ctx context.Context, room string, m admin.Move) error {
	return c.Do(ctx, http.MethodPost, roomPath(room)+"/move", m, nil)
}

// Card returns how to join a room from each dialect.
func (c *Client) Card(ctx context.Context, name string) (admin.Card, error) {
	var out admin.Card
	err := c.Do(ctx, http.MethodGet, roomPath(name)+"/card", nil, &out)
	return out, err
}

// Nodes lists the nodes of the cluster with all their rooms. The list is empty if there is no cluster.
func (c *Client) Nodes(ctx context.Context) ([]admin.Node, error) {
	var out struct{ Nodes []admin.Node }
	err := c.Do(ctx, http.MethodGet, "/api/v1/nodes?unlisted=true", nil, &out)
	return out.Nodes, err
}

// Drain starts the drain of a node, or cancels it if on is false. An empty name means the node at c.Base. Drain
// does not wait for the drain to finish.
func (c *Client) Drain(ctx context.Context, node string, on bool) error {
	return c.Do(ctx, http.MethodPost, "/api/v1/nodes/drain", admin.Drain{Node: node, On: on}, nil)
}

// Reload makes the node reload its configuration.
func (c *Client) Reload(ctx context.Context) (out admin.Reloaded, err error) {
	return out, c.Do(ctx, http.MethodPost, "/api/v1/nodes/reload", struct{}{}, &out)
}

// Pending returns the configuration keys that have changed since the node loaded them.
func (c *Client) Pending(ctx context.Context) (out admin.Pending, err error) {
	return out, c.Do(ctx, http.MethodGet, "/api/v1/nodes/pending", nil, &out)
}

// Peerings lists the configured LiveKit servers and the rooms that are federated with them.
func (c *Client) Peerings(ctx context.Context) (servers []string, all []admin.Peering, err error) {
	var out struct {
		Servers  []string
		Peerings []admin.Peering
	}
	err = c.Do(ctx, http.MethodGet, "/api/v1/peerings", nil, &out)
	return out.Servers, out.Peerings, err
}

// Peer federates a room with the room theirs on a LiveKit server. If theirs is empty, livekit[].room determines
// the name.
func (c *Client) Peer(ctx context.Context, room, server, theirs string) error {
	return c.Do(ctx, http.MethodPost, roomPath(room)+"/peerings", admin.Peer{Server: server, Theirs: theirs}, nil)
}

// Unpeer ends a room's federation with a LiveKit server.
func (c *Client) Unpeer(ctx context.Context, room, server string) error {
	return c.Do(ctx, http.MethodDelete, roomPath(room)+"/peerings/"+url.PathEscape(server), nil, nil)
}

// Health requests livez, readyz or startupz. If the check fails, the error is a Refusal with the node's reason.
func (c *Client) Health(ctx context.Context, path string) error {
	return c.Do(ctx, http.MethodGet, "/"+path, nil, nil)
}

func roomPath(name string) string { return "/api/v1/rooms/" + url.PathEscape(name) }

// maxResponse is the maximum number of bytes read from a response.
const maxResponse = 32 << 20

// Do sends an arbitrary request. path starts at the root; in and out may be nil. The error is a *Refusal, an
// *Unreachable, or an error in encoding the request or decoding the response.
func (c *Client) Do(ctx context.Context, method, path string, in, out any) error {
	var body io.Reader
	if in != nil {
		data, err := json.Marshal(in)
		if err != nil {
			return err
		}
		body = bytes.NewReader(data)
	}
	r, err := http.NewRequestWithContext(ctx, method, strings.TrimSuffix(c.Base, "/")+path, body)
	if err != nil {
		return err
	}
	if in != nil {
		r.Header.Set("Content-Type", "application/json")
	}
	if c.Key != "" {
		r.Header.Set("Authorization", "Bearer "+string(c.Key))
	}
	client := c.HTTP
	if client == nil {
		client = &http.Client{Timeout: 10 * time.Second, Transport: &http.Transport{DisableKeepAlives: true}}
	}
	resp, err := client.Do(r)
	if err != nil {
		return &Unreachable{c.Base, err}
	}
	defer resp.Body.Close()
	data, err := io.ReadAll(io.LimitReader(resp.Body, maxResponse))
	if err != nil {
		return &Unreachable{c.Base, err}
	}
	if resp.StatusCode >= http.StatusBadRequest {
		return refusal(resp.StatusCode, data)
	}
	if out == nil {
		return nil
	}
	if err := json.Unmarshal(data, out); err != nil {
		return fmt.Errorf("the response from %s is not from the admin API: %w", c.Base, err)
	}
	return nil
}

func refusal(status int, data []byte) error {
	var f struct{ Error struct{ Message string } }
	if json.Unmarshal(data, &f) == nil && f.Error.Message != "" {
		return &Refusal{status, f.Error.Message}
	}
	if text := strings.TrimSpace(string(data)); text != "" && len(text) < 200 {
		return &Refusal{status, text}
	}
	return &Refusal{status, http.StatusText(status)}
}
