package access

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

// linkLifetime is the lifetime of a link without an expiry, because every ticket needs one.
const linkLifetime = 100 * 365 * 24 * time.Hour

// linkValue is the value of a link's ticket.
type linkValue struct {
	Role bridge.Role `json:"role"`
	// GuestKey is the key that the holder of a moderator link passes on to guests. It expires and is revoked with
	// that link.
	GuestKey string `json:"guest_key,omitempty"`
}

func linkTicket(room bridge.RoomID, key bridge.Secret) bridge.Secret {
	return "room link " + key + " " + bridge.Secret(room)
}

// LinkID returns the id of a link's grant.
func LinkID(key bridge.Secret) bridge.GrantID { return persist.GrantIDOf(bridge.GrantLink, key) }

// IssueLink creates a guest link or a moderator link, and returns its key. If expires is zero, it does not expire.
func (h *Host) IssueLink(ctx context.Context, room bridge.RoomID, moderator bool, expires time.Time) (bridge.Secret, error) {
	info, err := h.Lookup(ctx, room)
	switch {
	case bridge.CodeOf(err) == bridge.NotFound:
		return "", bridge.Errorf(bridge.NotFound, "cannot create a link: there is no such room; create it first")
	case err != nil:
		return "", err
	case info.Public:
		return "", bridge.Errorf(bridge.BadRequest, "cannot create a link: a client has created the room, and any client can reuse its name; create a room as the operator")
	case expires.IsZero():
		expires = time.Now().Add(linkLifetime)
	}
	key, err := h.putLink(ctx, room, linkValue{Role: min(cmp.Or(info.Default, bridge.Speaker), bridge.Speaker)}, expires)
	if moderator && err == nil {
		key, err = h.putLink(ctx, room, linkValue{Role: bridge.Moderator, GuestKey: string(key)}, expires)
	}
	if err == nil {
		_, err = h.listLink(ctx, key, bridge.Grant{Room: room, Realm: info.Realm.Known(), Issued: time.Now()})
	}
	return key, bridge.IgnoreCode(err, bridge.NotFound) // a link that has expired already is not listed
}

func (h *Host) putLink(ctx context.Context, room bridge.RoomID, v linkValue, expires time.Time) (bridge.Secret, error) {
	data, err := json.Marshal(v)
	if err != nil {
		return "", err
	}
	key := persist.NewLinkKey()
	return key, h.stored.Tickets().Put(ctx, persist.TicketLink, linkTicket(room, key), data, expires)
}

func (h *Host) readLink(ctx context.Context, room bridge.RoomID, key bridge.Secret) (v linkValue, err error) {
	data, err := h.stored.Tickets().Get(ctx, linkTicket(room, key))
	if err == nil {
		err = json.Unmarshal(data, &v)
	}
	return v, err
}

// listLink completes g from a link's ticket, and lists it together with its guest link; see persist.Grants.Add.
func (h *Host) listLink(ctx context.Context, key bridge.Secret, g bridge.Grant) (bridge.Grant, error) {
	v, err := h.readLink(ctx, g.Room, key)
	if err != nil {
		return g, err
	}
	g.ID, g.Kind, g.Role = LinkID(key), bridge.GrantLink, v.Role
	if v.GuestKey != "" {
		guest := g
		guest.Issuer = string(g.ID)
		if _, err := h.listLink(ctx, bridge.Secret(v.GuestKey), guest); bridge.IgnoreCode(err, bridge.NotFound) != nil {
			return g, err
		}
	}
	return h.stored.Grants().Add(ctx, g, linkTicket(g.Room, key))
}

// findLink returns the grant of a link, even if it has expired. It lists a link that is stored only as a ticket.
func (h *Host) findLink(ctx context.Context, room bridge.RoomID, key bridge.Secret) (bridge.Grant, error) {
	g, err := h.stored.Grants().Get(ctx, room, LinkID(key))
	if bridge.CodeOf(err) == bridge.NotFound {
		if err := checkUnlisted(ctx, h.stored, room); err != nil {
			return g, err
		}
		g, err = h.listLink(ctx, key, bridge.Grant{Room: room})
	}
	g.Private = true // for a link without a realm
	return g, err
}

// applyLink replaces a password that is the key of an operator's link with the link's grant.
func (h *Host) applyLink(ctx context.Context, req bridge.JoinRequest) (bridge.JoinRequest, error) {
	if !persist.IsLinkKey(req.Secret) {
		return req, nil
	}
	g, err := h.findLink(ctx, req.Room, req.Secret)
	if bridge.CodeOf(err) == bridge.NotFound {
		return req, bridge.Errorf(bridge.WrongSecret, "the link has expired or was revoked: ask for a new one").WithReason("refusal.linkExpired")
	}
	if err != nil {
		return req, err
	}
	g.Role, g.Add, g.Without = min(g.Role, cmp.Or(req.Grant.Role, g.Role)), req.Grant.Add, req.Grant.Without // the gate's limits apply
	req.Secret, req.Grant = "", g
	return req, nil
}

// CheckLink returns NotFound unless a link admits new persons to a room. For a moderator link, it returns
// the key for guests.
func (h *Host) CheckLink(ctx context.Context, room bridge.RoomID, key bridge.Secret) (guestKey string, err error) {
	g, err := h.findLink(ctx, room, key)
	if err != nil {
		return "", err
	}
	info, err := h.Lookup(ctx, room)
	switch {
	case err != nil:
		return "", err
	case g.CheckRoom(info) != nil, g.Expired():
		return "", errNoGrant()
	}
	v, err := h.readLink(ctx, room, key)
	return v.GuestKey, err
}

// RevokeLink revokes a link and its guest link, or returns NotFound.
func (h *Host) RevokeLink(ctx context.Context, room bridge.RoomID, key bridge.Secret) error {
	g, err := h.findLink(ctx, room, key)
	if err != nil {
		return err
	}
	return h.revokeListed(ctx, g)
}

// revokeListed revokes one of the persist.Grants. Those that it has issued come first, so that a failed call can be
// repeated.
func (h *Host) revokeListed(ctx context.Context, g bridge.Grant) error {
	all, err := h.stored.Grants().List(ctx, g.Room)
	if err != nil {
		return err
	}
	for _, one := range append(slices.DeleteFunc(all, func(o bridge.Grant) bool { return o.Issuer != string(g.ID) }), g) {
		if err := h.cfg.Revocations.RevokeGrant(ctx, one.ID); err != nil {
			return err
		}
		if err := h.stored.Grants().Delete(ctx, one.ID); err != nil {
			return err
		}
	}
	return nil
}

func errNoGrant() error { return bridge.Errorf(bridge.NotFound, "the room has no such grant") }
