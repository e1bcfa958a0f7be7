package cluster

import (
	"context"
	"slices"

	"dragoman/bridge"
	"dragoman/cluster/link"
	"dragoman/cluster/membership"
)

// SurveyRooms is a Survey of bridge.Local.ListChanges. since has the version that the caller knows of each node. A node
// of the previous release always responds with all its rooms.
func (h *Host) SurveyRooms(ctx context.Context, since map[bridge.NodeID]uint64) []Surveyed[bridge.RoomChanges] {
	return Survey(ctx, h, func(surveying context.Context, n membership.Node) (bridge.RoomChanges, error) {
		q := link.ListRooms{MaxBytes: firstPageBytes, Unlisted: true, Since: since[n.ID]}
		answer, err := h.request(surveying, n.ID, q)
		if err != nil {
			return bridge.RoomChanges{}, err
		}
		first, _ := answer.(link.Listed)
		q.MaxBytes = listPageBytes
		rooms, err := h.completeList(ctx, n.ID, q, first)
		// With the version of the first page, the next request repeats what has changed between the pages.
		return bridge.RoomChanges{Version: first.Version, Partial: first.Partial, Rooms: rooms, Ended: first.Ended, Moved: first.Moved}, err
	})
}

// firstPageBytes is the size of the page that shows whether a node responds. SurveyTimeout does not apply to the other
// pages, because rooms with large metadata take longer on a slow link.
const firstPageBytes = 128 << 10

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
