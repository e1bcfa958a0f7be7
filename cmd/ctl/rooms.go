package ctl

import (
	"context"
	"net/http"
	"net/url"
	"strings"

	"dragoman/dialects/admin"
)

// ListRooms returns the rooms, including the unlisted ones that run, and names the nodes whose rooms are missing.
func (c *Client) ListRooms(ctx context.Context) (out admin.RoomList, err error) {
	return out, c.getStatus(ctx, "/api/v1/rooms?unlisted=true", &out)
}

// ChangeRoom changes the settings that the map names by their keys in the admin API, and "keep".
func (c *Client) ChangeRoom(ctx context.Context, name string, settings map[string]any) (out admin.Room, err error) {
	return out, explainOldNode(c.Do(ctx, http.MethodPatch, roomPath(name), settings, &out))
}

// moveRoomToQuery applies the admin API's form for a room whose name cannot be a segment of a path.
func moveRoomToQuery(target string) string {
	const prefix = "/api/v1/rooms/"
	rest, isRoom := strings.CutPrefix(target, prefix)
	rest, query, _ := strings.Cut(rest, "?")
	segment, _, _ := strings.Cut(rest, "/")
	name, _ := url.PathUnescape(segment)
	if !isRoom || name != "." && name != ".." && name != "/" {
		return target
	}
	return prefix + "-" + rest[len(segment):] + "?" + strings.TrimSuffix("room="+url.QueryEscape(name)+"&"+query, "&")
}
