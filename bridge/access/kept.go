package access

import (
	"cmp"
	"context"
	"slices"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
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
	credentials, err := h.listCredentials(ctx, room)
	if err != nil {
		return err
	}
	err = h.stored.Atomically(ctx, func(ctx context.Context) error {
		if err := h.stored.Rooms().Delete(ctx, room); err != nil {
			return err
		}
		return h.stored.Tickets().Put(ctx, persist.TicketRoomName, deletionTicket(room), nil, time.Now().Add(linkLifetime))
	})
	if err != nil {
		return err
	}
	ended := endMeeting()
	// Join tickets, resumption tokens and each node's copy for an outage still have the grants.
	for _, e := range credentials {
		if err == nil {
			err = h.cfg.Revocations.RetireGrant(context.WithoutCancel(ctx), e.ID)
		}
	}
	return cmp.Or(ended, err)
}

// EndCredentials ends the operator's links, codes, PIN and stream keys for a name that has no definition any more. It
// reports whether it has found any.
func (h *Host) EndCredentials(ctx context.Context, room bridge.RoomID) (found bool, err error) {
	credentials, err := h.listCredentials(ctx, room)
	credentials = slices.DeleteFunc(credentials, func(e Entry) bool { return e.Realm.Known() != "" && e.Realm != bridge.OperatorRealm })
	for _, e := range credentials {
		if err == nil {
			err = h.cfg.Revocations.RevokeGrant(ctx, e.ID)
		}
		if err == nil && e.remove != nil {
			err = bridge.IgnoreCode(e.remove(ctx), bridge.NotFound)
		}
	}
	if err != nil {
		return false, err
	}
	return len(credentials) > 0, h.stored.Tickets().Put(ctx, persist.TicketRoomName, deletionTicket(room), nil, time.Now().Add(linkLifetime))
}

// listCredentials returns the stored credentials of a name. It omits ingresses, which belong to their application.
func (h *Host) listCredentials(ctx context.Context, room bridge.RoomID) ([]Entry, error) {
	l := &grantList{host: h, room: bridge.Info{ID: room}}
	for _, add := range []func(context.Context) error{l.addLinksAndCodes, l.addInvites, l.addInviteesAndPINs, l.addStreamKeys} {
		if err := bridge.IgnoreCode(add(ctx), bridge.NotFound); err != nil {
			return nil, err
		}
	}
	return slices.DeleteFunc(l.entries, func(e Entry) bool { return e.Kind == bridge.GrantIngress }), nil
}
