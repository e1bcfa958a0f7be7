package k3k_test

import (
	"context"
	"slices"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

type streamingTargets struct{ *memory }

func (m *memory) StreamingTargets() persist.StreamingTargets { return streamingTargets{m} }

func (m streamingTargets) OfRoom(ctx context.Context, room bridge.RoomID) ([]persist.StreamingTarget, error) {
	return m.Change(ctx, room, func(all []persist.StreamingTarget) ([]persist.StreamingTarget, error) { return all, nil })
}

func (m streamingTargets) Change(
	_ context.Context, room bridge.RoomID, change func([]persist.StreamingTarget) ([]persist.StreamingTarget, error),
) (all []persist.StreamingTarget, err error) {
	err = m.with(func() error {
		if all, err = change(slices.Clone(m.targets[room])); err == nil {
			m.targets[room] = slices.Clone(all)
		}
		return err
	})
	return all, err
}
