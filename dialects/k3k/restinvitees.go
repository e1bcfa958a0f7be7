package k3k

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/bridge/schedule"
	"dragoman/bridge/schedule/mail"
)

// inviteeRole is the role that an invitee has in the meeting (PROTOCOL.md 4.4).
type inviteeRole string

// Roles of invitees.
const (
	plainInvitee     inviteeRole = "user"
	moderatorInvitee inviteeRole = "moderator"
)

// UnmarshalText accepts only the two known roles.
func (r *inviteeRole) UnmarshalText(text []byte) error {
	switch *r = inviteeRole(text); *r {
	case plainInvitee, moderatorInvitee:
		return nil
	}
	return errors.New("unknown role: expected user or moderator")
}

// stored returns the role as it is stored with an attendee.
func (r inviteeRole) stored() bridge.Role {
	if r == moderatorInvitee {
		return bridge.Moderator
	}
	return bridge.NoRole
}

func inviteeRoleOf(a persist.Attendee) inviteeRole {
	if a.Role == bridge.Moderator {
		return moderatorInvitee
	}
	return plainInvitee
}

// findAccess returns a user's role and grant for a stored room.
func (srv *server) findAccess(ctx context.Context, who persist.Account, room bridge.RoomID) (schedule.Access, error) {
	m, err := srv.env.Schedule().FindRoom(ctx, room)
	if err != nil {
		return schedule.Access{}, err
	}
	return srv.env.Schedule().AccessOf(ctx, schedule.PersonOf(who), m)
}

func (srv *server) listInvitees(r *request) (reply, error) {
	e, err := srv.loadEvent(r, false)
	if err != nil {
		return reply{}, err
	}
	all, err := srv.invitees(r.ctx(), e.Attendees)
	return reply{body: all}, err
}

// invite handles POST events/{id}/invites. The invitee is given as an account ID or a mail address.
func (srv *server) invite(r *request) (reply, error) {
	q, err := decodeBody[struct {
		Invitee *persist.AccountID `json:"invitee"`
		Mail    *string            `json:"email"`
		Role    inviteeRole        `json:"role"`
	}](r)
	if err == nil {
		err = required((q.Invitee == nil) != (q.Mail == nil))
	}
	if err != nil {
		return reply{}, err
	}
	e, err := srv.loadEvent(r, true)
	if err != nil {
		return reply{}, err
	}
	var who persist.Account
	if q.Invitee != nil {
		who, err = srv.env.Store.Accounts().Get(r.ctx(), *q.Invitee)
	} else {
		who, err = srv.accountByMail(r.ctx(), *q.Mail)
	}
	if err == nil {
		err = srv.dropRevokedInvitee(r.ctx(), e.Meeting, who)
	}
	if err != nil {
		return reply{}, err
	}
	if who.ID.IsZero() {
		srv.logUnverified(r.ctx(), e.ID, who.Mail)
	}
	return srv.addInvitee(r, e.ID, who, q.Role)
}

// logUnverified logs that an invited address belongs to an account that will not see the event.
func (srv *server) logUnverified(ctx context.Context, event persist.MeetingID, address string) {
	similar, _ := srv.env.Store.Accounts().Find(ctx, address, foundUsers) // the invitation does not depend on it
	if i := slices.IndexFunc(similar, func(a persist.Account) bool { return strings.EqualFold(a.Mail, address) }); i >= 0 {
		srv.env.Log.Warn("inviting a user as a guest: the account's mail address is not verified (oidc.trust_mail)", "event", event, "account", similar[i].ID)
	}
}

