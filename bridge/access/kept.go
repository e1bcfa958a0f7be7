package access

import (
	"cmp"
	"context"
	"time"

	"dragoman/bridge"
)

// deletionTicket marks a name whose kept room was deleted. It ends the links and codes that persist.Grants does not list,
// because their tickets cannot be found without their keys.
func deletionTicket(room bridge.RoomID) bridge.Secret { return bridge.Secret("room deleted " + room) }

// checkUnlisted returns NotFound if a room's credentials that persist.Grants does not list have ended.
func checkUnlisted(ctx context.Context, s Store, room bridge.RoomID) error {
	_, err := s.Tickets().Get(ctx, deletionTicket(room))
	if err == nil {
		return errNoGrant()
	}
	return bridge.IgnoreCode(err, bridge.NotFound)
}

// DeleteKept deletes the operator's stored room with its links, codes, PIN and stream keys. It returns NotFound for any
// other room, and while the configuration defines the name. Otherwise it calls endMeeting after the deletion, so that
// the participants see the meeting end, and not a revocation.
func (h *Host) DeleteKept(ctx context.Context, room bridge.RoomID, endMeeting func() error) error {
	r, err := h.stored.Rooms().Get(ctx, room)
	if err != nil || !r.Creator.IsZero() || !r.Spec.Keep || h.configuredSpec(ctx, room) != nil {
		return cmp.Or[error](err, bridge.Errorf(bridge.NotFound, "there is no such kept room"))
	}
	l := &grantList{host: h, room: bridge.Info{ID: room}}
	for _, add := range []func(context.Context) error{l.addLinksAndCodes, l.addInvites, l.addInviteesAndPINs, l.addStreamKeys} {
		if err := bridge.IgnoreCode(add(ctx), bridge.NotFound); err != nil {
			return err
		}
	}
	err = h.stored.Atomically(ctx, func(ctx context.Context) error {
		if err := h.stored.Rooms().Delete(ctx, room); err != nil {
			return err
		}
		return h.stored.Tickets().Put(ctx, deletionTicket(room), nil, time.Now().Add(linkLifetime))
	})
	if err != nil {
		return err
	}
	ended := endMeeting()
	// Join tickets, resumption tokens and each node's copy for an outage still have the grants.
	for _, e := range l.entries {
		if err == nil && e.Kind != bridge.GrantIngress {
			err = h.cfg.Revocations.RetireGrant(context.WithoutCancel(ctx), e.ID)
		}
	}
	return cmp.Or(ended, err)
}
