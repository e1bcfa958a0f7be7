// Package mail sends the invitations, updates and cancellations of scheduled meetings, with a personal link for
// each recipient.
package mail

import (
	"cmp"
	"context"
	"net/mail"
	"net/netip"
	"net/url"
	"slices"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/bridge/schedule/ical"
	"dragoman/bridge/schedule/mailed"
	"dragoman/bridge/schedule/pins"
	"dragoman/bridge/schedule/series"
)

// Kind is the occasion of a mail.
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
	Reason  string // of a cancellation; may be empty
	// Next is the date of a series that the text names. If it is nil, Build reads it from the store.
	Next *persist.Meeting
	// ToOrganizer is set if the notice changes the organizer's own calendar.
	ToOrganizer   bool
	language      language
	repetition    string // in words
	toCoHost      bool
	restored      persist.Moment // the start of a date that is no longer cancelled
	restoredTopic string         // of that date
	noReplies     bool           // the organizer's entry has no attendees, so a calendar cannot apply their replies
	// dropped is the previous version of an event that has become time-independent. Its calendar entry is cancelled.
	dropped *persist.Meeting
}

// invites reports whether the recipients are still expected to join.
func (n Notice) invites() bool { return n.Kind == Invitation || n.Kind == Update }

// NeedsBudget reports whether the notice sends mails that Sender.CheckBudget applies to.
func (n Notice) NeedsBudget() bool { return n.invites() && len(n.To) > 0 }

// OfChange returns the notice of a changed meeting or instance. It has no recipients if the mails would not show the change.
func OfChange(was, m persist.Meeting) Notice {
	n := Notice{Kind: Update, Meeting: m, To: m.Attendees, ToOrganizer: true}
	samePassword := was.Room.Spec.Secrets[bridge.Speaker] == m.Room.Spec.Secrets[bridge.Speaker]
	sameDetails := was.Title == m.Title && was.About == m.About && samePassword
	switch {
	case m.Cancelled && was.Cancelled:
		n.To, n.ToOrganizer = nil, false
	case m.Cancelled:
		n.Kind = Cancellation
	case !was.Cancelled && series.SameSchedule(was, m) && sameDetails:
		n.To, n.ToOrganizer = nil, false
	case m.Timeless && !was.Timeless:
		was.Sequence = m.Sequence
		n.dropped = &was
	}
	return n
}

// OfRestored returns the notice of an instance that is no longer cancelled. It contains the whole series, because a
// calendar has excluded the date from its rule, and an update of the instance does not undo that.
func OfRestored(whole, instance persist.Meeting) Notice {
	return Notice{Kind: Update, Meeting: whole, To: whole.Attendees, ToOrganizer: true, restored: instance.Starts, restoredTopic: topicOf(instance)}
}

// Links holds the addresses to which the mails of an API lead.
type Links struct {
	Page        *url.URL // the lobby; nil: unknown
	FrontendURL string   // OpenTalk's web frontend, which replaces Page; may be empty
	// ByID returns a link without a credential, which replaces the personal links to a room that admits guests by its ID.
	// It may be nil.
	ByID func(bridge.RoomID) string
}

// IsConference reports whether asn has scheduled a meeting: only asn gives a meeting and its room the same ID. The
// calendar entries of such a meeting list all attendees.
func IsConference(m persist.Meeting) bool { return m.ID.String() == string(m.Room.Spec.ID) }

