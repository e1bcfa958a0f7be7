// Package mail sends the invitations, updates and cancellations of scheduled meetings, with a personal link for
// each recipient.
package mail

import (
	"cmp"
	"context"
	"fmt"
	"net/mail"
	"net/netip"
	"net/url"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/bridge/schedule/ical"
	"dragoman/bridge/schedule/mailed"
	"dragoman/bridge/schedule/pins"
	"dragoman/bridge/schedule/series"
)

// mailTimeout is how long a response waits for the mail server. Slower deliveries continue afterwards.
const mailTimeout = 3 * time.Second

// Kind is the occasion of a mail, and the prefix of its subject.
type Kind string

// Kinds of notices.
const (
	Invitation   Kind = "Invitation"
	Update       Kind = "Updated invitation"
	Cancellation Kind = "Cancelled"
	Removal      Kind = "Invitation withdrawn"
)

// Notice describes the mails about an event, or about one instance of it.
type Notice struct {
	Kind    Kind
	Meeting persist.Meeting
	To      []persist.Attendee
	// dropped is the previous version of an event that has become time-independent. Its calendar entry is cancelled.
	dropped *persist.Meeting
}

// invites reports whether the recipients are still expected to join.
func (n Notice) invites() bool { return n.Kind == Invitation || n.Kind == Update }

// NeedsBudget reports whether the notice sends mails that Sender.CheckBudget applies to.
func (n Notice) NeedsBudget() bool { return n.invites() && len(n.To) > 0 }

// OfChange returns the notice of a changed meeting or instance. It has no recipients if the mails would not show the change.
func OfChange(was, m persist.Meeting) Notice {
	n := Notice{Kind: Update, Meeting: m, To: m.Attendees}
	samePassword := was.Room.Spec.Secrets[bridge.Speaker] == m.Room.Spec.Secrets[bridge.Speaker]
	switch {
	case m.Cancelled && was.Cancelled:
		n.To = nil
	case m.Cancelled:
		n.Kind = Cancellation
	case !was.Cancelled && series.SameSchedule(was, m) && was.Title == m.Title && was.About == m.About && samePassword:
		n.To = nil
	case m.Timeless && !was.Timeless:
		was.Sequence = m.Sequence
		n.dropped = &was
	}
	return n
}

// SplitAttendees returns the attendees of a list whose invitation is not in another list, and those whose invitation is.
func SplitAttendees(m persist.Meeting, list, other []persist.Attendee) (only, both []persist.Attendee) {
	known := map[bridge.GrantID]bool{}
	for _, a := range other {
		known[a.InvitationTo(m).ID] = true
	}
	for _, a := range list {
		if known[a.InvitationTo(m).ID] {
			both = append(both, a)
		} else {
			only = append(only, a)
		}
	}
	return only, both
}

// A Sender sends mail on behalf of a user.
type Sender struct {
	Env         mailed.Env
	Organizer   persist.Contact
	Account     persist.AccountID // whose budget the mails count against
	Remote      netip.Addr
	Page        *url.URL // the lobby; nil: unknown
	FrontendURL string   // OpenTalk's web frontend, which replaces Page; may be empty
	// CheckInviteLimit returns TooMany if a room cannot have another invite.
	CheckInviteLimit func(context.Context, bridge.RoomID) error
}

// CheckBudget returns TooMany if the mailer would refuse the user's next mails.
func (s Sender) CheckBudget() error {
	if mailer, ok := s.Env.Mail.(persist.Budgeted); ok {
		return mailer.CheckBudget(s.Account, s.Remote)
	}
	return nil
}

// Send sends one mail to each recipient that has a trusted address. It logs and returns the first error.
func (s Sender) Send(ctx context.Context, n Notice) error {
	if len(n.To) == 0 {
		return nil
	}
	if s.Env.Mail == nil {
		if n.Kind == Invitation {
			s.Env.Log.Warn("invitation mail not sent: no mail server is configured; set mail.server", "event", n.Meeting.ID)
		}
		return nil
	}
	// The change is stored, so its mails are queued even if the client disconnects.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Minute)
	defer cancel()
	mails, err := s.Build(ctx, n)
	if err == nil {
		ctx, cancel := context.WithTimeout(ctx, mailTimeout)
		defer cancel()
		err = cmp.Or(s.Env.Mail.Post(ctx, mails)...)
	}
	if err != nil {
		// The cause may quote an address.
		s.Env.Log.Warn("could not send mail about an event", "event", n.Meeting.ID, "reason", bridge.MessageOf(err))
	}
	return err
}

// Build returns the mails of a notice. Each names only the organizer and its recipient, who may be a guest
// without access to the list of invitees.
func (s Sender) Build(ctx context.Context, n Notice) (mails []persist.Mail, err error) {
	organizer := s.Organizer
	entry, err := s.calendarEntry(ctx, n, organizer)
	if err != nil {
		return nil, err
	}
	for _, a := range n.To {
		to, err := s.recipientOf(ctx, a)
		if err != nil {
			return nil, err
		}
		if !IsAddress(to.Mail) {
			continue
		}
		link, err := s.joinLink(ctx, n, a, to.Mail)
		if err != nil {
			return nil, err
		}
		dialIn, err := s.dialInText(ctx, n, a)
		if err != nil {
			return nil, err
		}
		mail := persist.Mail{
			To: to, ReplyTo: organizer, Subject: string(n.Kind) + ": " + n.Meeting.Title, Text: mailText(n, organizer, link, dialIn),
			Sender: s.Account, Remote: s.Remote, Cancels: !n.invites(),
		}
		if entry != nil {
			who := ical.Person{Name: to.Name, Mail: to.Mail, Chair: a.Role == bridge.Moderator}
			mail.Calendar, mail.Method = addressEntry(*entry, who, link, dialIn).String(), entry.Method
		}
		mails = append(mails, mail)
	}
	return mails, nil
}

