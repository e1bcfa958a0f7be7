package home

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/bridge/schedule/mail"
	"dragoman/bridge/schedule/mailed"
	"dragoman/bridge/schedule/series"
	"dragoman/dialects"
	"dragoman/dialects/internal/deps"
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
	Own       bool              `json:"own"`
	Organizer string            `json:"organizer"`
	Invited   int               `json:"invited"`
}

// savedDoc is the response to a change of a room or a meeting.
type savedDoc struct {
	Room bridge.RoomID `json:"room"`
	// MailError is the reason why at least one invitee was not notified. The change stands.
	MailError string `json:"mail_error,omitempty"`
}

// listMeetings lists the user's meetings that end after the parameter "from". Without it, it lists those without a time.
func (s *Server) listMeetings(ctx context.Context, r *request) (any, error) {
	from := r.FormValue("from")
	q := persist.Query{Viewer: r.user.account(), Mail: r.user.Mail, Timeless: new(from == ""), After: r.FormValue("after"), Limit: pageSize}
	if from != "" && q.From.UnmarshalText([]byte(from)) != nil {
		return nil, bridge.Errorf(bridge.BadRequest, "the start of the list is not a valid time")
	}
	page, err := s.env.Store.Meetings().List(ctx, q)
	doc := listDoc[meetingDoc]{Next: page.Next}
	for _, e := range page.Entries {
		m, err := s.findNextInstance(ctx, e.Meeting, q.From)
		if err != nil {
			return nil, err
		}
		if m.Organizer.Name == "" { // k3k stores only the creator
			creator, _ := s.env.Store.Accounts().Get(ctx, m.Creator) // the list is useful without the name
			m.Organizer.Name = creator.Name
		}
		m.Room.Spec.Title = m.Title
		doc.Items = append(doc.Items, meetingDoc{
			roomDoc: s.describeRoom(ctx, m.Room.Spec), ID: e.ID, Starts: m.Starts.At, Ends: m.Ends.At, Zone: m.Starts.Zone, AllDay: m.AllDay,
			Repeats: len(e.Recurrence) > 0, Own: r.user.owns(m), Organizer: m.Organizer.Name, Invited: m.Invited,
		})
	}
	return doc, err
}

// findNextInstance returns the first instance of a series that ends after a time and is not cancelled, or else m.
func (s *Server) findNextInstance(ctx context.Context, m persist.Meeting, after time.Time) (persist.Meeting, error) {
	if len(m.Recurrence) == 0 {
		return m, nil
	}
	whole, err := series.Load(ctx, s.env.Store.Meetings(), m)
	if err != nil {
		return m, err
	}
	for start := range whole.Schedule.Starts() {
		if next := whole.Instance(start); !next.Cancelled && next.Ends.At.After(after) {
			return next, nil
		}
	}
	return m, nil
}

func (s *Server) getMeeting(ctx context.Context, r *request) (any, error) {
	m, err := s.loadOwnMeeting(ctx, r)
	if err != nil {
		return nil, err
	}
	addresses, err := s.listAddresses(ctx, m.Attendees)
	return formOf(m, addresses), err
}

// listAddresses returns the address of each attendee, or "" for one without a valid address.
func (s *Server) listAddresses(ctx context.Context, attendees []persist.Attendee) ([]string, error) {
	all := make([]string, len(attendees))
	for i, a := range attendees {
		address, err := mailed.AddressOf(ctx, s.env.Store.Accounts(), a)
		if err != nil {
			return nil, err
		}
		if mail.IsAddress(address) {
			all[i] = address
		}
	}
	return all, nil
}

