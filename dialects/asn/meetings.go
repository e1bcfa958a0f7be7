package asn

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/bridge/schedule"
	"dragoman/bridge/schedule/mail"
	"dragoman/dialects/asn/rose"
)

// wireMeeting converts a meeting to its wire form (PROTOCOL.md 8.1, 8.3). A series has its next date.
func (c *caller) wireMeeting(ctx context.Context, m persist.Meeting) (*rose.Meeting, error) {
	next, err := c.server.env.Schedule().Next(ctx, m, time.Now())
	if err != nil {
		return nil, err
	}
	if m.Attendees, err = c.server.withContacts(ctx, m.Attendees); err != nil {
		return nil, err
	}
	return c.wireMeetingAt(ctx, m, next)
}

// wireMeetingAt is wireMeeting for attendees with contacts, and a result of schedule.Service.Next.
func (c *caller) wireMeetingAt(ctx context.Context, m, next persist.Meeting) (*rose.Meeting, error) {
	d := draftOf(m)
	out := &rose.Meeting{
		ConferenceID: string(m.Room.Spec.ID), Subject: d.subject, Start: next.Starts.At.UTC(), End: next.Ends.At.UTC(), Organizer: d.organizer,
		Attendees: d.attendees, Sequence: int64(m.Sequence),
	}
	if out.Attendees == nil {
		out.Attendees = []rose.MeetingAttendee{}
	}
	if d.text != "" {
		out.Text = &d.text
	}
	if u := c.joinURL(m.Room.Spec.ID); u != "" {
		out.JoinURL = &u
	}
	if id := m.Room.Spec.Attrs[attrImage]; id != "" {
		out.ImageID = &id
	}
	info, err := c.server.env.Host.Lookup(ctx, m.Room.Spec.ID)
	if err != nil && bridge.CodeOf(err) != bridge.NotFound {
		return nil, err
	}
	out.PartyCount = int64(info.Members)
	switch {
	case m.Cancelled:
		out.State = rose.MeetingCancelled
	case info.Members > 0:
		out.State = rose.MeetingRunning
	case next.Cancelled, schedule.HasEnded(m, time.Now()):
		out.State = rose.MeetingEnded
	}
	return out, nil
}

// meetingImageRetention is how long a meeting's image is stored after the meeting ends.
const meetingImageRetention = 30 * 24 * time.Hour

// storeMeetingImage stores the image, if it is not nil, and references it in m.
func (srv *server) storeMeetingImage(ctx context.Context, i *rose.ConferenceImage, ends time.Time, m *persist.Meeting) error {
	if i == nil {
		return nil
	}
	id, err := srv.storeImage(ctx, *i, ends.Add(meetingImageRetention), false)
	if err != nil {
		return err
	}
	setImage(m, id)
	return nil
}

// setImage references an image in a meeting, and keeps the room's other attributes.
func setImage(m *persist.Meeting, id string) {
	attrs := map[string]string{}
	maps.Copy(attrs, m.Room.Spec.Attrs)
	attrs[attrImage] = id
	m.Room.Spec.Attrs = attrs
}

func (srv *server) deleteMeetingImage(ctx context.Context, m persist.Meeting) {
	if id := m.Room.Spec.Attrs[attrImage]; id != "" {
		srv.deleteImage(ctx, id)
	}
}

// actor returns the caller as the author of a change that findEditableMeeting has permitted. Past meetings do not count
// towards the limit, because this protocol cannot delete them.
func (c *caller) actor(claims Claims, notify bool) schedule.Actor {
	return schedule.Actor{
		Person: claims.account().person(), Client: bridge.Creator{Remote: c.remote()}, Silent: !notify, Authorized: true,
		Links:   mail.Links{Page: c.server.env.Outside.MailedPage(c.request), ByID: c.mailedJoinURL},
		Options: schedule.Options{Limits: c.server.cfg.Limits.ofSchedule(), KeepsCancelled: true, MailsEveryChange: true, DefersMail: true},
	}
}

// outcomeWithMail returns an outcome that sends the mails of a change, and sets missed to the failed addresses
// (PROTOCOL.md 8.2).
func outcomeWithMail(value rose.Value, missed *[]string, saved schedule.Result) outcome {
	*missed = saved.NotNotified
	if len(saved.Mails) == 0 {
		return outcome{value: value}
	}
	return outcome{value: value, finish: func(ctx context.Context) {
		saved.Send(ctx)
		*missed = saved.NotNotified
	}}
}

