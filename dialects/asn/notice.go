package asn

import (
	"context"
	"slices"

	"dragoman/bridge"
	"dragoman/dialects/notice"
)

// showNotice shows a notice as the name of a synthetic party, because the protocol has no chat.
func (t *membership) showNotice(ctx context.Context, n notice.Notice) error {
	var left, joined *bridge.Participant
	if n.Lasting {
		left, joined = t.markers.Replace(n)
	} else if n.Label != "" {
		joined = new(notice.NewSender(n.Label))
		t.s.c.After(notice.LabelTime, func(ctx context.Context) error {
			if !slices.Contains(t.s.memberships, t) {
				return nil
			}
			return t.onLeft(ctx, bridge.Left{P: *joined})
		})
	}
	if left != nil {
		if err := t.onLeft(ctx, bridge.Left{P: *left}); err != nil {
			return err
		}
	}
	if joined == nil {
		return nil
	}
	return t.onJoined(ctx, bridge.Joined{P: *joined})
}
