package mailed

import (
	"context"
	"net/url"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

// FindAddress returns the invite that is a room's address, or the zero Invite. Of two that were created concurrently,
// it returns the older one.
func (l Links) FindAddress(ctx context.Context, room bridge.RoomID) (persist.Invite, error) {
	for offset := 0; ; {
		page, all, err := l.env.Store.Invites().List(ctx, room, offset, 100)
		for _, i := range page {
			if i.Code.IsAddress() && l.IsActive(ctx, i) {
				return i, nil
			}
		}
		offset += len(page)
		if len(page) == 0 || offset >= all {
			return persist.Invite{}, err
		}
	}
}

// AddressURL returns an address as the lobby shows it in the address bar.
func AddressURL(page *url.URL, address persist.Invite) string {
	return page.String() + "?invite=" + address.Code.String()
}
