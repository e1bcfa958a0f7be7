package asn

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/dialects/asn/ical"
	"dragoman/dialects/asn/rose"
)

// mailTime is how long an answer waits for the mail server (PROTOCOL.md 8.2).
const mailTime = 3 * time.Second

// notified returns an outcome that sends the mails, if wanted, and adds the failed addresses to
// missed. Slow deliveries go on after the answer.
func (c *caller) notified(value rose.Value, missed *[]string, wanted bool, mails []persist.Mail) outcome {
	out := outcome{value: value}
	if !wanted || len(mails) == 0 {
		return out
	}
	if c.d.env.Mail == nil {
		for _, m := range mails {
			*missed = append(*missed, m.To.Mail)
		}
		return out
	}
	out.rest = func(ctx context.Context) {
		ctx, cancel := context.WithTimeout(ctx, mailTime)
		defer cancel()
		for i, err := range c.d.env.Mail.Post(ctx, mails) {
			if err != nil {
				*missed = append(*missed, mails[i].To.Mail)
			}
		}
	}
	return out
}

// notice is what people are told of a meeting.
type notice struct {
	method    string // of the calendar object
	word      string // before the subject
	reason    string
	uninvited bool // only they are taken off it
}

// invitations returns the mails about a new or changed meeting. Those in before who are no longer
// attendees get a cancellation.
func (c *caller) invitations(m persist.Meeting, before []persist.Attendee) []persist.Mail {
	n := notice{method: ical.Request, word: "Invitation"}
	if m.Sequence > 0 {
		n.word = "Updated invitation"
	}
	stays := map[string]bool{}
	for _, a := range m.Attendees {
		stays[strings.ToLower(a.Mail)] = true
	}
	off := slices.DeleteFunc(slices.Clone(before), func(a persist.Attendee) bool { return stays[strings.ToLower(a.Mail)] })
	return append(c.letters(m, m.Attendees, n), c.letters(m, off, notice{method: ical.Cancel, word: "Cancelled", uninvited: true})...)
}

// cancellations are the mails that take a meeting back.
func (c *caller) cancellations(m persist.Meeting, reason string) []persist.Mail {
	return c.letters(m, m.Attendees, notice{method: ical.Cancel, word: "Cancelled", reason: reason})
}

// letters returns the same mail for each recipient with an address. It holds no token: its reader
// joins as a guest.
func (c *caller) letters(m persist.Meeting, to []persist.Attendee, n notice) []persist.Mail {
	to = slices.DeleteFunc(slices.Clone(to), func(a persist.Attendee) bool { return !wellFormed(a.Mail) })
	if len(to) == 0 {
		return nil
	}
	listed := m.Attendees
	if n.uninvited {
		listed = to
	}
	one := persist.Mail{
		Subject: n.word + ": " + m.Title, Text: c.text(m, n), Calendar: c.event(m, listed, n).String(), Method: n.method, Sender: m.UpdatedBy,
	}
	if wellFormed(m.Organizer.Mail) {
		one.ReplyTo = m.Organizer
	}
	mails := make([]persist.Mail, 0, len(to))
	for _, a := range to {
		one.To = a.Contact
		mails = append(mails, one)
	}
	return mails
}

// text returns the body of the mail.
func (c *caller) text(m persist.Meeting, n notice) string {
	var text strings.Builder
	say := func(format string, args ...any) { fmt.Fprintf(&text, format+"\n", args...) }
	const format = "Monday, 2 January 2006, 15:04 MST"
	say("%s: %s", n.word, m.Title)
	say("")
	say("From %s", m.Starts.At.UTC().Format(format))
	say("to   %s", m.Ends.At.UTC().Format(format))
	say("by   %s", named(m.Organizer))
	if n.reason != "" {
		say("\n%s", n.reason)
	}
	if m.About != "" {
		say("\n%s", m.About)
	}
	if link := c.joinURL(m.Room.Spec.ID); link != "" && n.method == ical.Request {
		say("\nTo attend: %s", link)
	}
	return text.String()
}

// event returns the calendar attachment.
func (c *caller) event(m persist.Meeting, listed []persist.Attendee, n notice) ical.Event {
	link := c.joinURL(m.Room.Spec.ID)
	e := ical.Event{
		Method: n.method, UID: string(m.Room.Spec.ID) + "@" + c.d.cfg.Domain, Sequence: m.Sequence,
		Stamp: time.Now(), Starts: m.Starts.At, Ends: m.Ends.At, Summary: m.Title, Description: m.About, URL: link,
		Organizer: ical.Person{Name: m.Organizer.Name, Mail: m.Organizer.Mail}, Uninvited: n.uninvited,
	}
	if link != "" {
		e.Description = strings.TrimSpace(m.About + "\n\n" + link)
	}
	if from, ok := c.d.env.Mail.(persist.Addressed); ok && !wellFormed(e.Organizer.Mail) {
		e.Organizer.Mail = from.Address().Mail // calendars refuse an invitation without an organizer
	}
	for _, a := range listed {
		if wellFormed(a.Mail) {
			e.Attendees = append(e.Attendees, ical.Person{Name: a.Name, Mail: a.Mail, Chair: a.Role == bridge.Moderator})
		}
	}
	return e
}

func named(c persist.Contact) string {
	if c.Mail == "" {
		return c.Name
	}
	return c.Name + " <" + c.Mail + ">"
}
