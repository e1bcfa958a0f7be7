package k3k

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/bridge/schedule"
	"dragoman/bridge/schedule/mail"
	"dragoman/bridge/schedule/series"
	"dragoman/dialects"
)

// eventDoc is the REST resource of an event (PROTOCOL.md 4.4).
type eventDoc struct {
	ID           persist.MeetingID `json:"id"`
	CreatedBy    publicProfile     `json:"created_by"`
	CreatedAt    stamp             `json:"created_at"`
	UpdatedBy    publicProfile     `json:"updated_by"`
	UpdatedAt    stamp             `json:"updated_at"`
	Title        string            `json:"title"`
	Description  string            `json:"description"`
	Room         eventRoom         `json:"room"`
	Truncated    bool              `json:"invitees_truncated"`
	Invitees     []invitee         `json:"invitees"`
	Timeless     bool              `json:"is_time_independent"`
	AllDay       *bool             `json:"is_all_day,omitempty"`
	StartsAt     *zonedTime        `json:"starts_at,omitempty"`
	EndsAt       *zonedTime        `json:"ends_at,omitempty"`
	Recurrence   []string          `json:"recurrence_pattern,omitempty"`
	Adhoc        bool              `json:"is_adhoc"`
	Type         string            `json:"type"`
	InviteStatus string            `json:"invite_status"`
	Favorite     bool              `json:"is_favorite"`
	CanEdit      bool              `json:"can_edit"`
	ShowDetails  bool              `json:"show_meeting_details,omitempty"`
	Targets      []targetDoc       `json:"streaming_targets,omitempty"` // the dashboard takes even an empty list for a livestream
}

type eventRoom struct {
	ID          bridge.RoomID `json:"id"`
	Password    *string       `json:"password,omitempty"`
	WaitingRoom bool          `json:"waiting_room"`
	Encrypted   *bool         `json:"e2e_encryption,omitempty"` // without it, the form of frontend 2.8 silently refuses to save
	dialInFields
}

type invitee struct {
	Profile any    `json:"profile"`
	Status  string `json:"status"`
}

// mailProfile is the profile of an invitee who is known only by a mail address.
type mailProfile struct {
	Kind      string `json:"kind"`
	Mail      string `json:"email"`
	AvatarURL string `json:"avatar_url"`
}

// inviteeProfile is the profile of an invitee who has an account.
type inviteeProfile struct {
	kindProfile
	Role inviteeRole `json:"role"`
}

// zonedTime is a time with its time zone. Unlike a stamp, it has a fraction only if that is not zero, because W's
// recurrence library rejects fractions.
type zonedTime struct {
	At   *time.Time `json:"datetime"`
	Zone *string    `json:"timezone"`
}

// statuses maps the responses to an invitation to their wire names.
var statuses = map[persist.Answer]string{
	persist.Unanswered: "pending", persist.Accepted: "accepted", persist.Tentative: "tentative", persist.Declined: "declined",
}

func (srv *server) eventDoc(r *request, e persist.Entry, most int) (eventDoc, error) {
	creator, err := srv.profileOf(r.ctx(), e.Creator)
	if err != nil {
		return eventDoc{}, err
	}
	updater, err := srv.profileOf(r.ctx(), e.UpdatedBy)
	if err != nil {
		return eventDoc{}, err
	}
	room := e.Room
	dialIn, err := srv.dialInFieldsOf(srv.loadDialIn(r, room))
	if err != nil {
		return eventDoc{}, err
	}
	doc := eventDoc{
		ID: e.ID, CreatedBy: creator, CreatedAt: stamp(e.Created), UpdatedBy: updater, UpdatedAt: stamp(e.Updated),
		Title: e.Title, Description: e.About, Room: eventRoom{room.Spec.ID, password(room), room.Spec.WaitingRoom, nil, dialIn},
		Truncated: most == 0 || max(e.Invited, len(e.Attendees)) > most, Invitees: []invitee{},
		Timeless: e.Timeless, Recurrence: e.Recurrence, Adhoc: e.Adhoc, Type: "single",
		InviteStatus: statuses[e.Answer], Favorite: e.Favorite, CanEdit: schedule.PersonOf(r.me).Owns(e.Meeting), ShowDetails: e.Attrs[attrDetails] != "",
	}
	if srv.cfg.frontend().mayHave(sinceLiveKit) {
		doc.Room.Encrypted = new(false)
	}
	if len(e.Recurrence) > 0 {
		doc.Type = "recurring"
	}
	if !e.Timeless {
		doc.AllDay, doc.StartsAt, doc.EndsAt = &e.AllDay, momentOf(e.Starts), momentOf(e.Ends)
	}
	doc.Invitees, err = srv.invitees(r.ctx(), e.Attendees[:min(most, len(e.Attendees))])
	return doc, err
}

