package home

import (
	"context"
	"slices"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/bridge/schedule"
	"dragoman/bridge/schedule/mail"
)

// meetingDoc is a meeting in a list. A series has the times of its next instance.
type meetingDoc struct {
	roomDoc
	ID        persist.MeetingID `json:"id"`
	Starts    time.Time         `json:"starts,omitzero"`
	Ends      time.Time         `json:"ends,omitzero"`
	Zone      string            `json:"zone,omitempty"`
	AllDay    bool              `json:"all_day"`
	Repeats   bool              `json:"repeats"`
	Repeat    repetition        `json:"repeat,omitempty"`
	Finished  bool              `json:"finished,omitempty"` // all remaining dates are cancelled; the times are those of the last one
	Own       bool              `json:"own"`
	Organizer string            `json:"organizer"`
	Invited   int               `json:"invited"`
	CoHost    bool              `json:"co_host,omitempty"` // the user is one
	Unsent    int               `json:"unsent,omitempty"`  // invitees whose mail from the user is still queued
	Failed    []string          `json:"failed,omitempty"`  // the addresses of those whose mail could not be sent
}

// savedDoc is the response to a change of a room or a meeting.
type savedDoc struct {
	Room bridge.RoomID `json:"room"`
	// MailError is the reason why at least one invitee was not notified. The change stands.
	MailError   string        `json:"mail_error,omitempty"`
	MailReason  bridge.Notice `json:"mail_reason,omitzero"`
	NotNotified []string      `json:"not_notified,omitempty"`

	UnknownCoHosts []string `json:"unknown_co_hosts,omitempty"` // see listUnknownCoHosts
}

// describeSaved converts the results of a change.
func describeSaved(r schedule.Result, err error) (savedDoc, error) {
	doc := savedDoc{Room: r.Meeting.Room.Spec.ID, NotNotified: r.NotNotified}
	if r.MailError != nil {
		doc.MailError, doc.MailReason = bridge.MessageOf(r.MailError), reasonOf(r.MailError, "refusal.mailFailed")
	}
	return doc, err
}

// listMeetings lists the user's meetings that end after the parameter "from". Without it, it lists those without a time.
func (s *Server) listMeetings(ctx context.Context, r *request) (any, error) {
	from := r.FormValue("from")
	q := persist.Query{Viewer: r.user.account(), Mail: r.user.Mail, Timeless: new(from == ""), After: r.FormValue("after"), Limit: pageSize}
	if from != "" && q.From.UnmarshalText([]byte(from)) != nil {
		return nil, bridge.Errorf(bridge.BadRequest, "the start of the list is not a valid time")
	}
	list, next, err := s.schedule.ListUpcoming(ctx, q)
	doc := listDoc[meetingDoc]{Next: next}
	unsent, _ := mail.ListUnsent(ctx, s.env.Mail, r.user.account()) // the list is useful without it
	for _, e := range list {
		if e.IsStandingRoom() && e.Room.Creator == r.user.account() {
			continue // listRooms has it
		}
		m := e.Next
		if m.Organizer.Name == "" { // k3k stores only the creator
			creator, _ := s.env.Store.Accounts().Get(ctx, m.Creator) // the list is useful without the name
			m.Organizer.Name = creator.Name
		}
		m.Room.Spec.Title = m.Title
		repeat, _ := repetitionOf(e.Meeting)
		room, own := s.describeRoom(ctx, m.Room.Spec), r.user.person().Owns(m)
		coHost := !own && s.isModerator(ctx, r.user, room.Room)
		if !own && !coHost {
			room.Waiting = 0
		}
		doc.Items = append(doc.Items, meetingDoc{
			roomDoc: room, ID: e.ID, Starts: m.Starts.At.UTC(), Ends: m.Ends.At.UTC(), Zone: m.Starts.Zone, AllDay: m.AllDay,
			Repeats: len(e.Recurrence) > 0, Repeat: repeat, Finished: m.Cancelled,
			Own: own, Organizer: m.Organizer.Name, Invited: m.Invited, CoHost: coHost,
			Unsent: len(unsent.ListQueued(e.Meeting)), Failed: unsent.ListFailed(e.Meeting),
		})
	}
	return doc, err
}

