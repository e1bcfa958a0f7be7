package k3k

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"strconv"
	"strings"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/dialects"
	"dragoman/dialects/internal/ical"
	"dragoman/dialects/internal/mailed"
	"dragoman/dialects/internal/series"
)

// mailTimeout is how long a response waits for the mail server. Slower deliveries continue afterwards.
const mailTimeout = 3 * time.Second

// noticeKind is the occasion of a mail, and the prefix of its subject.
type noticeKind string

// Kinds of notices.
const (
	invitationNotice   noticeKind = "Invitation"
	updateNotice       noticeKind = "Updated invitation"
	cancellationNotice noticeKind = "Cancelled"
	removalNotice      noticeKind = "Invitation withdrawn"
)

// mailNotice describes the mails about an event, or about one instance of it.
type mailNotice struct {
	kind  noticeKind
	event persist.Meeting
	to    []persist.Attendee
	// dropped is the previous version of an event that has become time-independent. Its calendar entry is cancelled.
	dropped *persist.Meeting
}

// invites reports whether the recipients are still expected to join.
func (n mailNotice) invites() bool { return n.kind == invitationNotice || n.kind == updateNotice }

// notifyOfChange notifies the invitees if an event or an instance has changed in a way that their mails show.
func (srv *server) notifyOfChange(r *request, was, m persist.Meeting) {
	n := mailNotice{kind: updateNotice, event: m, to: m.Attendees}
	samePassword := was.Room.Spec.Secrets[bridge.Speaker] == m.Room.Spec.Secrets[bridge.Speaker]
	switch {
	case m.Cancelled && was.Cancelled:
		return
	case m.Cancelled:
		n.kind = cancellationNotice
	case !was.Cancelled && sameSchedule(was, m) && was.Title == m.Title && was.About == m.About && samePassword:
		return
	case m.Timeless && !was.Timeless:
		was.Sequence = m.Sequence
		n.dropped = &was
	}
	srv.notify(r, n)
}

// notifyOfDeletion sends the cancellation of a deleted event.
func (srv *server) notifyOfDeletion(r *request, m persist.Meeting) {
	m.Sequence++
	srv.notify(r, mailNotice{kind: cancellationNotice, event: m, to: m.Attendees})
}

// notify sends a notice about a change that stands even if the mail fails.
func (srv *server) notify(r *request, n mailNotice) {
	_ = srv.sendNotice(r, n) // sendNotice has logged the error
}

func (r *request) suppressesMail() bool {
	suppress, err := strconv.ParseBool(r.URL.Query().Get("suppress_email_notification"))
	return err == nil && suppress
}

// checkMailBudget refuses a change of an event whose invitees could not be notified.
func (srv *server) checkMailBudget(r *request, m persist.Meeting) error {
	mailer, ok := srv.env.Mail.(persist.Budgeted)
	if !ok || len(m.Attendees) == 0 || r.suppressesMail() {
		return nil
	}
	return mailer.CheckBudget(r.me.ID, dialects.Remote(r.Request))
}

// sendNotice sends one mail to each recipient that has a trusted address. It logs and returns the first error.
func (srv *server) sendNotice(r *request, n mailNotice) error {
	if r.suppressesMail() || len(n.to) == 0 {
		return nil
	}
	if srv.env.Mail == nil {
		if n.kind == invitationNotice {
			srv.env.Log.Warn("invitation mail not sent: no mail server is configured; set mail.server", "event", n.event.ID)
		}
		return nil
	}
	// The change is stored, so its mails are queued even if the client disconnects.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(r.ctx()), time.Minute)
	defer cancel()
	mails, err := srv.buildMails(ctx, r, n)
	if err == nil {
		ctx, cancel := context.WithTimeout(ctx, mailTimeout)
		defer cancel()
		err = cmp.Or(srv.env.Mail.Post(ctx, mails)...)
	}
	if err != nil {
		// The cause may quote an address.
		srv.env.Log.Warn("could not send mail about an event", "event", n.event.ID, "reason", bridge.MessageOf(err))
	}
	return err
}

