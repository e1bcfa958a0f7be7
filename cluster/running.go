package cluster

import (
	"context"
	"slices"

	"dragoman/bridge"
	"dragoman/cluster/link"
)

// ListLocal returns all rooms of a node, including the unlisted ones, sorted by ID.
func ListLocal(ctx context.Context, local *bridge.Local) (rooms []bridge.Info, _ error) {
	for _, id := range slices.Sorted(slices.Values(local.Rooms())) {
		info, err := local.Lookup(ctx, id)
		if err == nil {
			rooms = append(rooms, info)
		} else if bridge.CodeOf(err) != bridge.NotFound {
			return nil, err
		}
	}
	return rooms, nil
}

// ListRunning is RoomsByNode with the unlisted rooms, by the names of the nodes.
func (h *Host) ListRunning(ctx context.Context) map[string][]bridge.Info {
	nodes, q := h.usableNodes(false), link.ListRooms{MaxBytes: listPageBytes, Unlisted: true}
	pages := requestAll[link.Listed](ctx, h, nodes, q)
	where := map[string][]bridge.Info{}
	for _, n := range nodes {
		where[n.Name] = append(where[n.Name], h.completeList(ctx, n.ID, q, pages[n.ID])...)
	}
	return where
}
