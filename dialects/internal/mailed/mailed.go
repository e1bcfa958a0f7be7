// Package mailed manages the personal invite codes in invitation mails. Every dialect that can remove an attendee
// from a meeting revokes them.
package mailed

import (
	"context"
	"strings"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/dialects"
)

// Code returns the invite code in the mails to an address. It is derived from the cluster's key, so it is the same
// in every mail about the room.
func Code(ids dialects.IDs, room bridge.RoomID, address string) persist.InviteCode {
	return persist.DerivedInviteCode([16]byte(ids.Key("mailed-invite\x00" + string(room) + "\x00" + strings.ToLower(address))))
}

// RevokeStale deactivates the personal invites of a meeting's room that do not belong to the current address of an
// attendee.
func RevokeStale(ctx context.Context, env dialects.Env, room bridge.RoomID) error {
	// An attendee is stored before its invite, so reading in this order never revokes a concurrent invitation.
	stale, err := activeCodes(ctx, env.Store.Invites(), room)
	if err != nil || len(stale) == 0 {
		return err
	}
	m, err := env.Store.Meetings().OfRoom(ctx, room, persist.AccountID{})
	if err != nil {
		return err
	}
	for _, a := range m.Attendees {
		address, err := addressOf(ctx, env.Store.Accounts(), a)
		if err != nil {
			return err
		}
		delete(stale, Code(env.IDs, room, address))
	}
	for code := range stale {
		_, err := env.Store.Invites().Change(ctx, code, func(i *persist.Invite) error {
			i.Active, i.Updated = false, time.Now()
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// activeCodes returns the codes of a room's active personal invites.
func activeCodes(ctx context.Context, invites persist.Invites, room bridge.RoomID) (map[persist.InviteCode]bool, error) {
	codes := map[persist.InviteCode]bool{}
	for offset := 0; ; {
		page, all, err := invites.List(ctx, room, offset, 100)
		for _, i := range page {
			if i.Active && i.Code.Derived() {
				codes[i.Code] = true
			}
		}
		if offset += len(page); err != nil || len(page) == 0 || offset >= all {
			return codes, err
		}
	}
}

// addressOf returns the trusted address of an attendee, or "".
func addressOf(ctx context.Context, accounts persist.Accounts, a persist.Attendee) (string, error) {
	if a.Account.IsZero() {
		return a.Mail, nil
	}
	account, err := accounts.Get(ctx, a.Account)
	switch {
	case bridge.CodeOf(err) == bridge.NotFound:
		return "", nil
	case err != nil || !account.MailVerified:
		return "", err
	}
	return account.Mail, nil
}
