package access

import (
	"cmp"
	"context"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

// This file has the operator's invitation codes. Those of a k3k room are persist.Invites, because its clients find a
// room by the code alone. The others are room codes, which also work for a room that is not stored.

func codeTicket(room bridge.RoomID, code bridge.UUID) bridge.Secret {
	return bridge.Secret("room code " + code.String() + " " + string(room))
}

func reservationTicket(room bridge.RoomID) bridge.Secret {
	return bridge.Secret("room reserved " + room)
}

// CodeID returns the id of an invitation code's grant.
func CodeID(code bridge.UUID) bridge.GrantID {
	return persist.GrantIDOf(bridge.GrantInvitation, bridge.Secret(code.String()))
}

// IssueCode creates an invitation code. If the room does not exist, its name is reserved until the code expires.
func (h *Host) IssueCode(ctx context.Context, room bridge.RoomID, expires time.Time) (bridge.UUID, error) {
	code := bridge.NewUUID()
	info, err := h.Lookup(ctx, room)
	if err == nil && !info.Invited {
		err = bridge.Errorf(bridge.BadRequest, "cannot create an invitation code: the room admits by name or password, not by invitation")
	}
	if bridge.IgnoreCode(err, bridge.NotFound) != nil {
		return code, err
	}
	if _, err = h.stored.Rooms().Get(ctx, room); bridge.IgnoreCode(err, bridge.NotFound) != nil {
		return code, err
	}
	if err == nil && new(bridge.UUID).UnmarshalText([]byte(room)) == nil {
		return code, h.stored.Invites().Create(ctx, persist.Invite{Code: persist.InviteCodeOf(code), Room: room, Expires: expires, Active: true})
	}
	until, err := h.reservedUntil(ctx, room)
	if err == nil && until.Before(expires) {
		err = h.stored.Tickets().Put(ctx, persist.TicketRoomName, reservationTicket(room), []byte(expires.Format(time.RFC3339Nano)), expires)
	}
	if err == nil {
		err = h.stored.Tickets().Put(ctx, persist.TicketLink, codeTicket(room, code), nil, expires)
	}
	if err == nil {
		_, err = listCode(ctx, h.stored, code, bridge.Grant{Room: room, Realm: info.Realm.Known(), Issued: time.Now()})
	}
	return code, bridge.IgnoreCode(err, bridge.NotFound) // a code that has expired already is not listed
}

// listCode completes g and lists it. A room that requires an invitation is either stored or in bridge.TokenRealm.
func listCode(ctx context.Context, s Store, code bridge.UUID, g bridge.Grant) (bridge.Grant, error) {
	if r, err := s.Rooms().Get(ctx, g.Room); err == nil {
		g.Realm = r.Realm()
	} else if bridge.IgnoreCode(err, bridge.NotFound) != nil {
		return g, err
	}
	g.ID, g.Kind, g.Realm = CodeID(code), bridge.GrantInvitation, cmp.Or(g.Realm, bridge.TokenRealm)
	return s.Grants().Add(ctx, g, codeTicket(g.Room, code))
}

// findCode returns the grant of a room code, even if it has expired. It lists a code that is stored only as a ticket.
func findCode(ctx context.Context, s Store, room bridge.RoomID, code bridge.UUID) (bridge.Grant, error) {
	g, err := s.Grants().Get(ctx, room, CodeID(code))
	if bridge.CodeOf(err) != bridge.NotFound {
		return g, err
	}
	if _, err := s.Tickets().Get(ctx, codeTicket(room, code)); err != nil {
		return g, err
	}
	if err := checkUnlisted(ctx, s, room); err != nil {
		return g, err
	}
	return listCode(ctx, s, code, bridge.Grant{Room: room})
}

// CheckInvite returns the bridge.LocalConfig.Invite for room codes and stored invites.
func CheckInvite(s Store) func(context.Context, bridge.RoomID, bridge.UUID) (bridge.Grant, error) {
	return func(ctx context.Context, room bridge.RoomID, code bridge.UUID) (bridge.Grant, error) {
		g, codeErr := findCode(ctx, s, room, code)
		if codeErr == nil {
			return g, nil
		}
		g, err := persist.CheckInvite(s.Invites().Get)(ctx, room, code) // during an outage, only one of them is known
		if err != nil {
			err = cmp.Or(bridge.IgnoreCode(codeErr, bridge.NotFound), err)
		}
		return g, err
	}
}

// RevokeCode revokes a room code or a stored invite, or returns NotFound.
func (h *Host) RevokeCode(ctx context.Context, room bridge.RoomID, code bridge.UUID) error {
	g, err := findCode(ctx, h.stored, room, code)
	if err == nil {
		return h.revokeListed(ctx, g)
	}
	if bridge.IgnoreCode(err, bridge.NotFound) != nil {
		return err
	}
	i, err := h.stored.Invites().Get(ctx, persist.InviteCodeOf(code))
	if err == nil && (i.Room != room || !i.Active) {
		err = errNoGrant()
	}
	if err != nil {
		return err
	}
	return h.revokeInvite(ctx, i)
}

func (h *Host) revokeInvite(ctx context.Context, i persist.Invite) error {
	if err := h.cfg.Revocations.RevokeGrant(ctx, i.Grant().ID); err != nil {
		return err
	}
	_, err := h.stored.Invites().Change(ctx, i.Code, func(i *persist.Invite) error {
		i.Active, i.Updated, i.UpdatedBy = false, time.Now(), persist.AccountID{}
		return nil
	})
	return err
}

// reservedUntil returns when the last room code of a name expires, or the zero time. Until then, a room of that name
// requires an invitation, whichever client creates it.
func (h *Host) reservedUntil(ctx context.Context, room bridge.RoomID) (time.Time, error) {
	value, err := h.stored.Tickets().Get(ctx, reservationTicket(room))
	if err != nil {
		return time.Time{}, bridge.IgnoreCode(err, bridge.NotFound)
	}
	return time.Parse(time.RFC3339Nano, string(value))
}
