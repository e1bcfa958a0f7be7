package asn

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/bridge/schedule/ical"
	"dragoman/bridge/schedule/mail"
	"dragoman/dialects/asn/rose"
	"dragoman/dialects/internal/deps"
)

// mailTimeout is how long a response waits for the mail server (PROTOCOL.md 8.2).
const mailTimeout = 3 * time.Second

// outcomeWithMail returns an outcome that sends the mails if wanted is true, and appends the failed addresses to
// missed. Slow deliveries continue after the response.
func (c *caller) outcomeWithMail(value rose.Value, missed *[]string, wanted bool, mails []persist.Mail) outcome {
	out := outcome{value: value}
	if !wanted || len(mails) == 0 {
		return out
	}
	if c.server.env.Mail == nil {
		for _, m := range mails {
			*missed = append(*missed, m.To.Mail)
		}
		return out
	}
	out.finish = func(ctx context.Context) {
		ctx, cancel := context.WithTimeout(ctx, mailTimeout)
		defer cancel()
		for i, err := range c.server.env.Mail.Post(ctx, mails) {
			if err != nil {
				*missed = append(*missed, mails[i].To.Mail)
			}
		}
	}
	return out
}

// mailNotice describes an invitation, update or cancellation mail.
type mailNotice struct {
	method        string // iCalendar METHOD
	subjectPrefix string // prefix of the subject
	reason        string
	uninvited     bool // only the recipients are removed; the meeting takes place
}

// invitations returns the mails about a new or changed meeting. Attendees in before that are no longer invited get
// a cancellation.
func (c *caller) invitations(m persist.Meeting, before []persist.Attendee) []persist.Mail {
	n := mailNotice{method: ical.Request, subjectPrefix: "Invitation"}
	if m.Sequence > 0 {
		n.subjectPrefix = "Updated invitation"
	}
	stays := map[string]bool{}
	for _, a := range m.Attendees {
		stays[strings.ToLower(a.Mail)] = true
	}
	mails := c.buildMails(m, m.Attendees, n)
	for _, a := range before {
		if !stays[strings.ToLower(a.Mail)] { // one calendar object each, so that it names no other removed attendee
			mails = append(mails, c.buildMails(m, []persist.Attendee{a}, mailNotice{method: ical.Cancel, subjectPrefix: "Cancelled", uninvited: true})...)
		}
	}
	return mails
}

// updateMails is invitations for a changed meeting. If its room requires an invitation, as those of k3k and the lobby do,
// each attendee gets a personal link.
func (c *caller) updateMails(ctx context.Context, m persist.Meeting, before []persist.Attendee) ([]persist.Mail, error) {
	mails, env := c.invitations(m, before), c.server.env
	page := env.Outside.MailedPage(c.request)
	if !m.Room.Spec.Invited || env.Mail == nil || page == nil {
		return mails, nil
	}
	sender := mail.Sender{
		Env: deps.Of(env), Organizer: m.Organizer, Account: m.UpdatedBy, Remote: c.remote(), Page: page,
		CheckInviteLimit: func(context.Context, bridge.RoomID) error { return nil }, // the mail budget bounds them
	}
	if sender.CheckBudget() != nil {
		return mails, nil // the mailer refuses them, and the response lists their recipients
	}
	added, kept := mail.SplitAttendees(m, m.Attendees, before)
	invitations, err := sender.Build(ctx, mail.Notice{Kind: mail.Invitation, Meeting: m, To: added})
	if err != nil {
		return nil, err
	}
	updates, err := sender.Build(ctx, mail.Notice{Kind: mail.Update, Meeting: m, To: kept})
	removals := slices.DeleteFunc(mails, func(m persist.Mail) bool { return m.Method != ical.Cancel })
	return slices.Concat(invitations, updates, removals), err
}

// cancellations returns the mails that cancel a meeting.
func (c *caller) cancellations(m persist.Meeting, reason string) []persist.Mail {
	return c.buildMails(m, m.Attendees, mailNotice{method: ical.Cancel, subjectPrefix: "Cancelled", reason: reason})
}

// buildMails returns the same mail for each recipient that has an address. The mail contains no token, so the
// recipient joins as a guest.
func (c *caller) buildMails(m persist.Meeting, to []persist.Attendee, n mailNotice) []persist.Mail {
	to = slices.DeleteFunc(slices.Clone(to), func(a persist.Attendee) bool { return !isMailAddress(a.Mail) })
	if len(to) == 0 {
		return nil
	}
	listed := m.Attendees
	if n.uninvited {
		listed = to
	}
	one := persist.Mail{
		Subject: n.subjectPrefix + ": " + m.Title, Text: c.mailBody(m, n), Calendar: c.calendarEvent(m, listed, n).String(), Method: n.method,
		Sender: m.UpdatedBy, Remote: c.remote(), Cancels: n.method == ical.Cancel,
	}
	if isMailAddress(m.Organizer.Mail) {
		one.ReplyTo = m.Organizer
	}
	mails := make([]persist.Mail, 0, len(to))
	for _, a := range to {
		one.To = a.Contact
		mails = append(mails, one)
	}
	return mails
}

// mailBody returns the plain text of the mail.
func (c *caller) mailBody(m persist.Meeting, n mailNotice) string {
	var text strings.Builder
	say := func(format string, args ...any) { fmt.Fprintf(&text, format+"\n", args...) }
	const format = "Monday, 2 January 2006, 15:04 MST"
	say("%s: %s", n.subjectPrefix, m.Title)
	say("")
	say("Start:     %s", m.Starts.At.UTC().Format(format))
	say("End:       %s", m.Ends.At.UTC().Format(format))
	say("Organizer: %s", formatContact(m.Organizer))
	if n.reason != "" {
		say("\n%s", n.reason)
	}
	if m.About != "" {
		say("\n%s", m.About)
	}
	if link := c.mailedJoinURL(m.Room.Spec.ID); link != "" && n.method == ical.Request {
		say("\nJoin the meeting: %s", link)
	}
	return text.String()
}

// calendarEvent returns the calendar attachment.
func (c *caller) calendarEvent(m persist.Meeting, listed []persist.Attendee, n mailNotice) ical.Event {
	link := c.mailedJoinURL(m.Room.Spec.ID)
	e := ical.Event{
		Method: n.method, UID: mail.UID(m, c.server.cfg.Domain), Sequence: m.Sequence,
		Stamp: time.Now(), Starts: m.Starts.At, Ends: m.Ends.At, Summary: m.Title, Description: m.About, URL: link,
		Organizer: ical.Person{Name: m.Organizer.Name, Mail: m.Organizer.Mail}, Uninvited: n.uninvited,
	}
	if link != "" {
		e.Description = strings.TrimSpace(m.About + "\n\n" + link)
	}
	if from, ok := c.server.env.Mail.(persist.Addressed); ok && !isMailAddress(e.Organizer.Mail) {
		e.Organizer.Mail = from.Address().Mail // calendars refuse an invitation without an organizer
	}
	for _, a := range listed {
		if isMailAddress(a.Mail) {
			e.Attendees = append(e.Attendees, ical.Person{Name: a.Name, Mail: a.Mail, Chair: a.Role == bridge.Moderator})
		}
	}
	return e
}

func formatContact(c persist.Contact) string {
	if c.Mail == "" {
		return c.Name
	}
	return c.Name + " <" + c.Mail + ">"
}
