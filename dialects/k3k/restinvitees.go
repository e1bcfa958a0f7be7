package k3k

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/bridge/schedule/mail"
	"dragoman/bridge/schedule/mailed"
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

// attendeeOf returns a function that reports whether an attendee is the user, by account or by verified address.
func attendeeOf(who persist.Account) func(persist.Attendee) bool {
	return func(a persist.Attendee) bool {
		if !a.Account.IsZero() {
			return a.Account == who.ID
		}
		return who.MailVerified && who.Mail != "" && strings.EqualFold(a.Mail, who.Mail)
	}
}

// roleIn returns the role and the grant with which a user joins a stored room. It returns NoRole unless the user is the
// room's creator, who needs no grant, or has a valid invitation to its event.
func (srv *server) roleIn(ctx context.Context, who persist.Account, room persist.StoredRoom) (role bridge.Role, g bridge.Grant, err error) {
	if room.Creator == who.ID {
		return bridge.Moderator, g, nil
	}
	e, err := srv.env.Store.Meetings().OfRoom(ctx, room.Spec.ID, who.ID)
	if bridge.CodeOf(err) == bridge.NotFound {
		return bridge.NoRole, g, nil
	}
	isUser := attendeeOf(who)
	for _, a := range e.Attendees {
		if has := max(a.Role, bridge.Speaker); isUser(a) && has > role && srv.env.Revocations.CheckGrant(ctx, a.Grant(e.Meeting)) == nil {
			role, g = has, a.Grant(e.Meeting)
		}
	}
	if role != bridge.NoRole && who.MailVerified {
		g.Invitee = mailed.Invitee(srv.env.IDs, room.Spec.ID, who.Mail)
	}
	return role, g, err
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
	return srv.addInvitee(r, e.ID, who, q.Role)
}

// dropRevokedInvitee removes an invitee whose grant or mailed credentials are revoked, so that the owner can invite them
// again.
func (srv *server) dropRevokedInvitee(ctx context.Context, m persist.Meeting, who persist.Account) error {
	i := slices.IndexFunc(m.Attendees, attendeeOf(who))
	if i < 0 {
		return nil
	}
	g := m.Attendees[i].Grant(m)
	g.Issuer = m.Room.Creator.Issuer()
	revoked, err := srv.env.Schedule().Links.IsRevoked(ctx, m, m.Attendees[i])
	if revoked || bridge.CodeOf(srv.env.Revocations.CheckGrant(ctx, g)) == bridge.Forbidden {
		_, _, err = srv.removeInvitee(ctx, m.ID, who)
	}
	return err
}

// errInvited ends the change of an event that has the invitee already.
var errInvited = errors.New("already invited")

