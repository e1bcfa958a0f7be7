package meeting

import (
	"cmp"
	"context"
	"strings"

	"dragoman/bridge"
)

// resolveRoom returns the room that a join names. A page that reconnects sends the typed name again. It returns to its
// room, even if that spelling leads to another one by now.
func (h *connHandler) resolveRoom(ctx context.Context, q *joinFields) (bridge.RoomID, error) {
	if was, ok := h.server.openReceipt(q.Receipt); ok && q.Again && h.conn.Env.FoldName != nil {
		if room := cmp.Or(was.Named, was.Room); strings.EqualFold(string(room), strings.TrimSpace(q.Room)) {
			return room, nil
		}
	}
	return h.conn.Env.ParseName(ctx, q.Room)
}
