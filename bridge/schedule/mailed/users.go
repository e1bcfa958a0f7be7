package mailed

import (
	"context"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

// VisitMeetings calls visit with each meeting that a user organizes or is invited to, until visit returns an error.
// address is the user's trusted address, or "".
func (l Links) VisitMeetings(ctx context.Context, user bridge.UserID, visit func(m persist.Meeting, address string) error) error {
	id := persist.AccountOf(user)
	who, err := l.ContactOf(ctx, persist.Attendee{Account: id})
	if err != nil {
		return err
	}
	q := persist.Query{Viewer: id, Mail: who.Mail, Limit: 100}
	for {
		page, err := l.env.Store.Meetings().List(ctx, q)
		for _, e := range page.Entries {
			if err := visit(e.Meeting, who.Mail); err != nil {
				return err
			}
		}
		if q.After = page.Next; err != nil || q.After == "" {
			return err
		}
	}
}

// changeLinks calls change with each link that was mailed to a user. It returns the grants of the changed links.
func (l Links) changeLinks(ctx context.Context, user bridge.UserID, change func(persist.Invite) (bool, error)) (all []bridge.Grant, err error) {
	err = l.VisitMeetings(ctx, user, func(m persist.Meeting, address string) error {
		i, err := l.env.Store.Invites().Get(ctx, Code(l.env.IDs, m.Room.Spec.ID, address))
		changed := false
		if err == nil {
			changed, err = change(i)
		}
		if g := i.Grant(); changed && !g.Expired() {
			g.Holder = address
			all = append(all, g)
		}
		return bridge.IgnoreCode(err, bridge.NotFound)
	})
	return all, err
}

// RevokeLinks revokes the links that were mailed to a user, and returns their grants. It marks the links with the time of
// the user's revocation, for RestoreLinks.
func (l Links) RevokeLinks(ctx context.Context, user bridge.UserID, revoked time.Time) ([]bridge.Grant, error) {
	return l.changeLinks(ctx, user, func(i persist.Invite) (bool, error) {
		if !i.Active {
			return false, nil
		}
		if err := l.env.Revocations.RetireGrant(ctx, i.Grant().ID); err != nil { // first, so that a failed call can be repeated
			return false, err
		}
		_, err := l.env.Store.Invites().Change(ctx, i.Code, func(i *persist.Invite) error {
			i.Active, i.Updated, i.UpdatedBy = false, revoked, persist.AccountID{}
			return nil
		})
		return err == nil, err
	})
}

// RestoreLinks undoes the call of RevokeLinks with the same time, except for the links of a revoked organizer.
func (l Links) RestoreLinks(ctx context.Context, user bridge.UserID, revoked time.Time) ([]bridge.Grant, error) {
	return l.changeLinks(ctx, user, func(i persist.Invite) (restored bool, err error) {
		m, err := l.env.Store.Meetings().OfRoom(ctx, i.Room, persist.AccountID{})
		if err != nil {
			return false, err
		}
		a, err := l.FindAttendee(ctx, m.Meeting, i.Grant().ID)
		if err != nil || a == nil {
			return false, err
		}
		organizerRevoked, err := l.env.Revocations.RevokedAt(ctx, i.Creator.Issuer())
		if err != nil || organizerRevoked.After(a.InvitationTo(m.Meeting).Issued) {
			return false, err
		}
		_, err = l.env.Store.Invites().Change(ctx, i.Code, func(i *persist.Invite) error {
			if restored = !i.Active && i.Updated.UnixMicro() == revoked.UnixMicro(); restored {
				i.Active, i.Updated, i.UpdatedBy = true, time.Now(), i.Creator
			}
			return nil
		})
		return restored, err
	})
}