// buildMails returns the mails of a notice. Each names only the organizer and its recipient, who may be a guest
// without access to the list of invitees.
func (srv *server) buildMails(ctx context.Context, r *request, n mailNotice) (mails []persist.Mail, err error) {
	organizer := contactOf(r.me)
	entry, err := srv.calendarEntry(ctx, n, organizer)
	if err != nil {
		return nil, err
	}
	for _, a := range n.to {
		to, err := srv.recipientOf(ctx, a)
		if err != nil {
			return nil, err
		}
		if !isMailAddress(to.Mail) {
			continue
		}
		link, err := srv.joinLink(ctx, r, n, a, to.Mail)
		if err != nil {
			return nil, err
		}
		dialIn, err := srv.dialInText(ctx, n, a)
		if err != nil {
			return nil, err
		}
		mail := persist.Mail{
			To: to, ReplyTo: organizer, Subject: string(n.kind) + ": " + n.event.Title, Text: mailText(n, organizer, link, dialIn),
			Sender: r.me.ID, Remote: dialects.Remote(r.Request),
		}
		if entry != nil {
			who := ical.Person{Name: to.Name, Mail: to.Mail, Chair: a.Role == bridge.Moderator}
			mail.Calendar, mail.Method = addressEntry(*entry, who, link, dialIn).String(), entry.Method
		}
		mails = append(mails, mail)
	}
	return mails, nil
}

// contactOf returns the name of an account, and its address if that is verified.
func contactOf(a persist.Account) persist.Contact {
	c := persist.Contact{Name: a.Name}
	if a.MailVerified && isMailAddress(a.Mail) {
		c.Mail = a.Mail
	}
	return c
}

func (srv *server) recipientOf(ctx context.Context, a persist.Attendee) (persist.Contact, error) {
	if a.Account.IsZero() {
		return a.Contact, nil
	}
	account, err := srv.env.Store.Accounts().Get(ctx, a.Account)
	if bridge.CodeOf(err) == bridge.NotFound {
		return persist.Contact{}, nil
	}
	return contactOf(account), err
}

// joinLink returns the link in a recipient's mail, or "" if there is none. Users get the web frontend's page of the
// room, if its address is known. All others get an invite of their own.
func (srv *server) joinLink(ctx context.Context, r *request, n mailNotice, a persist.Attendee, address string) (string, error) {
	base := srv.env.Outside.MailedPage(r.Request)
	if frontend, err := url.Parse(srv.cfg.FrontendURL); err == nil && srv.cfg.FrontendURL != "" {
		base = frontend
	}
	switch {
	case base == nil || !n.invites():
		return "", nil
	case srv.cfg.FrontendURL != "" && !a.Account.IsZero():
		return base.JoinPath("room", RoomUUID(n.event.Room.Spec.ID)).String(), nil
	}
	if revoked, err := mailed.IsRevoked(ctx, srv.env, n.event, a); revoked || err != nil {
		return "", err
	}
	code, err := srv.mailedInvite(ctx, n, address)
	if err != nil || code.IsZero() {
		return "", err
	}
	return base.JoinPath("invite", code.String()).String(), nil
}

