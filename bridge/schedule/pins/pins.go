// Package pins issues, verifies and revokes dial-in PINs: the PIN of a room, and the personal and guest PINs of its invitees.
package pins

import (
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/bridge/schedule/mailed"
)

// Registry manages the dial-in numbers of all rooms.
type Registry struct{ env mailed.Env }

// New returns the Registry of a store.
func New(env mailed.Env) Registry { return Registry{env} }

func errNoNumber() error { return bridge.Errorf(bridge.NotFound, "there is no such dial-in number") }

// checkGrants returns NotFound if one of the grants is revoked.
func (r Registry) checkGrants(ctx context.Context, grants ...bridge.Grant) error {
	for _, g := range grants {
		if err := r.env.Revocations.CheckGrant(ctx, g); bridge.CodeOf(err) == bridge.Forbidden {
			return errNoNumber()
		} else if err != nil {
			return err
		}
	}
	return nil
}

// OfRoom returns the number of a room. It returns NotFound also if the PIN is revoked.
func (r Registry) OfRoom(ctx context.Context, room bridge.RoomID) (persist.DialIn, error) {
	n, err := r.env.Store.DialIns().OfRoom(ctx, room)
	if err != nil {
		return n, err
	}
	return n, r.checkGrants(ctx, n.Grant())
}

// A Change creates or changes the number of a room. An empty ID or PIN stays as it is, or is random in a new number.
type Change struct {
	Room   bridge.RoomID
	ID     string
	PIN    bridge.Secret
	Lobby  *bool
	Issuer persist.AccountID // zero: the operator
}

// Put applies a change, and revokes the PIN that it replaces. A PIN that no longer opens the room is replaced too.
func (r Registry) Put(ctx context.Context, c Change) (n persist.DialIn, created bool, err error) {
	realm, err := r.realmOf(ctx, c.Room)
	if err != nil {
		return n, false, err
	}
	seen, err := r.OfRoom(ctx, c.Room)
	if err != nil && bridge.CodeOf(err) != bridge.NotFound {
		return n, false, err
	}
	invalid := err != nil || !realm.Accepts(seen.Realm)
	var replaced bridge.GrantID
	n, created, err = r.env.Store.DialIns().Put(ctx, c.Room, func(n *persist.DialIn, created bool) error {
		was := n.Grant().ID
		if replaced = ""; c.apply(n, invalid && !created && was == seen.Grant().ID) || created {
			if n.Issue(realm, c.Issuer); !created {
				replaced = was
			}
		}
		return nil
	})
	if err != nil {
		return n, false, err
	}
	return n, created, r.env.Revocations.RetireGrant(context.WithoutCancel(ctx), replaced)
}

// apply reports whether the result is a new credential, which renew enforces.
func (c Change) apply(n *persist.DialIn, renew bool) bool {
	was := *n
	if renew {
		n.PIN = bridge.Secret(persist.NewDialInNumber())
	}
	n.ID, n.PIN, n.Lobby = cmp.Or(c.ID, n.ID), cmp.Or(c.PIN, n.PIN), *cmp.Or(c.Lobby, &n.Lobby)
	return renew || n.ID != was.ID || n.PIN != was.PIN
}

// realmOf returns the realm to which a new PIN is bound. It is empty if the room does not exist, and for an account's
// stored room, with which the number is deleted.
func (r Registry) realmOf(ctx context.Context, room bridge.RoomID) (bridge.Realm, error) {
	if stored, err := r.env.Store.Rooms().Get(ctx, room); err == nil && !stored.Creator.IsZero() {
		return "", nil
	}
	info, err := r.env.Host.Lookup(ctx, room)
	if bridge.CodeOf(err) == bridge.NotFound {
		return "", nil
	}
	return info.Realm, err
}