// dropRevokedInvitee removes an invitee whose grant or mailed credentials are revoked, so that the owner can invite them
// again.
func (srv *server) dropRevokedInvitee(ctx context.Context, m persist.Meeting, who persist.Account) error {
	i := slices.IndexFunc(m.Attendees, schedule.PersonOf(who).Is)
	if i < 0 {
		return nil
	}
	g := m.Attendees[i].Grant(m)
	g.Issuer = m.Room.Creator.Issuer()
	revoked, err := srv.env.Schedule().Links.IsRevoked(ctx, m, m.Attendees[i])
	if revoked || bridge.CodeOf(srv.env.Revocations.CheckGrant(ctx, g)) == bridge.Forbidden {
		err = srv.removeSilently(ctx, m.ID, who)
	}
	return err
}

func (srv *server) removeSilently(ctx context.Context, event persist.MeetingID, who persist.Account) error {
	return srv.env.Schedule().RemoveAttendees(ctx, schedule.Actor{Authorized: true, Silent: true}, event, schedule.PersonOf(who).Is)
}

// errInvited ends the change of an event that has the invitee already.
var errInvited = errors.New("already invited")

// addInvitee stores an invitee and sends the invitation. An invitee without an account is removed again if the mail
// is refused, because the mail is their only way to learn of the event.
func (srv *server) addInvitee(r *request, event persist.MeetingID, who persist.Account, role inviteeRole) (reply, error) {
	added := newAttendee(who, role)
	added.Invitation = persist.NewInvitation()
	saved, err := srv.env.Schedule().ChangeAttendees(r.ctx(), srv.actor(r), event, func(m *persist.Meeting) error {
		if who.ID == m.Creator || slices.ContainsFunc(m.Attendees, schedule.PersonOf(who).Is) {
			return errInvited
		}
		m.Attendees = append(m.Attendees, added)
		return nil
	})
	if errors.Is(err, errInvited) {
		return noContent(), nil
	}
	if err != nil {
		return reply{}, err
	}
	if err := saved.MailError; err != nil && !errors.Is(err, mail.ErrNoServer) && who.ID.IsZero() {
		return reply{}, errors.Join(err, srv.removeSilently(r.ctx(), event, who))
	}
	return reply{status: http.StatusCreated}, nil
}

func newAttendee(who persist.Account, role inviteeRole) persist.Attendee {
	a := persist.Attendee{Account: who.ID, Role: role.stored()}
	if who.ID.IsZero() {
		a.Mail = who.Mail
	}
	return a
}

// findVerifiedAccount is Accounts.ByMail without the accounts that k3k's users cannot log in to.
func findVerifiedAccount(ctx context.Context, accounts persist.Accounts, address string) (persist.Account, error) {
	a, err := accounts.ByMail(ctx, address)
	if err == nil && !a.MailVerified {
		return persist.Account{}, bridge.Errorf(bridge.NotFound, "there is no such account")
	}
	return a, err
}

// accountByMail returns the account with a verified mail address. If there is none, the result has only the address.
func (srv *server) accountByMail(ctx context.Context, address string) (persist.Account, error) {
	if !mail.IsAddress(address) {
		return persist.Account{}, &invalidField{"email", "invalid_email", "invalid mail address"}
	}
	a, err := findVerifiedAccount(ctx, srv.env.Store.Accounts(), address)
	if bridge.CodeOf(err) == bridge.NotFound {
		return persist.Account{Profile: bridge.Profile{Mail: address, MailVerified: true}}, nil
	}
	return a, err
}

// loadInvitee returns the event and the account in the request's path. The user must be the event's creator.
func (srv *server) loadInvitee(r *request) (e persist.Entry, who persist.Account, err error) {
	if e, err = srv.loadEvent(r, true); err != nil {
		return e, who, err
	}
	var id persist.AccountID
	if id.UnmarshalText([]byte(r.PathValue("user"))) != nil || id.IsZero() {
		return e, who, bridge.Errorf(bridge.NotFound, "there is no such user")
	}
	who, err = srv.env.Store.Accounts().Get(r.ctx(), id)
	if bridge.CodeOf(err) == bridge.NotFound {
		return e, persist.Account{ID: id}, nil
	}
	return e, who, err
}

func errNotInvited() error { return bridge.Errorf(bridge.NotFound, "that user is not invited") }

