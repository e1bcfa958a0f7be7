package schedule

import (
	"cmp"
	"context"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/bridge/schedule/mail"
)

// ReplacePersonalLink revokes a personal link, which may be revoked already, and any other of its invitee. It mails that
// invitee a new one, unless the meeting is over. m is a result of FindRoom.
func (s *Service) ReplacePersonalLink(ctx context.Context, a Actor, m persist.Meeting, link persist.Invite) (Result, error) {
	ctx, cancel := detach(ctx)
	defer cancel()
	a.Silent = a.Silent || !s.mailsLinks(a, m)
	update, _, err := s.planReplacement(ctx, m, link)
	if err := cmp.Or(a.checkOwner(m), err, s.checkMailBudget(a, update)); err != nil {
		return Result{}, err
	}
	if err := a.Limits.Budget.Take(a.Client); err != nil {
		return Result{}, err
	}
	var earlier []persist.Invite
	r, err := s.commit(ctx, a, func(ctx context.Context) ([]mail.Notice, error) {
		// This locks the meeting against another replacement, and against the invitee's removal.
		m, err := s.raiseSequence(ctx, m.ID)
		if err != nil {
			return nil, err
		}
		update, address, err := s.planReplacement(ctx, m, link)
		if err == nil {
			earlier, err = s.Links.DeactivatePersonal(ctx, m.Room.Spec.ID, address, a.Account)
		}
		if err == nil {
			err = s.checkInviteLimit(ctx, a.Limits, m.Room.Spec.ID)
		}
		if err == nil {
			_, err = s.Links.IssuePersonal(ctx, m, address)
		}
		return []mail.Notice{update}, err
	})
	if err != nil {
		return r, err
	}
	for _, i := range earlier {
		if i.Active || i.Code == link.Code { // the previous attempt may have failed to end its sessions
			err = cmp.Or(err, s.env.Revocations.RetireGrant(ctx, i.Grant().ID))
		}
	}
	return a.sendMail(ctx, r, err)
}

// planReplacement returns the notice to the invitee of a personal link, and that invitee's address.
func (s *Service) planReplacement(ctx context.Context, m persist.Meeting, link persist.Invite) (n mail.Notice, address string, _ error) {
	invitee, err := s.Links.FindAttendee(ctx, m, link.Grant())
	if err != nil || invitee == nil {
		return n, "", cmp.Or[error](err, bridge.Errorf(bridge.NotFound, "the link belongs to no invitee"))
	}
	if revoked, err := s.Links.IsRevoked(ctx, m, *invitee); revoked || err != nil {
		return n, "", cmp.Or[error](err, bridge.Errorf(bridge.Forbidden, "cannot replace the link: the operator has revoked the invitee's account").
			WithReason("refusal.inviteeRevoked"))
	}
	who, err := s.Links.ContactOf(ctx, *invitee)
	return mail.Notice{Kind: mail.Update, Meeting: m, To: []persist.Attendee{*invitee}}, who.Mail, err
}
