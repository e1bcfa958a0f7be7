package mail

import (
	"cmp"
	"context"
	"strings"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/bridge/schedule/ical"
	"dragoman/bridge/schedule/series"
)

var subjects = map[Kind]bridge.NoticeKind{
	Invitation: "mail.subject.invitation", Update: "mail.subject.update",
	Cancellation: "mail.subject.cancellation", Removal: "mail.subject.removal",
}

// subject names the original day if the notice concerns one date of a series.
func (n Notice) subject() string {
	m := n.Meeting
	subject := n.language.Text(subjects[n.Kind], "title", m.Title)
	if !m.Series.IsZero() {
		subject += " (" + n.language.formatDay(m.Occurrence.In(zoneOf(m.Starts))) + ")"
	}
	return subject
}

// mailText returns the plain text of a mail. It omits the room's password, because queued mail is stored
// unencrypted.
func mailText(n Notice, organizer persist.Contact, link, dialIn string) string {
	m, l := n.Meeting, n.language
	lines := []string{n.subject(), ""}
	if !n.restored.At.IsZero() {
		lines = append(lines, l.Text("mail.restored", "time", l.formatMoment(n.restored)), "")
	}
	lines = append(lines, n.dateLines()...)
	if len(m.Recurrence) > 0 {
		lines = append(lines, l.Text("mail.repeats", "rule", n.repetition))
	}
	lines = append(lines, l.Text("mail.organizer", "name", strings.TrimSuffix(organizer.Name+" <"+organizer.Mail+">", " <>")))
	if !m.Series.IsZero() {
		lines = append(lines, "", l.Text("mail.instance", "time", l.formatMoment(persist.Moment{At: m.Occurrence, Zone: m.Starts.Zone})))
	}
	if n.Reason != "" {
		lines = append(lines, "", n.Reason)
	}
	if m.About != "" && n.invites() {
		lines = append(lines, "", m.About)
	}
	if link != "" {
		lines = append(lines, "", l.Text("mail.join", "url", link))
	}
	if m.Room.Spec.Secrets[bridge.Speaker] != "" && n.invites() {
		lines = append(lines, l.Text("mail.password"))
	}
	if n.toCoHost && n.invites() {
		lines = append(lines, l.Text("mail.coHost"))
	}
	if dialIn != "" {
		lines = append(lines, "", dialIn)
	}
	return strings.Join(lines, "\n") + "\n"
}

// dateLines returns the lines of a mail that give the meeting's next date.
func (n Notice) dateLines() []string {
	l, date := n.language, cmp.Or(n.Next, &n.Meeting)
	switch {
	case n.Next != nil && series.IsFinished(*n.Next, time.Now()):
		return []string{l.Text("mail.finished")}
	case n.Meeting.Timeless:
		return nil
	}
	return []string{l.Text("mail.start", "time", l.formatMoment(date.Starts)), l.Text("mail.end", "time", l.formatMoment(date.Ends))}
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
func (s Sender) calendarEntry(ctx context.Context, n Notice, organizer persist.Contact) (*ical.Event, error) {
	m, method := n.Meeting, ical.Request
	if n.dropped != nil {
		m = *n.dropped
	}
	if m.Timeless {
		return nil, nil
	}
	if !n.invites() || n.dropped != nil {
		method = ical.Cancel
	}
	if from, ok := s.Env.Mail.(persist.Addressed); ok && organizer.Mail == "" {
		organizer.Mail = from.Address().Mail // calendars refuse an invitation without an organizer
	}
	e := entryOf(m, organizer)
	e.UID, e.Method, e.Uninvited = UID(m, s.Env.CalendarDomain), method, n.Kind == Removal
	e.NoReplies = n.noReplies
	if !m.Series.IsZero() {
		whole, err := s.Env.Store.Meetings().Get(ctx, m.Series, persist.AccountID{})
		e.Instance = instanceOf(whole.Meeting, m.Occurrence)
		return &e, err
	}
	if len(m.Recurrence) == 0 || method == ical.Cancel {
		return &e, nil
	}
	r, err := series.Load(ctx, s.Env.Store.Meetings(), m)
	if err == nil {
		addInstances(r, &e, organizer)
	}
	return &e, err
}

// addInstances adds the patterns and the exceptions of a series to its calendar entry.
func addInstances(r series.Recurring, e *ical.Event, organizer persist.Contact) {
	var cancelled []time.Time
	for _, x := range r.Exceptions {
		if x.Cancelled {
			cancelled = append(cancelled, x.Occurrence)
			continue
		}
		changed := entryOf(r.InstanceWith(x.Occurrence, x), organizer)
		changed.UID, changed.Instance = e.UID, instanceOf(r.Meeting, x.Occurrence)
		changed.NoReplies = e.NoReplies
		changed.Description = strings.ToValidUTF8(changed.Description[:min(len(changed.Description), maxChangedDescriptions/len(r.Exceptions))], "")
		e.Changed = append(e.Changed, changed)
	}
	e.Recurrence = r.Schedule.Properties(cancelled)
}

// UID returns the UID of a meeting's calendar entry, which depends on where the meeting was scheduled.
func UID(m persist.Meeting, domain string) string {
	if domain != "" && IsConference(m) {
		return m.ID.String() + "@" + domain
	}
	return m.ID.String()
}

func instanceOf(whole persist.Meeting, start time.Time) ical.Instance {
	return ical.Instance{Starts: start.In(zoneOf(whole.Starts)), AllDay: whole.AllDay}
}

func entryOf(m persist.Meeting, organizer persist.Contact) ical.Event {
	zone := zoneOf(m.Starts)
	return ical.Event{
		Sequence: m.Sequence, Stamp: time.Now(), Starts: m.Starts.At.In(zone), Ends: m.Ends.At.In(zone), AllDay: m.AllDay,
		Summary: m.Title, Description: m.About, Organizer: ical.Person{Name: organizer.Name, Mail: organizer.Mail},
	}
}

// addressEntry returns a copy of a calendar entry for one recipient, who may be zero.
func addressEntry(e ical.Event, to ical.Person, link, dialIn string) ical.Event {
	if to.Mail != "" {
		e.Attendees = []ical.Person{to}
	}
	e.URL, e.Description = link, strings.TrimSpace(e.Description+"\n\n"+link)
	e.Description = strings.TrimSpace(e.Description + "\n\n" + dialIn)
	changed := e.Changed
	e.Changed = nil
	for _, c := range changed {
		e.Changed = append(e.Changed, addressEntry(c, to, link, dialIn))
	}
	return e
}
