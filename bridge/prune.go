package bridge

import (
	"context"
	"maps"
	"slices"
)

// PruneChat deletes the matching messages from the memory of all rooms, so that late joiners do not receive them.
// It does not change LocalConfig.History, and notifies no participant. The rooms' loops call drop.
func (l *Local) PruneChat(ctx context.Context, drop func(Said) bool) error {
	l.mu.Lock()
	ids := slices.Collect(maps.Keys(l.rooms))
	l.mu.Unlock()
	for _, id := range ids {
		err := l.call(ctx, id, func(r *room) error {
			r.chat, r.chatBytes = slices.DeleteFunc(r.chat, drop), 0
			r.recent.Delete(drop)
			for _, s := range r.chat {
				r.chatBytes += s.size()
			}
			return nil
		})
		if err != nil && CodeOf(err) != NotFound {
			return err
		}
	}
	return nil
}
