package asn

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/bridge/schedule/mail"
	"dragoman/dialects/asn/rose"
)

// attrPeople is a meeting attribute.
const attrPeople = Name + "/people" // contacts that have more fields than name and address

// draft is a meeting before it is validated and stored.
type draft struct {
	subject, text string
	starts, ends  time.Time
	organizer     rose.ConferenceContact
	attendees     []rose.MeetingAttendee
	invited       bool // the attendee list was replaced
	notify        bool
}

// setAttendees replaces the attendees.
func (d *draft) setAttendees(all []rose.MeetingAttendee) {
	d.attendees, d.invited = make([]rose.MeetingAttendee, 0, len(all)), true
	for _, a := range all {
		a.Contact = sanitizeContact(a.Contact)
		d.attendees = append(d.attendees, a)
	}
}

// check validates the draft (PROTOCOL.md 8.1). fresh is true if the request sets the start or end time.
func (d draft) check(now time.Time, fresh bool) error {
	switch {
	case strings.TrimSpace(d.subject) == "":
		return fail(rose.InvalidArgument, "the subject is empty")
	case !d.ends.After(d.starts):
		return fail(rose.InvalidArgument, "the meeting must end after it starts")
	case fresh && !d.ends.After(now):
		return fail(rose.InvalidArgument, "the meeting is in the past")
	case strings.TrimSpace(d.organizer.DisplayName) == "":
		return fail(rose.DisplayNameMissing, "the organizer has no display name")
	}
	seen := map[string]bool{}
	for _, a := range d.attendees {
		address := strings.ToLower(deref(a.Contact.Mail))
		switch {
		case strings.TrimSpace(a.Contact.DisplayName) == "":
			return fail(rose.DisplayNameMissing, "an attendee has no display name")
		case d.notify && !mail.IsAddress(address):
			return fail(rose.MailAddressMissing, "an attendee has no valid mail address")
		case address != "" && seen[address]:
			return fail(rose.InvalidArgument, "two attendees have the same mail address")
		}
		seen[address] = true
	}
	return nil
}

// applyTo writes the draft into a meeting. Attendees listed in known keep their accounts and their replies.
func (d draft) applyTo(m *persist.Meeting, known []persist.Attendee) error {
	m.Title, m.About = d.subject, d.text
	m.Starts.At, m.Ends.At = d.starts, d.ends
	m.Room.Spec.Title, m.Room.Spec.About = bridge.Truncate(d.subject, bridge.MaxTitle), bridge.Truncate(d.text, bridge.MaxAbout)
	people := map[string]json.RawMessage{}
	note := func(c rose.ConferenceContact) {
		if text := rose.JSON.Marshal(&c); string(text) != string(rose.JSON.Marshal(plainContact(persist.Contact{Name: c.DisplayName, Mail: deref(c.Mail)}))) {
			people[personKey(c.DisplayName, deref(c.Mail))] = text
		}
	}
	note(d.organizer)
	var attendees []persist.Attendee
	for _, a := range d.attendees {
		attendees = append(attendees, attendeeOf(a, known))
		note(a.Contact)
	}
	if d.invited {
		m.Attendees = attendees
	}
	attrs := maps.Collect(maps.All(m.Attrs))
	delete(attrs, attrPeople)
	if len(people) > 0 {
		attrs[attrPeople] = string(marshal(people))
	}
	if m.Attrs = attrs; len(attrs[attrPeople]) > bridge.MaxAttrs*3/4 {
		return fail(rose.TooLarge, "the contacts are too large")
	}
	return nil
}

// attendeeOf converts an attendee to its stored form.
func attendeeOf(a rose.MeetingAttendee, known []persist.Attendee) persist.Attendee {
	x := persist.Attendee{Contact: persist.Contact{Name: a.Contact.DisplayName, Mail: deref(a.Contact.Mail)}, Invitation: persist.NewInvitation()}
	i := slices.IndexFunc(known, func(k persist.Attendee) bool {
		return sameMail(k.Mail, x.Mail) || k.Mail == "" && x.Mail == "" && nameOrGuest(k.Name) == x.Name
	})
	if i >= 0 {
		x.Account, x.Role, x.Answer, x.Invitation = known[i].Account, known[i].Role, known[i].Answer, known[i].Invitation
		if !x.Account.IsZero() {
			x.Contact = persist.Contact{} // the account provides the name and address
		}
	}
	if a.Role == rose.RoleModerator {
		x.Role = bridge.Moderator
	} else if x.Role == bridge.Moderator {
		x.Role = bridge.NoRole
	}
	return x
}

func personKey(name, mail string) string { return strings.ToLower(mail) + " " + name }

func plainContact(c persist.Contact) *rose.ConferenceContact {
	out := &rose.ConferenceContact{DisplayName: nameOrGuest(c.Name)}
	if c.Mail != "" {
		out.Mail = &c.Mail
	}
	return out
}

// fullContact returns a contact of a meeting with the extra fields that an asn client has stored, if any.
func fullContact(m persist.Meeting, c persist.Contact) rose.ConferenceContact {
	var people map[string]json.RawMessage
	var out rose.ConferenceContact
	if json.Unmarshal([]byte(m.Attrs[attrPeople]), &people) == nil {
		if text, ok := people[personKey(c.Name, c.Mail)]; ok && rose.JSON.Unmarshal(text, &out) == nil {
			return out
		}
	}
	return *plainContact(c)
}

// draftOf is the inverse of applyTo.
func draftOf(m persist.Meeting) draft {
	d := draft{subject: m.Title, text: m.About, starts: m.Starts.At, ends: m.Ends.At, organizer: fullContact(m, m.Organizer)}
	for _, a := range m.Attendees {
		x := rose.MeetingAttendee{Contact: fullContact(m, a.Contact)}
		if a.Role == bridge.Moderator {
			x.Role = rose.RoleModerator
		}
		d.attendees = append(d.attendees, x)
	}
	return d
}

// applyUpdate applies the fields that are present in an update.
func (d *draft) applyUpdate(a *rose.UpdateMeetingArgument) {
	d.notify = a.Notify
	if a.Subject != nil {
		d.subject = sanitizeLine(*a.Subject)
	}
	if a.Text != nil {
		d.text = sanitizeText(*a.Text)
	}
	if a.Start != nil {
		d.starts = *a.Start
	}
	if a.End != nil {
		d.ends = *a.End
	}
	if a.Attendees != nil {
		d.setAttendees(a.Attendees)
	}
}