func momentOf(m persist.Moment) *zonedTime {
	zone := m.Zone
	if zone == "" {
		zone = "UTC"
	}
	return &zonedTime{new(m.At.UTC()), &zone}
}

func (srv *server) invitees(ctx context.Context, attendees []persist.Attendee) ([]invitee, error) {
	all := []invitee{}
	for _, a := range attendees {
		i := invitee{Status: statuses[a.Answer]}
		if a.Account.IsZero() {
			i.Profile = mailProfile{"email", a.Mail, srv.cfg.avatar(a.Mail)}
		} else {
			p, err := srv.profileOf(ctx, a.Account)
			if err != nil {
				return nil, err
			}
			i.Profile = inviteeProfile{kindProfile{p, "registered"}, inviteeRoleOf(a)}
		}
		all = append(all, i)
	}
	return all, nil
}

// eventFields are the fields of a request that creates or changes an event.
type eventFields struct {
	roomFields
	Title       *string    `json:"title"`
	Description *string    `json:"description"`
	Timeless    *bool      `json:"is_time_independent"`
	AllDay      *bool      `json:"is_all_day"`
	StartsAt    *zonedTime `json:"starts_at"`
	EndsAt      *zonedTime `json:"ends_at"`
	Recurrence  *[]string  `json:"recurrence_pattern"`
	Adhoc       *bool      `json:"is_adhoc"`
	ShowDetails *bool      `json:"show_meeting_details"`

	Targets *[]targetFields `json:"streaming_targets"` // they belong to the room; see prepareTargets
}

// Bounds of events (PROTOCOL.md 4.4).
const (
	longestDescription = 4096 // characters
	longestPattern     = 1024
	mostPatterns       = 4
	firstYear          = 1000
	lastYear           = 9000 // leaves room for the instances of a series, whose years must have four digits
)

// check validates the fields that are present.
func (f eventFields) check() error {
	if err := f.roomFields.check(); err != nil {
		return err
	}
	if err := checkLength("title", f.Title, longestTitle); err != nil {
		return err
	}
	if err := checkLength("description", f.Description, longestDescription); err != nil {
		return err
	}
	if f.Recurrence == nil {
		return nil
	}
	if len(*f.Recurrence) > mostPatterns {
		return &invalidField{"recurrence_pattern", "invalid_length", "too many recurrence patterns"}
	}
	for _, p := range *f.Recurrence {
		if err := checkLength("recurrence_pattern", &p, longestPattern); err != nil {
			return err
		}
	}
	return nil
}

// apply copies the fields that are present to a meeting.
func (f eventFields) apply(m *persist.Meeting) error {
	if f.Title != nil {
		m.Title = bridge.SingleLine(*f.Title)
		m.Room.Spec.Title = m.Title
	}
	if f.Description != nil {
		m.About = *f.Description
	}
	if f.Adhoc != nil {
		m.Adhoc = *f.Adhoc
	}
	if f.ShowDetails != nil {
		setShowsDetails(m, *f.ShowDetails)
	}
	f.roomFields.apply(&m.Room)
	return f.applySchedule(m)
}