// addInvitee stores an invitee and sends the invitation. An invitee without an account is removed again if the mail
// is refused, because the mail is their only way to learn of the event.
func (srv *server) addInvitee(r *request, event persist.MeetingID, who persist.Account, role inviteeRole) (reply, error) {
	added := newAttendee(who, role)
	added.Invitation = persist.NewInvitation()
	m, err := srv.env.Store.Meetings().Change(r.ctx(), event, func(m *persist.Meeting) error {
		if who.ID == m.Creator || slices.ContainsFunc(m.Attendees, attendeeOf(who)) {
			return errInvited
		}
		m.Attendees = append(slices.Clone(m.Attendees), added)
		m.Sequence++
		return nil
	})
	if errors.Is(err, errInvited) {
		return noContent(), nil
	}
	if err != nil {
		return reply{}, err
	}
	if err := srv.sendNotice(r, mail.Notice{Kind: mail.Invitation, Meeting: m, To: []persist.Attendee{added}}); err != nil && who.ID.IsZero() {
		_, _, undo := srv.removeInvitee(context.WithoutCancel(r.ctx()), event, who)
		return reply{}, errors.Join(err, undo)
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

// accountByMail returns the account with a verified mail address. If there is none, the result has only the address.
func (srv *server) accountByMail(ctx context.Context, address string) (persist.Account, error) {
	if !mail.IsAddress(address) {
		return persist.Account{}, &invalidField{"email", "invalid_email", "invalid mail address"}
	}
	a, err := srv.env.Store.Accounts().ByMail(ctx, address)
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
	return noContent(), srv.withdrawInvitation(r, e.ID, who)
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
	return noContent(), srv.withdrawInvitation(r, e.ID, who)
}

// withdrawInvitation removes an invitee and notifies them. The revocation ends their sessions within seconds, but they
// lose the moderator role immediately.
func (srv *server) withdrawInvitation(r *request, event persist.MeetingID, who persist.Account) error {
	m, removed, err := srv.removeInvitee(r.ctx(), event, who)
	if len(removed) == 0 {
		return err
	}
	if slices.ContainsFunc(removed, func(a persist.Attendee) bool { return a.Role == bridge.Moderator }) {
		err = errors.Join(err, srv.setRunningRole(r.ctx(), m.Room, who, bridge.Speaker))
	}
	srv.notify(r, mail.Notice{Kind: mail.Removal, Meeting: m, To: removed})
	return err
}

// removeInvitee removes a user from the attendees of an event, and revokes their credentials.
func (srv *server) removeInvitee(ctx context.Context, event persist.MeetingID, who persist.Account) (m persist.Meeting, removed []persist.Attendee, err error) {
	isUser := attendeeOf(who)
	m, err = srv.env.Store.Meetings().Change(ctx, event, func(m *persist.Meeting) error {
		removed = slices.DeleteFunc(slices.Clone(m.Attendees), func(a persist.Attendee) bool { return !isUser(a) })
		if len(removed) == 0 {
			return errNotInvited()
		}
		m.Attendees = slices.DeleteFunc(slices.Clone(m.Attendees), isUser)
		m.Sequence++
		return nil
	})
	if err != nil {
		return m, nil, err
	}
	return m, removed, srv.env.Schedule().Links.Withdraw(ctx, m, removed)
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
	err = srv.changeAttendee(r.ctx(), e.ID, who, func(a *persist.Attendee) { a.Role = q.Role.stored() })
	if err != nil {
		return reply{}, err
	}
	role := bridge.Speaker
	if q.Role == moderatorInvitee {
		role = bridge.Moderator
	}
	return noContent(), srv.setRunningRole(r.ctx(), e.Room, who, role)
}

// changeAttendee changes the attendees of an event that stand for a user.
func (srv *server) changeAttendee(ctx context.Context, event persist.MeetingID, who persist.Account, change func(*persist.Attendee)) error {
	isUser := attendeeOf(who)
	_, err := srv.env.Store.Meetings().Change(ctx, event, func(m *persist.Meeting) error {
		if !slices.ContainsFunc(m.Attendees, isUser) {
			return errNotInvited()
		}
		m.Attendees = slices.Clone(m.Attendees)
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

// setRunningRole grants or revokes the moderator role of a user who is in the meeting. The room's creator keeps it.
func (srv *server) setRunningRole(ctx context.Context, room persist.StoredRoom, who persist.Account, role bridge.Role) error {
	if who.User == "" || who.ID == room.Creator {
		return nil
	}
	return ignoreNotRunning(bridge.AsService(ctx, srv.env.Host, room.Spec.ID, Name, func(s *bridge.Session) (err error) {
		for _, p := range slices.Concat(s.At.Participants, s.At.Elsewhere) {
			if p.User == who.User && p.Kind != bridge.Phone && (p.Role == bridge.Moderator) != (role == bridge.Moderator) {
				err = errors.Join(err, ignoreNotRunning(s.Do(ctx, bridge.SetRole{Target: p.ID, Role: role})))
			}
		}
		return err
	}))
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
	return noContent(), srv.changeAttendee(r.ctx(), e.ID, r.me, func(a *persist.Attendee) {
		a.Account, a.Contact, a.Answer = r.me.ID, persist.Contact{}, answer
	})
}

// pendingInvites handles GET users/me/pending_invites. It stops counting at Limits.Rooms.
func (srv *server) pendingInvites(r *request) (reply, error) {
	q := persist.Query{Viewer: r.me.ID, Answers: []persist.Answer{persist.Unanswered}, Limit: 100}
	if r.me.MailVerified {
		q.Mail = r.me.Mail
	}
	var doc struct {
		Total int `json:"total_pending_invites"`
	}
	for {
		page, err := srv.env.Store.Meetings().List(r.ctx(), q)
		doc.Total += len(page.Entries)
		if q.After = page.Next; err != nil || q.After == "" || doc.Total >= srv.cfg.Limits.Rooms {
			return reply{body: doc}, err
		}
	}
}
