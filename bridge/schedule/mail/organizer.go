package mail

import (
	"cmp"
	"context"
	"net/url"
	"slices"
	"strings"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/bridge/schedule/ical"
	"dragoman/bridge/schedule/mailed"
)

// addOrganizerCopy adds the mail for the organizer's own calendar, unless the organizer gets one as an attendee. A request
// goes from an organizer to an attendee (RFC 5546, 3.2.2), so in this entry the server invites the organizer.
func (s Sender) addOrganizerCopy(ctx context.Context, out *Outbox, n Notice) {
	to, err := s.organizerOf(ctx, n.Meeting)
	if to.Mail == "" {
		_, _ = s.logSkipped(ctx, n.Meeting.ID, n.Meeting.Creator) // not a failure: the page offers the entry as a download
		return
	}
	attends := slices.ContainsFunc(out.Mails, func(m persist.Mail) bool { return strings.EqualFold(m.To.Mail, to.Mail) })
	if s.Env.Mail == nil || attends {
		return
	}
	entry, entryErr := s.calendarEntry(ctx, n, persist.Contact{Name: to.Name})
	link, linkErr := s.organizerLink(ctx, n)
	unsent, unsentErr := s.loadBacklog(ctx, n)
	if err := cmp.Or(err, entryErr, linkErr, unsentErr); err != nil {
		out.addFailure(to.Mail, err)
		return
	}
	chair := ical.Person{Name: to.Name, Mail: to.Mail, Chair: true, Accepted: true}
	out.Mails = append(out.Mails, s.newMail(&draft{Notice: n, organizer: to, entry: entry, backlog: unsent}, chair, link, ""))
}

// keepOrganizer replaces the removal of the organizer from the attendees with an update of the organizer's own entry.
func (s Sender) keepOrganizer(ctx context.Context, notices []Notice) []Notice {
	i := slices.IndexFunc(notices, func(n Notice) bool { return n.Kind == Removal && len(n.To) > 0 })
	if i < 0 {
		return notices
	}
	removal := notices[i]
	organizer, _ := s.organizerOf(ctx, removal.Meeting) // addMails reports the errors
	notices[i].To = slices.DeleteFunc(slices.Clone(removal.To), func(a persist.Attendee) bool {
		to, _ := s.recipientOf(ctx, a)
		return to.Mail != "" && strings.EqualFold(to.Mail, organizer.Mail)
	})
	return append(notices, Notice{Kind: Update, Meeting: removal.Meeting, ToOrganizer: len(notices[i].To) < len(removal.To)})
}

// organizerLink returns the meeting's address, or else a link at which the organizer signs in.
func (s Sender) organizerLink(ctx context.Context, n Notice) (string, error) {
	if s.Page == nil || !n.invites() {
		return "", nil
	}
	room := n.Meeting.Room.Spec.ID
	address, err := mailed.New(s.Env).FindAddress(ctx, room)
	if !address.Active {
		return s.Page.String() + "?room=" + url.QueryEscape(string(room)), err
	}
	return mailed.AddressURL(s.Page, address), nil
}

// FormatCalendar returns a meeting's calendar object without attendees (RFC 5546, 3.2.1).
func (s Sender) FormatCalendar(ctx context.Context, m persist.Meeting) (string, error) {
	if m.Timeless {
		return "", bridge.Errorf(bridge.BadRequest, "cannot create a calendar entry: the meeting has no time")
	}
	n := Notice{Kind: Invitation, Meeting: m}
	organizer, err := s.organizerOf(ctx, m)
	entry, entryErr := s.calendarEntry(ctx, n, organizer)
	link, linkErr := s.organizerLink(ctx, n)
	entry.Method = ical.Publish
	return addressEntry(*entry, ical.Person{}, link, "").String(), cmp.Or(err, entryErr, linkErr)
}
