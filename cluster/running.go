package cluster

import (
	"context"
	"slices"

	"dragoman/bridge"
	"dragoman/cluster/link"
	"dragoman/cluster/membership"
)

// SurveyRooms is a Survey of bridge.Local.ListChanges. since has the version that the caller knows of each node. A node
// of 0.11.0 always responds with all its rooms.
func (h *Host) SurveyRooms(ctx context.Context, since map[bridge.NodeID]uint64) []Surveyed[bridge.RoomChanges] {
	return Survey(ctx, h, func(ctx context.Context, n membership.Node) (bridge.RoomChanges, error) {
		return h.requestChanges(ctx, n.ID, since[n.ID])
	})
}

// requestChanges returns the version of the first page, so the next request repeats what has changed between the pages.
func (h *Host) requestChanges(ctx context.Context, node bridge.NodeID, since uint64) (c bridge.RoomChanges, _ error) {
	q := link.ListRooms{MaxBytes: listPageBytes, Unlisted: true, Since: since}
	for {
		answer, err := h.request(ctx, node, q)
		if err != nil {
			return bridge.RoomChanges{}, err
		}
		page, _ := answer.(link.Listed)
		if q.After == "" {
			c = bridge.RoomChanges{Version: page.Version, Partial: page.Partial, Rooms: page.Rooms, Ended: page.Ended, Moved: page.Moved}
		} else {
			c.Rooms = append(c.Rooms, page.Rooms...)
		}
		if !page.More || len(page.Rooms) == 0 {
			return c, nil
		}
		q.After = page.Rooms[len(page.Rooms)-1].ID
	}
}

func (h *Host) answerList(ctx context.Context, _ bridge.NodeID, q link.ListRooms) (any, error) {
	c, err := h.local.ListChanges(ctx, q.Since)
	if err != nil {
		return nil, err
	}
	list := slices.DeleteFunc(c.Rooms, func(r bridge.Info) bool { return r.ID <= q.After || r.Unlisted && !q.Unlisted })
	page := link.Listed{Rooms: list, Version: c.Version, Partial: c.Partial, Ended: c.Ended, Moved: c.Moved}
	size := 0
	for i, r := range list {
		if q.MaxBytes > 0 && size >= q.MaxBytes {
			page.Rooms, page.More = list[:i], true
			break
		}
		size += len(r.ID) + len(r.Title) + len(r.About)
		for key, value := range r.Attrs {
			size += len(key) + len(value)
		}
	}
	return page, nil
}