// uninvite handles DELETE events/{id}/invites/{user}.
func (srv *server) uninvite(r *request) (reply, error) {
	e, who, err := srv.loadInvitee(r)
	if err != nil {
		return reply{}, err
	}
	return noContent(), srv.env.Schedule().RemoveAttendees(r.ctx(), srv.actor(r), e.ID, schedule.PersonOf(who).Is)
}

// uninviteByMail handles DELETE events/{id}/invites/email.
func (srv *server) uninviteByMail(r *request) (reply, error) {
	q, err := decodeBody[struct {
		Mail *string `json:"email"`
	}](r)
	if err == nil {
		err = required(q.Mail != nil)
	}
	if err != nil {
		return reply{}, err
	}
	e, err := srv.loadEvent(r, true)
	if err != nil {
		return reply{}, err
	}
	who, err := srv.accountByMail(r.ctx(), *q.Mail)
	if err != nil {
		return reply{}, err
	}
	return noContent(), srv.env.Schedule().RemoveAttendees(r.ctx(), srv.actor(r), e.ID, schedule.PersonOf(who).Is)
}

// changeInvitee handles PATCH events/{id}/invites/{user}.
func (srv *server) changeInvitee(r *request) (reply, error) {
	q, err := decodeBody[struct {
		Role inviteeRole `json:"role"`
	}](r)
	if err == nil {
		err = required(q.Role != "")
	}
	if err != nil {
		return reply{}, err
	}
	e, who, err := srv.loadInvitee(r)
	if err != nil {
		return reply{}, err
	}
	return noContent(), srv.changeAttendee(r, e.ID, who, func(a *persist.Attendee) { a.Role = q.Role.stored() })
}

// changeAttendee changes the attendees of an event that stand for a user.
func (srv *server) changeAttendee(r *request, event persist.MeetingID, who persist.Account, change func(*persist.Attendee)) error {
	isUser := schedule.PersonOf(who).Is
	actor := srv.actor(r)
	actor.Authorized = who.ID == r.me.ID // an invitee responds
	if !actor.Authorized {
		actor.SetsRoleOf = schedule.PersonOf(who)
	}
	_, err := srv.env.Schedule().ChangeAttendees(r.ctx(), actor, event, func(m *persist.Meeting) error {
		if !slices.ContainsFunc(m.Attendees, isUser) {
			return errNotInvited()
		}
		for i, a := range m.Attendees {
			if isUser(a) {
				m.Attendees[i].Invitation = a.InvitationTo(*m) // a substitute would change when the account is linked
				change(&m.Attendees[i])
			}
		}
		return nil
	})
	return err
}

func (srv *server) acceptEvent(r *request) (reply, error) {
	return srv.answerInvitation(r, persist.Accepted)
}

func (srv *server) declineEvent(r *request) (reply, error) {
	return srv.answerInvitation(r, persist.Declined)
}

// answerInvitation records the response to an invitation. An attendee who was invited by mail address is linked to
// the account from then on.
func (srv *server) answerInvitation(r *request, answer persist.Answer) (reply, error) {
	e, err := srv.loadEvent(r, false)
	if err != nil {
		return reply{}, err
	}
	return noContent(), srv.changeAttendee(r, e.ID, r.me, func(a *persist.Attendee) {
		a.Account, a.Contact, a.Answer = r.me.ID, persist.Contact{}, answer
	})
}

// pendingInvites handles GET users/me/pending_invites. It stops counting at Limits.Rooms.
func (srv *server) pendingInvites(r *request) (reply, error) {
	q := persist.Query{Viewer: r.me.ID, Mail: schedule.PersonOf(r.me).Mail, Answers: []persist.Answer{persist.Unanswered}}
	total, err := srv.env.Schedule().Meetings().Count(r.ctx(), q, max(srv.cfg.Limits.Rooms, 100))
	return reply{body: map[string]int{"total_pending_invites": total}}, err
}