// maxMailAddress is the maximum length of a mail address, in bytes (RFC 5321, 4.5.3.1.3).
const maxMailAddress = 254

// IsAddress reports whether a text is a mail address without a display name.
func IsAddress(address string) bool {
	a, err := mail.ParseAddress(address)
	return err == nil && a.Address == address && len(address) <= maxMailAddress
}

// ContactOf returns the name of an account, and its address if that is verified.
func ContactOf(a persist.Account) persist.Contact {
	c := persist.Contact{Name: a.Name}
	if a.MailVerified && IsAddress(a.Mail) {
		c.Mail = a.Mail
	}
	return c
}

func (s Sender) recipientOf(ctx context.Context, a persist.Attendee) (persist.Contact, error) {
	if a.Account.IsZero() {
		return a.Contact, nil
	}
	account, err := s.Env.Store.Accounts().Get(ctx, a.Account)
	if bridge.CodeOf(err) == bridge.NotFound {
		return persist.Contact{}, nil
	}
	return ContactOf(account), err
}

// joinLink returns the link in a recipient's mail, or "" if there is none. Users get the web frontend's page of the
// room, if its address is known. All others get an invite of their own.
func (s Sender) joinLink(ctx context.Context, n Notice, a persist.Attendee, address string) (string, error) {
	base := s.Page
	if frontend, err := url.Parse(s.FrontendURL); err == nil && s.FrontendURL != "" {
		base = frontend
	}
	switch {
	case base == nil || !n.invites():
		return "", nil
	case s.FrontendURL != "" && !a.Account.IsZero():
		return base.JoinPath("room", string(n.Meeting.Room.Spec.ID)).String(), nil
	}
	if revoked, err := mailed.New(s.Env).IsRevoked(ctx, n.Meeting, a); revoked || err != nil {
		return "", err
	}
	code, err := s.mailedInvite(ctx, n, address)
	if err != nil || code.IsZero() {
		return "", err
	}
	return base.JoinPath("invite", code.String()).String(), nil
}

// mailedInvite returns the code of a recipient's invite, which it creates if necessary. The code is zero if the owner
// has revoked the invite, which only a new invitation renews, and in an update that exceeds the limit of invites.
func (s Sender) mailedInvite(ctx context.Context, n Notice, address string) (persist.InviteCode, error) {
	m, now, invites := n.Meeting, time.Now(), s.Env.Store.Invites()
	code := mailed.Code(s.Env.IDs, m.Room.Spec.ID, address)
	expires := now.AddDate(100, 0, 0) // OpenTalk's frontend offers the first invite without an expiry as the link for all guests
	i, err := invites.Get(ctx, code)
	switch {
	case bridge.CodeOf(err) == bridge.NotFound:
		if err := s.CheckInviteLimit(ctx, m.Room.Spec.ID); err != nil {
			if n.Kind == Update && bridge.CodeOf(err) == bridge.TooMany {
				err = nil
			}
			return persist.InviteCode{}, err
		}
		err = invites.Create(ctx, persist.Invite{
			Code: code, Room: m.Room.Spec.ID, Creator: m.Creator, Created: now, UpdatedBy: m.Creator, Updated: now, Expires: expires, Active: true,
		})
		if bridge.CodeOf(err) == bridge.Exists {
			err = nil
		}
	case err != nil || i.Good(now) && mailed.New(s.Env).IsActive(ctx, i):
	case n.Kind == Invitation:
		_, err = invites.Change(ctx, code, func(i *persist.Invite) error {
			i.Active, i.Expires, i.Updated = true, expires, now
			return nil
		})
	default:
		return persist.InviteCode{}, nil
	}
	return code, err
}

// dialInText returns the paragraph of a mail that explains how to dial in, or "".
func (s Sender) dialInText(ctx context.Context, n Notice, to persist.Attendee) (string, error) {
	if s.Env.Telephone == "" || !n.invites() {
		return "", nil
	}
	if revoked, err := mailed.New(s.Env).IsRevoked(ctx, n.Meeting, to); revoked || err != nil {
		return "", err
	}
	number, err := pins.New(s.Env).OfRoom(ctx, n.Meeting.Room.Spec.ID)
	if err == nil {
		number, err = pins.New(s.Env).OfAttendee(ctx, number, n.Meeting, to)
	}
	if bridge.CodeOf(err) == bridge.NotFound {
		return "", nil
	}
	if err != nil {
		return "", err
	}
	return fmt.Sprintf("Join by telephone: %s\nMeeting ID: %s\nYour personal PIN: %s\nOne tap: %[1]s,,%[2]s,,%[3]s", s.Env.Telephone, number.ID, string(number.PIN)), nil
}
