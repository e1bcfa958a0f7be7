package ctl

import (
	"context"
	"net/http"
	"net/url"

	"dragoman/bridge/persist"
)

// RemovedRooms lists the data of the rooms that have left the configuration.
func (c *Client) RemovedRooms(ctx context.Context) ([]persist.RoomData, error) {
	var out struct{ Rooms []persist.RoomData }
	err := c.Do(ctx, http.MethodGet, "/api/v1/removed-rooms", nil, &out)
	return out.Rooms, err
}

// PurgeRoom deletes the data of a room that has left the configuration.
func (c *Client) PurgeRoom(ctx context.Context, name string) error {
	return c.Do(ctx, http.MethodDelete, "/api/v1/removed-rooms/"+url.PathEscape(name), nil, nil)
}
