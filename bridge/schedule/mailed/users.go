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
	return l.visitMatching(ctx, user, persist.Query{}, visit)
}

// visitMatching is VisitMeetings for the meetings that match the filters of a query.
func (l Links) visitMatching(ctx context.Context, user bridge.UserID, q persist.Query, visit func(persist.Meeting, string) error) error {
	id := persist.AccountOf(user)
	who, err := l.ContactOf(ctx, persist.Attendee{Account: id})
	if err != nil {
		return err
	}
	q.Viewer, q.Mail, q.Limit = id, who.Mail, 100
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

// changeLinks calls change with each link that was mailed to a user for the meetings that match a query. It returns the
// grants of the changed links.
func (l Links) changeLinks(ctx context.Context, user bridge.UserID, q persist.Query, change func(persist.Invite) (bool, error)) (all []bridge.Grant, err error) {
	err = l.visitMatching(ctx, user, q, func(m persist.Meeting, address string) error {
		links, err := l.ListPersonal(ctx, m.Room.Spec.ID, address)
		for _, i := range links {
			changed, err := change(i)
			if g := i.Grant(); changed && !g.Expired() {
				g.Holder = address
				all = append(all, g)
			}
			if bridge.IgnoreCode(err, bridge.NotFound) != nil {
				return err
			}
		}
		return err
	})
	return all, err
}

// RevokeLinks revokes the links that were mailed to a user, and returns their grants. It marks the links with the time of
// the user's revocation, for RestoreLinks. Years of past meetings take long, so it starts with those that have not ended.
func (l Links) RevokeLinks(ctx context.Context, user bridge.UserID, revoked time.Time) (all []bridge.Grant, _ error) {
	revoke := func(i persist.Invite) (bool, error) {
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
	}
	for _, q := range []persist.Query{{Timeless: new(true)}, {From: time.Now()}, {}} {
		grants, err := l.changeLinks(ctx, user, q, revoke)
		if all = append(all, grants...); err != nil {
			return all, err
		}
	}
	return all, nil
}

// RestoreLinks undoes the call of RevokeLinks with the same time, and returns the grants that are valid again. The link
// of a revoked organizer becomes valid when the organizer is restored too.
func (l Links) RestoreLinks(ctx context.Context, user bridge.UserID, revoked time.Time) ([]bridge.Grant, error) {
	return l.changeLinks(ctx, user, persist.Query{}, func(i persist.Invite) (bool, error) { return l.restoreLink(ctx, i, revoked) })
}

// restoreLink activates a link that has the mark of a revocation, and reports whether the link is then valid.
func (l Links) restoreLink(ctx context.Context, link persist.Invite, revoked time.Time) (valid bool, err error) {
	isMarked := func(i *persist.Invite) bool { return !i.Active && i.Updated.UnixMicro() == revoked.UnixMicro() }
	if !isMarked(&link) {
		return false, nil
	}
	m, err := l.env.Store.Meetings().OfRoom(ctx, link.Room, persist.AccountID{})
	if err != nil {
		return false, err
	}
	a, err := l.FindAttendee(ctx, m.Meeting, link.Grant())
	if err != nil || a == nil || a.Invitation.Issued.After(revoked) { // the link's invitation was withdrawn meanwhile
		return false, err
	}
	organizerRevoked, err := l.env.Revocations.RevokedAt(ctx, link.Creator.Issuer())
	if err != nil {
		return false, err
	}
	issued, invited := time.Now(), a.InvitationTo(m.Meeting).Issued
	waitsForOrganizer := organizerRevoked.After(invited)
	if waitsForOrganizer { // the organizer's revocation must cover the link, and the link's own must not
		issued = invited
		if err := l.env.Revocations.RestoreIssuer(ctx, string(link.Grant().ID), time.Time{}); err != nil {
			return false, err
		}
	}
	_, err = l.env.Store.Invites().Change(ctx, link.Code, func(i *persist.Invite) error {
		if isMarked(i) {
			i.Active, i.Updated, i.UpdatedBy = true, issued, i.Creator
			valid = !waitsForOrganizer
		}
		return nil
	})
	return valid, err
}