// applySchedule changes the times of a meeting.
func (f eventFields) applySchedule(m *persist.Meeting) error {
	timeless := m.Timeless
	if f.Timeless != nil {
		timeless = *f.Timeless
	}
	some := f.AllDay != nil || f.StartsAt != nil || f.EndsAt != nil || f.Recurrence != nil && len(*f.Recurrence) > 0
	all := f.AllDay != nil && f.StartsAt != nil && f.EndsAt != nil
	was := *m
	m.Timeless = timeless
	switch {
	case timeless && some:
		return bridge.Errorf(bridge.BadRequest, "a time-independent event must not have times or a recurrence pattern")
	case timeless:
		m.AllDay, m.Starts, m.Ends, m.Recurrence, m.LastEnds = false, persist.Moment{}, persist.Moment{}, nil, time.Time{}
		return nil
	case was.Timeless && !all:
		return bridge.Errorf(bridge.BadRequest, "a scheduled event requires is_all_day, starts_at and ends_at")
	}
	return f.setTimes(m)
}

// applyChecked is apply that also validates a changed series, which takes too long for the store's lock. An event that
// was stored with an invalid pattern can still be edited.
func (f eventFields) applyChecked(m *persist.Meeting) error {
	was := *m
	if err := f.apply(m); err != nil || len(m.Recurrence) == 0 || series.SameSchedule(was, *m) {
		return err
	}
	if _, err := series.Parse(*m); err != nil {
		return invalidEvent(err.Error())
	}
	return nil
}

// setTimes sets the start, the end and the recurrence, as far as they are present.
func (f eventFields) setTimes(m *persist.Meeting) error {
	if f.AllDay != nil {
		m.AllDay = *f.AllDay
	}
	for _, t := range []struct {
		from *zonedTime
		to   *persist.Moment
	}{{f.StartsAt, &m.Starts}, {f.EndsAt, &m.Ends}} {
		if t.from == nil {
			continue
		}
		at, err := t.from.parse()
		if err != nil {
			return err
		}
		*t.to = at
	}
	if f.Recurrence != nil {
		m.Recurrence = *f.Recurrence
	}
	if m.Ends.At.Before(m.Starts.At) {
		return invalidEvent("ends_at is before starts_at")
	}
	return nil
}

// invalidEvent returns the error for an invalid time, time zone or recurrence pattern.
func invalidEvent(why string) error {
	return &restError{http.StatusUnprocessableEntity, "invalid_event", why}
}

// parse validates the time and converts it to its stored form.
func (z zonedTime) parse() (persist.Moment, error) {
	if z.At == nil || z.Zone == nil {
		return persist.Moment{}, &restError{http.StatusBadRequest, invalidJSON, "a time requires both datetime and timezone"}
	}
	if _, err := series.Zone(*z.Zone); err != nil {
		return persist.Moment{}, invalidEvent(err.Error())
	}
	if year := z.At.UTC().Year(); year < firstYear || year > lastYear {
		return persist.Moment{}, invalidEvent(fmt.Sprintf("the year %d is not between %d and %d", year, firstYear, lastYear))
	}
	return persist.Moment{At: z.At.UTC().Truncate(time.Microsecond), Zone: *z.Zone}, nil
}

// actor returns the user of a request as the author of a change (PROTOCOL.md 10).
func (srv *server) actor(r *request) schedule.Actor {
	silent, _ := strconv.ParseBool(r.URL.Query().Get("suppress_email_notification"))
	return schedule.Actor{
		Person: schedule.PersonOf(r.me), Client: bridge.Creator{Remote: dialects.Remote(r.Request)}, Silent: silent,
		Links:   mail.Links{Page: srv.env.Outside.MailedPage(r.Request), FrontendURL: srv.cfg.FrontendURL},
		Options: schedule.Options{Limits: srv.cfg.Limits.ofSchedule(), AlwaysDialIn: true, WaitingRoomAtStart: true, KeepsLinksOnEdit: true},
	}
}

