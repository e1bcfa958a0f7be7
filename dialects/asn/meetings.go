package asn

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/dialects/asn/rose"
)

// wireMeeting converts a meeting to its wire form (PROTOCOL.md 8.1, 8.3).
func (c *caller) wireMeeting(ctx context.Context, m persist.Meeting) (*rose.Meeting, error) {
	var err error
	if m.Attendees, err = c.server.withContacts(ctx, m.Attendees); err != nil {
		return nil, err
	}
	d := draftOf(m)
	out := &rose.Meeting{
		ConferenceID: string(m.Room.Spec.ID), Subject: d.subject, Start: d.starts, End: d.ends, Organizer: d.organizer,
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
	case endHasPassed(m, time.Now()):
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
	m.Room.Spec.Attrs = map[string]string{attrImage: id}
	return nil
}

// schedule handles asnScheduleMeeting.
func (c *caller) schedule(ctx context.Context, a *rose.ScheduleMeetingArgument) (outcome, error) {
	claims, err := c.requireUser(ctx, a.Token)
	if err == nil {
		err = rose.Check(a)
	}
	if err != nil {
		return outcome{}, err
	}
	now := time.Now()
	d := draft{
		subject: sanitizeLine(a.Subject), text: sanitizeText(deref(a.Text)), starts: a.Start, ends: a.End, organizer: organizer(claims, a.Organizer), notify: a.Notify,
	}
	d.setAttendees(a.Attendees)
	if err := d.check(now, true); err != nil {
		return outcome{}, err
	}
	meeting := persist.NewMeetingID()
	id := bridge.RoomID(meeting.String()) // a UUID, like the room IDs of the k3k dialect
	who := claims.account().id()
	m := persist.Meeting{
		ID: meeting, Creator: who, Created: now, UpdatedBy: who,
		Room: persist.StoredRoom{Creator: who, Spec: c.server.withDefaults(bridge.Spec{
			ID: id, Secrets: map[bridge.Role]bridge.Secret{bridge.Moderator: c.server.moderatorSecret(id)},
		})},
	}
	if err := d.applyTo(&m, nil); err != nil {
		return outcome{}, err
	}
	if err := c.server.storeMeeting(ctx, claims, &m, a.Image); err != nil {
		return outcome{}, err
	}
	wire, err := c.wireMeeting(ctx, m)
	if err != nil {
		return outcome{}, err
	}
	r := &rose.ScheduleMeetingResult{Meeting: *wire}
	return c.outcomeWithMail(r, &r.NotNotified, a.Notify, c.invitations(m, nil)), nil
}

// storeMeeting stores a new meeting with its image, which may be nil.
func (srv *server) storeMeeting(ctx context.Context, claims Claims, m *persist.Meeting, image *rose.ConferenceImage) error {
	if err := srv.checkMeetingLimit(ctx, m.Creator); err != nil {
		return err
	}
	if err := srv.storeMeetingImage(ctx, image, m.Ends.At, m); err != nil {
		return err
	}
	err := srv.ensureAccount(ctx, claims)
	if err == nil {
		err = srv.env.Store.Meetings().Create(ctx, *m)
	}
	if err != nil && image != nil {
		srv.deleteImage(ctx, m.Room.Spec.Attrs[attrImage])
	}
	return err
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
	all = slices.Clone(all)
	for i, a := range all {
		if a.Account.IsZero() || a.Contact != (persist.Contact{}) {
			continue
		}
		who, err := srv.env.Store.Accounts().Get(ctx, a.Account)
		if bridge.CodeOf(err) == bridge.NotFound {
			continue
		}
		if err != nil {
			return nil, err
		}
		all[i].Name = who.Name
		if who.MailVerified {
			all[i].Mail = who.Mail
		}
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
	x, err := c.server.findConference(ctx, room)
	switch {
	case err != nil:
	case x.meeting == nil:
		err = fail(rose.ConferenceNotFound, "there is no such meeting")
	case !c.server.mayEdit(x, claims.account()):
		err = fail(rose.Forbidden, "only the organizer and moderators may change or cancel this meeting")
	case x.hasEnded(time.Now()):
		err = fail(rose.ConferenceEnded, "the meeting was cancelled or has ended")
	default:
		x.meeting.Attendees, err = c.server.withContacts(ctx, x.meeting.Attendees)
	}
	return claims, x, err
}

// mayEdit reports whether the account may change or cancel a meeting. In other dialects only the organizer may.
func (srv *server) mayEdit(c conference, a account) bool {
	scheduledHere := c.meeting.Room.Spec.Secrets[bridge.Moderator] == srv.moderatorSecret(c.id)
	return organizes(c.meeting.Meeting, a) || scheduledHere && c.moderates(a)
}

// update handles asnUpdateMeeting.
func (c *caller) update(ctx context.Context, a *rose.UpdateMeetingArgument) (outcome, error) {
	claims, x, err := c.findEditableMeeting(ctx, a.Token, a.ConferenceID)
	if err == nil {
		err = rose.Check(a)
	}
	if err != nil {
		return outcome{}, err
	}
	d := draftOf(x.meeting.Meeting)
	d.applyUpdate(a)
	if err := d.check(time.Now(), a.Start != nil || a.End != nil); err != nil {
		return outcome{}, err
	}
	withImage := persist.Meeting{}
	if err := c.server.storeMeetingImage(ctx, a.Image, d.ends, &withImage); err != nil {
		return outcome{}, err
	}
	before := x.meeting.Attendees
	m, err := c.server.env.Store.Meetings().Change(ctx, x.meeting.ID, func(m *persist.Meeting) error {
		if m.Cancelled {
			return fail(rose.ConferenceEnded, "the meeting was cancelled")
		}
		d := draftOf(*m)
		d.applyUpdate(a)
		m.Sequence++
		m.UpdatedBy, m.Updated = claims.account().id(), time.Now()
		if withImage.Room.Spec.Attrs != nil {
			m.Room.Spec.Attrs = withImage.Room.Spec.Attrs
		}
		return d.applyTo(m, before)
	})
	if unused := unusedImage(x.meeting.Room.Spec, withImage.Room.Spec, err); unused != "" {
		c.server.deleteImage(ctx, unused)
	}
	if err == nil {
		err = c.server.applyToRoom(ctx, m, before, x.live != nil && a.Subject != nil)
	}
	if err != nil {
		return outcome{}, err
	}
	return c.updateOutcome(ctx, m, before, a.Notify)
}

// updateOutcome returns the response and the mails for a changed meeting.
func (c *caller) updateOutcome(ctx context.Context, m persist.Meeting, before []persist.Attendee, notify bool) (_ outcome, err error) {
	var mails []persist.Mail
	if m.Attendees, err = c.server.withContacts(ctx, m.Attendees); err == nil && notify {
		mails, err = c.updateMails(ctx, m, before)
	}
	if err != nil {
		return outcome{}, err
	}
	wire, err := c.wireMeeting(ctx, m)
	if err != nil {
		return outcome{}, err
	}
	r := &rose.UpdateMeetingResult{Meeting: *wire}
	return c.outcomeWithMail(r, &r.NotNotified, notify, mails), nil
}

// applyToRoom revokes the grants of a changed meeting's removed attendees, and applies the others' roles. If retitle is
// set, it also sets the title of the running room.
func (srv *server) applyToRoom(ctx context.Context, m persist.Meeting, before []persist.Attendee, retitle bool) error {
	s := m.Room.Spec
	if err := errors.Join(srv.env.Schedule().Links.Withdraw(ctx, m, before), srv.setRunningRoles(ctx, m, before)); err != nil || !retitle {
		return err
	}
	err := srv.runCommand(ctx, s.ID, bridge.Describe{Title: &s.Title})
	if bridge.CodeOf(err) == bridge.NotFound {
		return nil
	}
	return err
}

// unusedImage returns the ID of the image to delete after an update: the old one, the new one if the update
// failed, or "" if the update had no image.
func unusedImage(old, changed bridge.Spec, err error) string {
	switch {
	case changed.Attrs[attrImage] == "":
		return ""
	case err != nil:
		return changed.Attrs[attrImage]
	}
	return old.Attrs[attrImage]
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
	m, err := c.server.env.Store.Meetings().Change(ctx, x.meeting.ID, func(m *persist.Meeting) error {
		if m.Cancelled {
			return fail(rose.ConferenceEnded, "the meeting was cancelled")
		}
		m.Cancelled = true
		m.Sequence++
		m.UpdatedBy, m.Updated = claims.account().id(), time.Now()
		return nil
	})
	if err != nil {
		return outcome{}, err
	}
	if id := m.Room.Spec.Attrs[attrImage]; id != "" {
		c.server.deleteImage(ctx, id) // only participants can fetch it
	}
	err = ignoreNotRunning(c.server.runCommand(ctx, m.Room.Spec.ID, bridge.CloseRoom{Reason: bridge.ByEnd}))
	if err := errors.Join(err, c.server.env.Schedule().Links.RevokeAll(context.WithoutCancel(ctx), m.Room.Spec.ID, m.UpdatedBy)); err != nil {
		return outcome{}, err
	}
	r := new(rose.CancelMeetingResult)
	if m.Attendees, err = c.server.withContacts(ctx, m.Attendees); err != nil {
		return outcome{}, err
	}
	return c.outcomeWithMail(r, &r.NotNotified, a.Notify, c.cancellations(m, sanitizeText(deref(a.Reason)))), nil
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
	for {
		page, err := c.server.env.Store.Meetings().List(ctx, q)
		if err != nil {
			return outcome{}, err
		}
		for _, e := range page.Entries {
			m, err := c.wireMeeting(ctx, e.Meeting)
			if err != nil {
				return outcome{}, err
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