// schedule handles asnScheduleMeeting.
func (c *caller) schedule(ctx context.Context, a *rose.ScheduleMeetingArgument) (outcome, error) {
	claims, err := c.requireUser(ctx, a.Token)
	if err == nil {
		err = c.server.checkHost(claims)
	}
	if err == nil {
		err = rose.Check(a)
	}
	if err != nil {
		return outcome{}, err
	}
	d := draft{
		subject: sanitizeLine(a.Subject), text: sanitizeText(deref(a.Text)), starts: a.Start, ends: a.End, organizer: organizer(claims, a.Organizer), notify: a.Notify,
	}
	d.setAttendees(a.Attendees)
	if err := d.check(time.Now(), true); err != nil {
		return outcome{}, err
	}
	meeting := persist.NewMeetingID()
	id := bridge.RoomID(meeting.String()) // a UUID, like the room IDs of the k3k dialect
	m := persist.Meeting{
		ID: meeting, Organizer: persist.Contact{Name: d.organizer.DisplayName, Mail: deref(d.organizer.Mail)},
		Room: persist.StoredRoom{Creator: claims.account().id(), Spec: c.server.withDefaults(bridge.Spec{
			ID: id, Secrets: map[bridge.Role]bridge.Secret{bridge.Moderator: c.server.moderatorSecret(id)},
		}.WithName(bridge.SecretName))},
	}
	if err := d.applyTo(&m, nil); err != nil {
		return outcome{}, err
	}
	if err := c.server.ensureAccount(ctx, claims); err != nil {
		return outcome{}, err
	}
	if err := c.server.storeMeetingImage(ctx, a.Image, d.ends, &m); err != nil {
		return outcome{}, err
	}
	saved, err := c.server.env.Schedule().Create(ctx, c.actor(claims, a.Notify), m)
	if !saved.Stored() {
		c.server.deleteMeetingImage(ctx, m)
	}
	if err != nil {
		return outcome{}, err
	}
	wire, err := c.wireMeeting(ctx, m)
	if err != nil {
		return outcome{}, err
	}
	r := &rose.ScheduleMeetingResult{Meeting: *wire}
	return outcomeWithMail(r, &r.NotNotified, saved), nil
}

// organizer returns the organizer for invitations. The account's name and address override those that the client
// gives (PROTOCOL.md 8.1).
func organizer(claims Claims, given *rose.ConferenceContact) rose.ConferenceContact {
	o := sanitizeContact(deref(given))
	o.DisplayName = cmp.Or(claims.Name, o.DisplayName, claims.Login)
	if claims.Mail != "" {
		o.Mail = &claims.Mail
	}
	return o
}

// withContacts adds the name and address to attendees that have only an account. Other dialects invite attendees
// that way.
func (srv *server) withContacts(ctx context.Context, all []persist.Attendee) ([]persist.Attendee, error) {
	return srv.withKnownContacts(ctx, all, map[persist.AccountID]persist.Contact{})
}

// withKnownContacts is withContacts for the meetings of a list, which share known, so that each account is read once.
func (srv *server) withKnownContacts(ctx context.Context, all []persist.Attendee, known map[persist.AccountID]persist.Contact) (_ []persist.Attendee, err error) {
	all = slices.Clone(all)
	for i, a := range all {
		if a.Contact != (persist.Contact{}) {
			continue
		}
		who, isKnown := known[a.Account]
		if !isKnown {
			if who, err = srv.env.Schedule().Links.ContactOf(ctx, a); err != nil {
				return nil, err
			}
			known[a.Account] = who
		}
		all[i].Contact = who
	}
	return all, nil
}

// ensureAccount creates the user's account if it is missing: other dialects look up a meeting's creator.
func (srv *server) ensureAccount(ctx context.Context, c Claims) error {
	_, err := srv.env.Store.Accounts().Get(ctx, c.account().id())
	if bridge.CodeOf(err) != bridge.NotFound {
		return err
	}
	_, err = srv.env.Store.Accounts().LogIn(ctx, persist.Account{
		ID: c.account().id(), User: c.User, Name: cmp.Or(c.Name, c.Login), Profile: bridge.Profile{Mail: c.Mail},
	})
	return err
}

// findEditableMeeting finds a meeting and checks that the caller may change it (PROTOCOL.md 8.1).
func (c *caller) findEditableMeeting(ctx context.Context, token *bridge.Secret, id string) (Claims, conference, error) {
	claims, err := c.requireUser(ctx, token)
	if err != nil {
		return claims, conference{}, err
	}
	room, err := bridge.Normalize(id)
	if err != nil {
		return claims, conference{}, fail(rose.ConferenceNotFound, "there is no such meeting")
	}
	x, err := c.server.findConference(ctx, room, claims.account())
	switch {
	case err != nil:
	case x.meeting == nil:
		err = fail(rose.ConferenceNotFound, "there is no such meeting")
	case !x.mayEdit():
		err = fail(rose.Forbidden, "only the organizer and moderators may change or cancel this meeting")
	case x.hasEnded(time.Now()):
		err = fail(rose.ConferenceEnded, "the meeting was cancelled or has ended")
	default:
		x.meeting.Attendees, err = c.server.withContacts(ctx, x.meeting.Attendees)
	}
	return claims, x, err
}