// Delete revokes and deletes the number of a room.
func (r Registry) Delete(ctx context.Context, room bridge.RoomID) error {
	n, err := r.env.Store.DialIns().OfRoom(ctx, room)
	if err == nil { // first, so that a failed call can be repeated
		err = r.env.Revocations.RetireGrant(ctx, n.Grant().ID)
	}
	if err != nil {
		return err
	}
	return r.env.Store.DialIns().Delete(ctx, room)
}

// OfModerator returns the number of a session's meeting. It returns NotFound unless the participant is a proven
// moderator and the number was issued for this room, and not for another party's room of the same name. An invitee
// gets a PIN for its guests, because the room's would outlast the invitation.
func (r Registry) OfModerator(ctx context.Context, s *bridge.Session) (persist.DialIn, error) {
	if !s.Proven() {
		return persist.DialIn{}, errNoNumber()
	}
	n, err := r.OfRoom(ctx, s.MainRoom())
	if err != nil {
		return n, err
	}
	room, err := r.env.Host.Lookup(ctx, n.Room)
	switch {
	case err != nil, room.Realm == cmp.Or(n.Realm, bridge.OperatorRealm), n.Realm == "" && room.Realm == bridge.TokenRealm:
	case n.Realm == "":
		_, err = r.env.Store.Rooms().Get(ctx, n.Room)
	default:
		err = errNoNumber()
	}
	if err != nil || s.Grant().ID == "" {
		return n, err
	}
	return r.withGuestPIN(ctx, n, s.Grant())
}

// withGuestPIN replaces the PIN of a number with that for the guests, if the grant is an invitee's.
func (r Registry) withGuestPIN(ctx context.Context, n persist.DialIn, grant bridge.Grant) (persist.DialIn, error) {
	m, err := r.env.Store.Meetings().OfRoom(ctx, n.Room, persist.AccountID{})
	if bridge.CodeOf(err) == bridge.NotFound {
		return n, nil
	}
	if err != nil {
		return n, err
	}
	a, err := mailed.New(r.env).FindAttendee(ctx, m.Meeting, grant)
	if err != nil || a == nil {
		return n, err
	}
	holder, err := mailed.AccountOf(ctx, r.env.Store.Accounts(), *a)
	if err != nil {
		return persist.DialIn{}, err
	}
	return r.OfInvitee(ctx, persist.PersonalPIN{Number: n, Invitee: a.Grant(m.Meeting), Organizer: m.Room.Creator, ForGuests: true}, holder)
}

// OfAttendee is OfInvitee for an attendee whose account is not known yet.
func (r Registry) OfAttendee(ctx context.Context, n persist.DialIn, m persist.Meeting, a persist.Attendee) (persist.DialIn, error) {
	holder, err := mailed.AccountOf(ctx, r.env.Store.Accounts(), a)
	if err != nil {
		return persist.DialIn{}, err
	}
	return r.OfInvitee(ctx, persist.PersonalPIN{Number: n, Invitee: a.Grant(m), Organizer: m.Room.Creator}, holder)
}

// OfInvitee returns a number from OfRoom with a personal PIN, or NotFound if that is revoked. The holder is zero for a
// guest.
func (r Registry) OfInvitee(ctx context.Context, p persist.PersonalPIN, holder persist.AccountID) (n persist.DialIn, err error) {
	n = p.Number
	n.PIN, _, err = r.derivePIN(ctx, p, holder)
	return n, cmp.Or(err, r.checkGrants(ctx, p.Invitee, p.Grant()))
}