func (s *Server) createMeeting(ctx context.Context, r *request) (any, error) {
	var form meetingForm
	err := r.decode(&form)
	if err == nil && len(form.Invitees) > 0 {
		err = s.newSender(r).CheckBudget()
	}
	if err != nil {
		return nil, err
	}
	owner := r.user.account()
	m := persist.Meeting{
		ID: persist.NewMeetingID(), Organizer: persist.Contact{Name: r.user.Name, Mail: r.user.Mail}, Creator: owner, UpdatedBy: owner,
	}
	if m.Room, err = s.newRoom(ctx, r); err == nil {
		err = form.applyTo(&m, nil)
	}
	if err == nil {
		err = s.env.Store.Meetings().Create(ctx, m)
	}
	if err == nil {
		err = s.addDialIn(ctx, m.Room)
	}
	if err != nil {
		return nil, err
	}
	return s.sendNotices(ctx, r, mail.Notice{Kind: mail.Invitation, Meeting: m, To: m.Attendees}), nil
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
	addresses, err := s.listAddresses(ctx, was.Attendees)
	if err != nil {
		return nil, err
	}
	m, err := s.env.Store.Meetings().Change(ctx, was.ID, func(m *persist.Meeting) error {
		if m.Sequence != form.Sequence || !slices.Equal(m.Attendees, was.Attendees) {
			return bridge.Errorf(bridge.Exists, "cannot save: the meeting was changed elsewhere; open it again")
		}
		m.Sequence, m.Updated, m.UpdatedBy = m.Sequence+1, time.Now(), r.user.account()
		if err := form.applyTo(m, addresses); err != nil {
			return err
		}
		return s.checkChangeBudgets(r, was, *m)
	})
	if err != nil {
		return nil, err
	}
	err = errors.Join(s.env.Schedule().Links.Withdraw(ctx, m, was.Attendees), s.updateRunningRoom(ctx, was.Room.Spec, m.Room.Spec))
	update, invitation, removal := noticesOfChange(was, m)
	s.cfg.Budget.Add(r.client(), len(removal.To)) // each has left a revocation in the store
	return s.sendNotices(ctx, r, update, invitation, removal), err
}

func noticesOfChange(was, m persist.Meeting) (update, invitation, removal mail.Notice) {
	added, _ := mail.SplitAttendees(m, m.Attendees, was.Attendees)
	removed, _ := mail.SplitAttendees(m, was.Attendees, m.Attendees)
	update = mail.OfChange(was, m)
	update.To, _ = mail.SplitAttendees(m, update.To, added)
	invitation = mail.Notice{Kind: mail.Invitation, Meeting: m, To: added}
	removal = mail.Notice{Kind: mail.Removal, Meeting: m, To: removed}
	return update, invitation, removal
}

// checkChangeBudgets refuses only a change that adds invitees, or whose update could not be mailed.
func (s *Server) checkChangeBudgets(r *request, was, m persist.Meeting) error {
	switch update, invitation, _ := noticesOfChange(was, m); {
	case invitation.NeedsBudget():
		return cmp.Or(s.newSender(r).CheckBudget(), s.cfg.Budget.Check(r.client()))
	case update.NeedsBudget():
		return s.newSender(r).CheckBudget()
	}
	return nil
}

// cancelMeeting deletes a meeting. The invitees of a past meeting are not notified.
func (s *Server) cancelMeeting(ctx context.Context, r *request) (any, error) {
	m, err := s.loadOwnMeeting(ctx, r)
	if err == nil {
		err = s.env.Store.Meetings().Delete(ctx, m.ID)
	}
	if err != nil {
		return nil, err
	}
	if _, err = s.env.Store.Rooms().Get(ctx, m.Room.Spec.ID); bridge.CodeOf(err) == bridge.NotFound { // no other meeting has the room
		err = s.runCommands(ctx, m.Room.Spec.ID, bridge.CloseRoom{Reason: bridge.ByEnd})
	}
	if m.Sequence++; !m.Timeless && len(m.Recurrence) == 0 && m.Ends.At.Before(time.Now()) {
		m.Attendees = nil
	}
	return s.sendNotices(ctx, r, mail.Notice{Kind: mail.Cancellation, Meeting: m, To: m.Attendees}), err
}

func (s *Server) newSender(r *request) mail.Sender {
	return mail.Sender{
		Env: deps.Of(s.env), Organizer: persist.Contact{Name: r.user.Name, Mail: r.user.Mail}, Account: r.user.account(),
		Remote: dialects.Remote(r.Request), Page: s.env.Outside.MailedPage(r.Request), CheckInviteLimit: s.checkLinkLimit,
	}
}

// sendNotices sends notices about one meeting.
func (s *Server) sendNotices(ctx context.Context, r *request, notices ...mail.Notice) (doc savedDoc) {
	for _, n := range notices {
		doc.Room = n.Meeting.Room.Spec.ID
		if s.env.Mail == nil && len(n.To) > 0 {
			doc.MailError = "no mail server is configured (mail.server)"
		} else if err := s.newSender(r).Send(ctx, n); err != nil {
			doc.MailError = cmp.Or(doc.MailError, bridge.MessageOf(err))
		}
	}
	return doc
}
