// Package ctl is the client of the admin API, for the command line and for
// tests.
package ctl

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"sync/atomic"

	"dragoman/bridge"
	"dragoman/dialects/admin"
)

// Client sends requests to the admin listener of one node.
type Client struct {
	Base string        // http://127.0.0.1:9090
	Key  bridge.Secret // may be empty
	HTTP *http.Client  // nil selects a client that limits only the time to connect
	// Progress displays the wait for a slow request. It may be nil.
	Progress Progress

	sentChange atomic.Bool
}

// A Refusal is an error response from the node.
type Refusal struct {
	Status  int
	Message string // suitable for display
}

// Error implements error.
func (r *Refusal) Error() string { return r.Message }

func isUnknownPath(err error) bool {
	r, refused := errors.AsType[*Refusal](err)
	return refused && r.Message == "unknown API path"
}

// explainOldNode replaces the refusal of a request that the previous release lacks, which would read as a missing room or node.
func explainOldNode(err error) error {
	if isUnknownPath(err) {
		return errors.New("the node is too old for this command: send it to an upgraded node")
	}
	return err
}

// Rooms lists the rooms, except unlisted ones.
func (c *Client) Rooms(ctx context.Context) ([]admin.Room, error) {
	var out struct{ Rooms []admin.Room }
	err := c.getStatus(ctx, "/api/v1/rooms", &out)
	return out.Rooms, err
}

// AllRooms is Rooms with the unlisted rooms that run.
func (c *Client) AllRooms(ctx context.Context) ([]admin.Room, error) {
	var out struct{ Rooms []admin.Room }
	err := c.getStatus(ctx, "/api/v1/rooms?unlisted=true", &out)
	return out.Rooms, err
}

// Room returns a room with its participants.
func (c *Client) Room(ctx context.Context, name string) (out admin.Room, err error) {
	return out, c.getStatus(ctx, roomPath(name), &out)
}

// Departed returns the participants who have left a room's current meeting, oldest first.
func (c *Client) Departed(ctx context.Context, room string) ([]admin.Departed, error) {
	var out admin.Room
	err := c.getStatus(ctx, roomPath(room)+"?departed=true", &out)
	return out.Departed, err
}

// Create creates a room.
func (c *Client) Create(ctx context.Context, s admin.Spec) (out admin.Room, err error) {
	return out, c.Do(ctx, http.MethodPost, "/api/v1/rooms", s, &out)
}

// Close ends a room's meeting, and deletes nothing.
func (c *Client) Close(ctx context.Context, name string) error {
	err := c.Do(ctx, http.MethodPost, roomPath(name)+"/close", struct{}{}, nil)
	// A node of the previous release lacks the route. Its only other way to end a meeting deletes a kept room.
	if isUnknownPath(err) {
		return errors.New("cannot close the room: the node is too old to end a meeting without deleting a kept room; " +
			"send the command to an upgraded node, or use \"room delete\" for a room that is not kept; " +
			"if the node is draining for its upgrade, a second signal stops it and ends all its meetings")
	}
	return err
}

// Delete ends a room's meeting, and deletes a kept room. The node refuses a configured room and a user's room.
func (c *Client) Delete(ctx context.Context, name string) error {
	return c.Do(ctx, http.MethodDelete, roomPath(name)+"?strict=true", nil, nil)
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

// Reload makes the node reload its configuration.
func (c *Client) Reload(ctx context.Context) (out admin.Reloaded, err error) {
	return out, c.Do(ctx, http.MethodPost, "/api/v1/nodes/reload", struct{}{}, &out)
}

// Pending returns the configuration keys that have changed since the node loaded them.
func (c *Client) Pending(ctx context.Context) (out admin.Pending, err error) {
	return out, c.getStatus(ctx, "/api/v1/nodes/pending", &out)
}

// Peerings lists the configured LiveKit servers and the rooms that are federated with them.
func (c *Client) Peerings(ctx context.Context) (servers []string, all []admin.Peering, err error) {
	list, err := c.PeeringList(ctx)
	return list.Servers, list.Peerings, err
}

// PeeringList is Peerings with the nodes that have not responded.
func (c *Client) PeeringList(ctx context.Context) (out admin.PeeringList, err error) {
	return out, c.getStatus(ctx, "/api/v1/peerings", &out)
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
	return c.getStatus(ctx, "/"+path, nil)
}

func roomPath(name string) string { return "/api/v1/rooms/" + url.PathEscape(name) }