// A Sender builds mail on behalf of a user.
type Sender struct {
	Links
	Env     mailed.Env
	Account persist.AccountID // whose budget the mails count against
	Remote  netip.Addr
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

// Build returns the mails of the notices about a meeting, one for each recipient that has a trusted address. The
// other attendees are failures of the Outbox.
func (s Sender) Build(ctx context.Context, m persist.Meeting, notices []Notice) Outbox {
	out := Outbox{env: s.Env, meeting: m.ID}
	needsInvites := m.Room.Spec.Invited && s.Page != nil && slices.ContainsFunc(notices, Notice.NeedsBudget)
	if s.ByID != nil && needsInvites && s.CheckBudget() == nil { // only the budget bounds the invites of this API
		s.ByID = nil
	}
	language, byLobby := s.findLanguage(ctx, m)
	repetition, next := language.describeRepetition(m), s.findNextDate(ctx, m)
	if byLobby {
		notices = s.keepOrganizer(ctx, notices)
	}
	for i := range notices {
		notices[i].language, notices[i].repetition = language, repetition
		notices[i].Next = cmp.Or(notices[i].Next, next)
		notices[i].noReplies = byLobby && !IsConference(m)
		s.addMails(ctx, &out, notices[i])
	}
	for _, n := range notices {
		if byLobby && n.ToOrganizer && !m.IsStandingRoom() {
			s.addOrganizerCopy(ctx, &out, n)
		}
	}
	out.dropFalseRemovals()
	return out
}

// findNextDate returns the next instance of a series, or nil.
func (s Sender) findNextDate(ctx context.Context, m persist.Meeting) *persist.Meeting {
	if len(m.Recurrence) == 0 {
		return nil
	}
	r, err := series.Load(ctx, s.Env.Store.Meetings(), m)
	if err != nil { // calendarEntry reports it
		return nil
	}
	return new(r.Next(time.Now()))
}

func (s Sender) addMails(ctx context.Context, out *Outbox, n Notice) {
	if len(n.To) == 0 {
		return
	}
	d, failed := s.newDraft(ctx, n)
	for _, a := range n.To {
		to, err := s.recipientOf(ctx, a)
		if err == nil && to.Mail == "" {
			out.addFailure(s.logSkipped(ctx, n.Meeting.ID, a.Account))
			continue
		}
		d.toCoHost = a.Role == bridge.Moderator && !IsConference(n.Meeting)
		if err := cmp.Or(failed, err); err != nil {
			out.addFailure(to.Mail, err)
		} else if mail, err := s.buildMail(ctx, &d, a, to); err != nil {
			out.addFailure(to.Mail, err)
		} else {
			out.Mails = append(out.Mails, mail)
		}
	}
}

// draft holds the parts that all mails of a notice share.
type draft struct {
	Notice
	organizer persist.Contact
	entry     *ical.Event // nil: none
	// listed is empty unless the meeting lists all attendees. Otherwise a mail names only the organizer and its recipient.
	listed    []ical.Person
	calendars map[string]string // with listed, by join link
	backlog   backlog
	isFirst   bool // the recipients are new, whichever Kind the subject shows
}

func (s Sender) newDraft(ctx context.Context, n Notice) (d draft, err error) {
	if s.Env.Mail == nil {
		return d, ErrNoServer
	}
	d = draft{Notice: n, calendars: map[string]string{}, isFirst: n.Kind == Invitation}
	if d.backlog, err = s.loadBacklog(ctx, n); err != nil {
		return d, err
	}
	if d.organizer, err = s.organizerOf(ctx, n.Meeting); err != nil {
		return d, err
	}
	if d.entry, err = s.calendarEntry(ctx, n, d.organizer); err != nil || !IsConference(n.Meeting) {
		return d, err
	}
	if s.ByID != nil && n.Meeting.Sequence > 0 { // asn has only these two subjects for a change
		d.Kind = Cancellation
		if n.invites() {
			d.Kind = Update
		}
	}
	if n.Kind == Removal {
		return d, nil
	}
	for _, a := range n.Meeting.Attendees {
		to, err := s.recipientOf(ctx, a)
		if err != nil {
			return d, err
		}
		if to.Mail != "" {
			d.listed = append(d.listed, personOf(a, to))
		}
	}
	return d, nil
}

func personOf(a persist.Attendee, c persist.Contact) ical.Person {
	return ical.Person{Name: c.Name, Mail: c.Mail, Chair: a.Role == bridge.Moderator}
}

// organizerOf returns the organizer of all mails about a meeting. k3k stores only the creator.
func (s Sender) organizerOf(ctx context.Context, m persist.Meeting) (persist.Contact, error) {
	if IsAddress(m.Organizer.Mail) {
		return m.Organizer, nil
	}
	creator, err := s.recipientOf(ctx, persist.Attendee{Account: m.Creator})
	if creator.Mail == "" {
		creator.Name = cmp.Or(m.Organizer.Name, creator.Name)
	}
	return creator, err
}

func (s Sender) buildMail(ctx context.Context, d *draft, a persist.Attendee, to persist.Contact) (persist.Mail, error) {
	n := d.Notice
	link, err := s.joinLink(ctx, n, a, to.Mail)
	if err != nil {
		return persist.Mail{}, err
	}
	dialIn, err := s.dialInText(ctx, n, a)
	return s.newMail(d, personOf(a, to), link, dialIn), err
}

func (s Sender) newMail(d *draft, to ical.Person, link, dialIn string) persist.Mail {
	n := d.noticeFor(to.Mail)
	mail := persist.Mail{
		To: persist.Contact{Name: to.Name, Mail: to.Mail}, ReplyTo: d.organizer, Subject: n.subject(), Text: mailText(n, d.organizer, link, dialIn),
		Sender: s.Account, Remote: s.Remote, Cancels: !n.invites(), Topic: topicOf(n.Meeting),
	}
	if n.Kind == Update && !d.isFirst {
		mail.Update, mail.Preserves, mail.Restores = true, d.backlog.preserves, n.restoredTopic
	}
	if d.entry != nil {
		mail.Calendar, mail.Method = d.formatCalendar(to, link, dialIn), d.entry.Method
	}
	return mail
}

// topicOf returns the Mail.Topic of a meeting. That of a date starts with that of its series.
func topicOf(m persist.Meeting) string {
	if m.Series.IsZero() {
		return m.ID.String() + "/"
	}
	return m.Series.String() + "/" + m.Occurrence.UTC().Format(time.RFC3339)
}

// formatCalendar returns a recipient's calendar object. One that lists all attendees is large, so it omits the personal
// PIN, and the mails share it.
func (d *draft) formatCalendar(to ical.Person, link, dialIn string) string {
	if len(d.listed) == 0 {
		return addressEntry(*d.entry, to, link, dialIn).String()
	}
	if d.calendars[link] == "" {
		e := addressEntry(*d.entry, to, link, "")
		e.Attendees = d.listed
		d.calendars[link] = e.String()
	}
	return d.calendars[link]
}

// maxMailAddress is the maximum length of a mail address, in bytes (RFC 5321, 4.5.3.1.3).
const maxMailAddress = 254

// IsAddress reports whether a text is a mail address without a display name.
func IsAddress(address string) bool {
	a, err := mail.ParseAddress(address)
	return err == nil && a.Address == address && len(address) <= maxMailAddress
}

// recipientOf returns the name of an attendee, and the address if mail can be sent to it.
func (s Sender) recipientOf(ctx context.Context, a persist.Attendee) (persist.Contact, error) {
	to, err := mailed.New(s.Env).ContactOf(ctx, a)
	if !IsAddress(to.Mail) {
		to.Mail = ""
	}
	return to, err
}

// joinLink returns the link in a recipient's mail, or "" if there is none. Users get the web frontend's page of the
// room, if its address is known. All others get an invite of their own.
func (s Sender) joinLink(ctx context.Context, n Notice, a persist.Attendee, address string) (string, error) {
	base := s.Page
	if frontend, err := url.Parse(s.FrontendURL); err == nil && s.FrontendURL != "" {
		base = frontend
	}
	switch {
	case s.ByID != nil && n.invites():
		return s.ByID(n.Meeting.Room.Spec.ID), nil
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

// mailedInvite returns the code of a recipient's invite, which it creates if necessary. The code is zero in an update
// that exceeds the limit of invites, or whose recipient's link has ended. Only a new invitation replaces such a link.
func (s Sender) mailedInvite(ctx context.Context, n Notice, address string) (none persist.InviteCode, _ error) {
	links, room := mailed.New(s.Env), n.Meeting.Room.Spec.ID
	earlier, err := links.ListPersonal(ctx, room, address)
	if err != nil {
		return none, err
	}
	for _, i := range slices.Backward(earlier) {
		if i.Good(time.Now()) && links.IsActive(ctx, i) {
			return i.Code, nil
		}
	}
	if len(earlier) > 0 && n.Kind != Invitation {
		return none, nil
	}
	if err := s.CheckInviteLimit(ctx, room); err != nil {
		if n.Kind == Update && bridge.CodeOf(err) == bridge.TooMany {
			err = nil
		}
		return none, err
	}
	i, err := links.IssuePersonal(ctx, n.Meeting, address)
	return i.Code, err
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
	return n.language.Text("mail.dialIn", "number", s.Env.Telephone, "id", number.ID, "pin", string(number.PIN)), nil
}