// update handles asnUpdateMeeting.
func (c *caller) update(ctx context.Context, a *rose.UpdateMeetingArgument) (outcome, error) {
	claims, x, err := c.findEditableMeeting(ctx, a.Token, a.ConferenceID)
	if err == nil {
		err = rose.Check(a)
	}
	if err == nil {
		err = c.server.resolveSeriesTimes(ctx, *x.meeting, a)
	}
	if err != nil {
		return outcome{}, err
	}
	d := draftOf(*x.meeting)
	d.applyUpdate(a)
	if err := d.check(time.Now(), a.Start != nil || a.End != nil); err != nil {
		return outcome{}, err
	}
	withImage := persist.Meeting{}
	if err := c.server.storeMeetingImage(ctx, a.Image, d.ends, &withImage); err != nil {
		return outcome{}, err
	}
	saved, err := c.server.env.Schedule().Change(ctx, c.actor(claims, a.Notify), x.meeting.ID, func(m *persist.Meeting) error {
		d := draftOf(*m)
		d.applyUpdate(a)
		if a.Image != nil {
			setImage(m, withImage.Room.Spec.Attrs[attrImage])
		}
		return d.applyTo(m, x.meeting.Attendees)
	})
	if !saved.Stored() {
		c.server.deleteMeetingImage(ctx, withImage)
	} else if a.Image != nil {
		c.server.deleteMeetingImage(ctx, *x.meeting)
	}
	if err != nil {
		return outcome{}, err
	}
	wire, err := c.wireMeeting(ctx, saved.Meeting)
	if err != nil {
		return outcome{}, err
	}
	r := &rose.UpdateMeetingResult{Meeting: *wire}
	return outcomeWithMail(r, &r.NotNotified, saved), nil
}

// cancel handles asnCancelMeeting.
func (c *caller) cancel(ctx context.Context, a *rose.CancelMeetingArgument) (outcome, error) {
	claims, x, err := c.findEditableMeeting(ctx, a.Token, a.ConferenceID)
	if err == nil {
		err = rose.Check(a)
	}
	if err != nil {
		return outcome{}, err
	}
	saved, err := c.server.env.Schedule().Cancel(ctx, c.actor(claims, a.Notify), *x.meeting, sanitizeText(deref(a.Reason)))
	c.server.deleteMeetingImage(ctx, saved.Meeting) // only participants can fetch it
	r := new(rose.CancelMeetingResult)
	return outcomeWithMail(r, &r.NotNotified, saved), err
}

// listPage is the number of meetings loaded per query. One meeting can use as much memory as a message.
const listPage = 25

// maxListed is the maximum length of a meeting list. For a longer list the client gets an error and must request a
// shorter period.
const maxListed = 10_000

// list handles asnListScheduledMeetings.
func (c *caller) list(ctx context.Context, a *rose.ListScheduledMeetingsArgument) (outcome, error) {
	claims, err := c.requireUser(ctx, a.Token)
	if err == nil {
		err = rose.Check(a)
	}
	if err != nil {
		return outcome{}, err
	}
	q := persist.Query{
		Viewer: claims.account().id(), Mail: claims.Mail, From: time.Now(), To: deref(a.To), Limit: listPage, Attendees: persist.MaxAttendees,
	}
	if a.From != nil {
		q.From = *a.From
	}
	r := &rose.ListScheduledMeetingsResult{Meetings: []rose.Meeting{}}
	size, limit := 0, int(c.server.cfg.Limits.ListSize)
	contacts := map[persist.AccountID]persist.Contact{}
	for {
		page, err := c.server.env.Schedule().Meetings().List(ctx, q)
		if err != nil {
			return outcome{}, err
		}
		for _, e := range page.Entries {
			m, err := c.wireListed(ctx, e.Meeting, q, contacts)
			if err != nil {
				return outcome{}, err
			}
			if m == nil {
				continue
			}
			if size += len(rose.JSON.Marshal(m)); size > limit {
				return outcome{}, fail(rose.TooMany, "the list exceeds %d bytes: request a shorter period with stFrom and stTo (dialects.asn.limits.list_size)", limit)
			}
			r.Meetings = append(r.Meetings, *m)
		}
		if q.After = page.Next; q.After == "" {
			break
		}
		if len(r.Meetings) >= maxListed {
			return outcome{}, fail(rose.TooMany, "the list exceeds %d meetings: request a shorter period with stFrom and stTo", maxListed)
		}
	}
	slices.SortFunc(r.Meetings, func(a, b rose.Meeting) int {
		return cmp.Or(a.Start.Compare(b.Start), cmp.Compare(a.ConferenceID, b.ConferenceID))
	})
	return outcome{value: r}, nil
}