// mailedInvite returns the code of a recipient's invite, which it creates if necessary. The code is zero if the owner
// has revoked the invite, which only a new invitation renews, and in an update that exceeds the limit of invites.
func (srv *server) mailedInvite(ctx context.Context, n mailNotice, address string) (persist.InviteCode, error) {
	m, now, invites := n.event, time.Now(), srv.env.Store.Invites()
	code := mailed.Code(srv.env.IDs, m.Room.Spec.ID, address)
	expires := now.AddDate(100, 0, 0) // W offers the first invite without an expiry as the link for all guests
	i, err := invites.Get(ctx, code)
	switch {
	case bridge.CodeOf(err) == bridge.NotFound:
		if err := srv.checkInviteLimit(ctx, m.Room.Spec.ID); err != nil {
			if n.kind == updateNotice && bridge.CodeOf(err) == bridge.TooMany {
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
	case err != nil || i.Good(now) && srv.isActive(ctx, i):
	case n.kind == invitationNotice:
		_, err = invites.Change(ctx, code, func(i *persist.Invite) error {
			i.Active, i.Expires, i.Updated = true, expires, now
			return nil
		})
	default:
		return persist.InviteCode{}, nil
	}
	return code, err
}

// mailText returns the plain text of a mail. It omits the room's password, because queued mail is stored
// unencrypted.
func mailText(n mailNotice, organizer persist.Contact, link, dialIn string) string {
	m := n.event
	lines := []string{string(n.kind) + ": " + m.Title, ""}
	add := func(format string, args ...any) { lines = append(lines, fmt.Sprintf(format, args...)) }
	if !m.Timeless {
		add("Start:     %s", formatMoment(m.Starts))
		add("End:       %s", formatMoment(m.Ends))
	}
	if len(m.Recurrence) > 0 {
		add("Repeats:   %s", bridge.SingleLine(strings.Join(m.Recurrence, " ")))
	}
	add("Organizer: %s", strings.TrimSuffix(organizer.Name+" <"+organizer.Mail+">", " <>"))
	if !m.Series.IsZero() {
		add("\nThis applies only to the meeting of the series that was planned for %s.", formatMoment(persist.Moment{At: m.Occurrence, Zone: m.Starts.Zone}))
	}
	if m.About != "" && n.invites() {
		add("\n%s", m.About)
	}
	if link != "" {
		add("\nJoin the meeting: %s", link)
	}
	if password(m.Room) != nil && n.invites() {
		add("Guests need the meeting's password. Ask the organizer for it.")
	}
	if dialIn != "" {
		add("\n%s", dialIn)
	}
	return strings.Join(lines, "\n") + "\n"
}

func formatMoment(m persist.Moment) string {
	zone := zoneOf(m)
	return m.At.In(zone).Format("Monday, 2 January 2006, 15:04") + " (" + zone.String() + ")"
}

// zoneOf returns the zone of a stored time, or UTC if the zone is unknown.
func zoneOf(m persist.Moment) *time.Location {
	zone, err := series.Zone(m.Zone)
	if err != nil {
		return time.UTC
	}
	return zone
}

// maxChangedDescriptions is the size of the descriptions of all changed instances in one calendar entry, in bytes.
const maxChangedDescriptions = 32 << 10

// calendarEntry returns the calendar entry of a notice, without a recipient. It returns nil for a time-independent
// event.
func (srv *server) calendarEntry(ctx context.Context, n mailNotice, organizer persist.Contact) (*ical.Event, error) {
	m, method := n.event, ical.Request
	if n.dropped != nil {
		m = *n.dropped
	}
	if m.Timeless {
		return nil, nil
	}
	if !n.invites() || n.dropped != nil {
		method = ical.Cancel
	}
	if from, ok := srv.env.Mail.(persist.Addressed); ok && organizer.Mail == "" {
		organizer.Mail = from.Address().Mail // calendars refuse an invitation without an organizer
	}
	e := entryOf(m, organizer)
	e.Method, e.Uninvited = method, n.kind == removalNotice
	if !m.Series.IsZero() {
		whole, err := srv.env.Store.Meetings().Get(ctx, m.Series, persist.AccountID{})
		e.Instance = instanceOf(whole.Meeting, m.Occurrence)
		return &e, err
	}
	if len(m.Recurrence) == 0 || method == ical.Cancel {
		return &e, nil
	}
	r, err := srv.loadRecurring(ctx, m)
	if err == nil {
		r.addInstances(&e, organizer)
	}
	return &e, err
}

// addInstances adds the patterns and the exceptions of a series to its calendar entry.
func (r recurring) addInstances(e *ical.Event, organizer persist.Contact) {
	var cancelled []time.Time
	for _, x := range r.exceptions {
		if x.Cancelled {
			cancelled = append(cancelled, x.Occurrence)
			continue
		}
		changed := entryOf(r.instanceWith(x.Occurrence, x), organizer)
		changed.Instance = instanceOf(r.Meeting, x.Occurrence)
		changed.Description = truncate(changed.Description, maxChangedDescriptions/len(r.exceptions))
		e.Changed = append(e.Changed, changed)
	}
	e.Recurrence = r.schedule.Properties(cancelled)
}

func instanceOf(whole persist.Meeting, start time.Time) ical.Instance {
	return ical.Instance{Starts: start.In(zoneOf(whole.Starts)), AllDay: whole.AllDay}
}

func entryOf(m persist.Meeting, organizer persist.Contact) ical.Event {
	zone := zoneOf(m.Starts)
	return ical.Event{
		UID: m.ID.String(), Sequence: m.Sequence, Stamp: time.Now(), Starts: m.Starts.At.In(zone), Ends: m.Ends.At.In(zone), AllDay: m.AllDay,
		Summary: m.Title, Description: m.About, Organizer: ical.Person{Name: organizer.Name, Mail: organizer.Mail},
	}
}

// addressEntry returns a copy of a calendar entry for one recipient.
func addressEntry(e ical.Event, to ical.Person, link, dialIn string) ical.Event {
	e.Attendees, e.URL, e.Description = []ical.Person{to}, link, strings.TrimSpace(e.Description+"\n\n"+link)
	e.Description = strings.TrimSpace(e.Description + "\n\n" + dialIn)
	changed := e.Changed
	e.Changed = nil
	for _, c := range changed {
		e.Changed = append(e.Changed, addressEntry(c, to, link, dialIn))
	}
	return e
}
