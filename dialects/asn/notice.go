package asn

import (
	"context"
	"slices"

	"dragoman/bridge"
	"dragoman/dialects/notice"
)

// showNotice shows a notice as the name of a synthetic party, because the protocol has no chat.
func (ms *membership) showNotice(ctx context.Context, n notice.Notice) error {
	var left, joined *bridge.Participant
	if n.Lasting {
		left, joined = ms.markers.Replace(ms.handler.conn, n)
	} else if !n.Label.IsZero() {
		joined = new(notice.NewMarker(ms.handler.conn, n.Label))
		ms.handler.conn.After(notice.LabelTime, func(ctx context.Context) error {
			if !slices.Contains(ms.handler.memberships, ms) {
				return nil
			}
			return ms.onLeft(ctx, bridge.Left{P: *joined})
		})
	}
	if left != nil {
		if err := ms.onLeft(ctx, bridge.Left{P: *left}); err != nil {
			return err
		}
	}
	if joined == nil {
		return nil
	}
	return ms.onJoined(ctx, bridge.Joined{P: *joined})
}
