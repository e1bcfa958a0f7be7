package mailed

import (
	"context"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

// ListPersonal returns the personal links of an address, also the revoked ones, oldest first.
func (l Links) ListPersonal(ctx context.Context, room bridge.RoomID, address string) ([]persist.Invite, error) {
	first, err := l.env.Store.Invites().Get(ctx, Code(l.env.IDs, room, address))
	if err != nil {
		return nil, bridge.IgnoreCode(err, bridge.NotFound)
	}
	later, err := l.env.Store.Invites().ListReplacements(ctx, room, first.Grant().Invitee)
	return append([]persist.Invite{first}, later...), err
}

// IssuePersonal stores a personal link with a code that the address has never had, and deactivates the earlier ones. It
// ends no session, so it can run inside persist.Store.Atomically.
func (l Links) IssuePersonal(ctx context.Context, m persist.Meeting, address string) (persist.Invite, error) {
	room, now := m.Room.Spec.ID, time.Now()
	i := persist.Invite{
		Code: Code(l.env.IDs, room, address), Room: room, Creator: m.Creator, Created: now, UpdatedBy: m.Creator, Updated: now, Active: true,
		Expires: now.AddDate(100, 0, 0), // OpenTalk's frontend offers the first invite without an expiry as the link for all guests
	}
	earlier, err := l.DeactivatePersonal(ctx, room, address, m.Creator)
	if err != nil {
		return i, err
	}
	if len(earlier) > 0 {
		i.Code, i.Invitee = persist.NewPersonalCode(), earlier[0].Grant().Invitee
	}
	return i, bridge.IgnoreCode(l.env.Store.Invites().Create(ctx, i), bridge.Exists) // a concurrent mail has created the first link
}

// DeactivatePersonal deactivates the personal links of an address, and returns them. RestoreLinks does not undo that.
// The caller ends their sessions.
func (l Links) DeactivatePersonal(ctx context.Context, room bridge.RoomID, address string, by persist.AccountID) ([]persist.Invite, error) {
	all, err := l.ListPersonal(ctx, room, address)
	for _, i := range all {
		if err == nil {
			_, err = l.deactivate(ctx, i.Code, by)
		}
	}
	return all, err
}