func (s *Server) getMeeting(ctx context.Context, r *request) (any, error) {
	m, err := s.loadOwnMeeting(ctx, r)
	if err != nil {
		return nil, err
	}
	addresses, err := s.listAddresses(ctx, m.Attendees)
	return formOf(m, addresses), err
}

func (s *Server) downloadCalendar(ctx context.Context, r *request) (any, error) {
	m, err := s.loadOwnMeeting(ctx, r)
	if err != nil {
		return nil, err
	}
	actor := s.actor(r)
	actor.Links.Page = s.env.Outside.Shared(r.Request) // known even without a public URL
	text, err := s.schedule.FormatCalendar(ctx, actor, m)
	return calendarFile(text), err
}

// listAddresses returns the address of each attendee, or "" for one without a valid address.
func (s *Server) listAddresses(ctx context.Context, attendees []persist.Attendee) ([]string, error) {
	all := make([]string, len(attendees))
	for i, a := range attendees {
		who, err := s.schedule.Links.ContactOf(ctx, a)
		if err != nil {
			return nil, err
		}
		if mail.IsAddress(who.Mail) {
			all[i] = who.Mail
		}
	}
	return all, nil
}

func (s *Server) createMeeting(ctx context.Context, r *request) (any, error) {
	var form meetingForm
	if err := r.decode(&form); err != nil {
		return nil, err
	}
	return s.createOnce(ctx, r, form.RequestID, func(room persist.StoredRoom) (any, error) {
		return s.storeMeeting(ctx, r, persist.Meeting{ID: persist.NewMeetingID(), Room: room, Organizer: r.user.contact()}, form)
	}, func(was persist.Meeting, sequence int) (any, error) {
		if !isScheduled(was) {
			return nil, errNotFound("meeting")
		}
		form.Sequence = sequence
		return s.saveMeeting(ctx, r, was, form)
	})
}

// storeMeeting creates a meeting from a form.
func (s *Server) storeMeeting(ctx context.Context, r *request, m persist.Meeting, form meetingForm) (any, error) {
	if err := form.applyTo(&m, nil); err != nil {
		return nil, err
	}
	if schedule.HasEnded(m, time.Now()) {
		return nil, errPeriod()
	}
	saved, err := s.schedule.Create(ctx, s.actor(r), m)
	return s.finishSaving(ctx, r, form.accessForm, saved, err)
}

func (s *Server) changeMeeting(ctx context.Context, r *request) (any, error) {
	was, err := s.loadOwnMeeting(ctx, r)
	if err != nil {
		return nil, err
	}
	var form meetingForm
	if err := r.decode(&form); err != nil {
		return nil, err
	}
	return s.saveMeeting(ctx, r, was, form)
}

// saveMeeting applies a form to a stored meeting, unless that has changed meanwhile.
func (s *Server) saveMeeting(ctx context.Context, r *request, was persist.Meeting, form meetingForm) (any, error) {
	addresses, err := s.listAddresses(ctx, was.Attendees)
	if err != nil {
		return nil, err
	}
	if err := s.checkDiscardedDates(ctx, was, form, addresses); err != nil {
		return nil, err
	}
	saved, err := s.schedule.Change(ctx, s.actor(r), was.ID, func(m *persist.Meeting) error {
		if m.Sequence != form.Sequence || !slices.Equal(m.Attendees, was.Attendees) {
			return bridge.Errorf(bridge.Exists, "cannot save: the meeting was changed elsewhere; open it again")
		}
		return form.applyTo(m, addresses)
	})
	return s.finishSaving(ctx, r, form.accessForm, saved, err)
}

func (s *Server) cancelMeeting(ctx context.Context, r *request) (any, error) {
	m, err := s.loadOwnMeeting(ctx, r)
	if err != nil {
		return nil, err
	}
	return describeSaved(s.schedule.Cancel(ctx, s.actor(r), m, ""))
}