func (srv *server) createEvent(r *request) (reply, error) {
	q, err := decodeBody[eventFields](r)
	if err == nil {
		err = required(q.Title != nil && q.Description != nil && q.Timeless != nil)
	}
	if err == nil {
		err = cmp.Or(q.check(), srv.checkEncryption(q.roomFields))
	}
	if err != nil {
		return reply{}, err
	}
	m := persist.Meeting{ID: persist.NewMeetingID(), Room: srv.newRoom(r.me.ID, *q.Title, "", false), Timeless: true}
	if err := q.applyChecked(&m); err != nil {
		return reply{}, err
	}
	actor := srv.actor(r)
	if actor.AlsoWrite, err = srv.prepareTargets(r, m.Room, q.Targets); err != nil {
		return reply{}, err
	}
	saved, err := srv.env.Schedule().Create(r.ctx(), actor, m)
	if err != nil {
		return reply{}, err
	}
	return srv.replyWithEvent(r, persist.Entry{Meeting: saved.Meeting, Involved: true, Answer: persist.Accepted}, mostInvitees)
}

// mostInvitees is the number of invitees that are listed if the client sets no limit.
const mostInvitees = persist.MaxAttendees

// loadEvent returns the event in the request's path. The user must be its owner or, unless mine is set, an invitee.
func (srv *server) loadEvent(r *request, mine bool) (persist.Entry, error) {
	e, err := srv.env.Schedule().Find(r.ctx(), r.PathValue("event"), r.me.ID)
	me := schedule.PersonOf(r.me)
	allowed := me.Owns(e.Meeting) || !mine && slices.ContainsFunc(e.Attendees, me.Is)
	if !e.ID.IsZero() && !allowed {
		err = errDenied
	}
	return e, err
}

func (srv *server) getEvent(r *request) (reply, error) {
	most, err := queryInt(r, "invitees_max", 0, 0, 1<<20)
	if err != nil {
		return reply{}, err
	}
	e, err := srv.loadEvent(r, false)
	if err != nil {
		return reply{}, err
	}
	return srv.replyWithEvent(r, e, most)
}

func (srv *server) changeEvent(r *request) (reply, error) {
	q, err := decodeBody[eventFields](r)
	if err == nil {
		err = cmp.Or(q.check(), srv.checkEncryption(q.roomFields))
	}
	if err != nil {
		return reply{}, err
	}
	e, err := srv.loadEvent(r, true)
	if err != nil {
		return reply{}, err
	}
	if q.empty() {
		return noContent(), nil
	}
	if err := q.applyChecked(&e.Meeting); err != nil {
		return reply{}, err
	}
	actor := srv.actor(r)
	actor.SetsSecrets = q.Password.set
	if actor.AlsoWrite, err = srv.prepareTargets(r, e.Room, q.Targets); err != nil {
		return reply{}, err
	}
	saved, err := srv.env.Schedule().Change(r.ctx(), actor, e.ID, q.apply)
	if err != nil {
		return reply{}, err
	}
	e.Meeting = saved.Meeting
	return srv.replyWithEvent(r, e, mostInvitees)
}

// empty reports whether no field is present.
func (f eventFields) empty() bool {
	return !f.Password.set && f.WaitingRoom == nil && f.Title == nil && f.Description == nil && f.Timeless == nil &&
		f.AllDay == nil && f.StartsAt == nil && f.EndsAt == nil && f.Recurrence == nil && f.Adhoc == nil && f.ShowDetails == nil &&
		f.Targets == nil
}

// deleteEvent also deletes the data of a meeting that asn has cancelled.
func (srv *server) deleteEvent(r *request) (reply, error) {
	e, err := srv.loadEvent(r, true)
	if err == nil || errors.Is(err, schedule.ErrCancelled) {
		_, err = srv.env.Schedule().Cancel(r.ctx(), srv.actor(r), e.Meeting, "")
	}
	return noContent(), err
}