// derivePIN returns the digits of a personal PIN and the grant of its calls. Each revocation of the holder ends those
// calls and changes the digits.
func (r Registry) derivePIN(ctx context.Context, p persist.PersonalPIN, holder persist.AccountID) (bridge.Secret, bridge.Grant, error) {
	g := p.Grant()
	revoked, err := r.env.Revocations.RevokedAt(ctx, holder.Issuer())
	if err != nil {
		return "", g, err
	}
	name := "personal-pin\x00" + string(g.ID) + "\x00" + string(p.Number.PIN)
	if !holder.IsZero() {
		g.Issuer += bridge.IssuerSeparator + holder.Issuer()
	}
	if !revoked.IsZero() {
		name += fmt.Sprintf("\x00%d", revoked.UnixNano())
		if !g.Issued.After(revoked) {
			g.Issued = revoked.Add(time.Microsecond)
		}
	}
	return bridge.Secret(fmt.Sprintf("%010d", binary.BigEndian.Uint64(r.env.IDs.Key(name))%1e10)), g, nil
}

// A Caller is the holder of a valid PIN.
type Caller struct {
	Grant bridge.Grant
	User  bridge.UserID // under which a ban applies to the holder of a personal PIN; empty for other PINs
}

// Identify returns the holder of an ID and a PIN, or NotFound. Pass the result to dialects.Env.VerifyPIN.
func (r Registry) Identify(ctx context.Context, id string, pin bridge.Secret) (Caller, error) {
	n, err := r.env.Store.DialIns().ByID(ctx, id)
	if err != nil {
		return Caller{}, err
	}
	if bridge.EqualSecrets(n.PIN, pin) {
		return Caller{Grant: n.Grant()}, r.checkGrants(ctx, n.Grant())
	}
	m, err := r.env.Store.Meetings().OfRoom(ctx, n.Room, persist.AccountID{})
	if err != nil {
		return Caller{}, err
	}
	for _, a := range m.Attendees {
		holder, err := mailed.AccountOf(ctx, r.env.Store.Accounts(), a)
		if err != nil {
			return Caller{}, err
		}
		for _, forGuests := range [...]bool{false, true} {
			p := persist.PersonalPIN{Number: n, Invitee: a.Grant(m.Meeting), Organizer: m.Room.Creator, ForGuests: forGuests}
			digits, grant, err := r.derivePIN(ctx, p, holder)
			if err != nil {
				return Caller{}, err
			}
			if bridge.EqualSecrets(digits, pin) {
				return r.describeCaller(ctx, p, a, grant)
			}
		}
	}
	return Caller{}, errNoNumber()
}

// describeCaller completes Identify for a PIN of an attendee.
func (r Registry) describeCaller(ctx context.Context, p persist.PersonalPIN, a persist.Attendee, grant bridge.Grant) (Caller, error) {
	room := p.Number.Room
	user, err := r.userOf(ctx, room, a)
	if err = cmp.Or(err, r.checkGrants(ctx, p.Number.Grant(), p.Invitee, p.Grant())); err != nil {
		return Caller{}, err
	}
	if p.ForGuests {
		return Caller{Grant: grant}, r.checkNotBanned(ctx, room, user)
	}
	who, err := mailed.New(r.env).ContactOf(ctx, a)
	grant.Invitee = mailed.Invitee(r.env.IDs, room, who.Mail)
	return Caller{grant, user}, err
}

// checkNotBanned returns NotFound if a room has banned an invitee, who could otherwise return with the guest PIN.
func (r Registry) checkNotBanned(ctx context.Context, room bridge.RoomID, user bridge.UserID) error {
	rec, err := r.env.Store.Checkpoints().Read(ctx, room)
	if rec.HasBanned(user) {
		return errNoNumber()
	}
	return err
}

// userOf returns the user of an attendee's account, or else the one that stands for the guest with the mailed link.
func (r Registry) userOf(ctx context.Context, room bridge.RoomID, a persist.Attendee) (bridge.UserID, error) {
	if !a.Account.IsZero() {
		account, err := r.env.Store.Accounts().Get(ctx, a.Account)
		return account.User, err
	}
	account, err := r.env.Store.Accounts().ByMail(ctx, a.Mail)
	if bridge.CodeOf(err) == bridge.NotFound {
		return mailed.Invitee(r.env.IDs, room, a.Mail), nil
	}
	return account.User, err
}
