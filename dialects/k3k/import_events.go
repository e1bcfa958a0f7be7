package k3k

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/bridge/schedule/series"
)

// exported is an event, a room or an invite in the form in which an OpenTalk controller lists it (PROTOCOL.md 4.4,
// 4.5).
type exported struct {
	eventFields
	expiration
	ID        string       `json:"id"`
	Type      string       `json:"type"` // set only for events
	CreatedBy exportedUser `json:"created_by"`
	CreatedAt time.Time    `json:"created_at"`
	UpdatedAt string       `json:"updated_at"` // ignored if invalid
	Room      struct {
		roomFields
		dialInFields
		ID    string `json:"id"`
		Lobby *bool  `json:"enable_lobby"` // only from a database
	} `json:"room"`
	Truncated bool `json:"invitees_truncated"`
	Invitees  []struct {
		Profile exportedUser `json:"profile"`
		Status  string       `json:"status"`
	} `json:"invitees"`

	Revision   int      `json:"revision"`    // only from a database
	FavoriteOf []string `json:"favorite_of"` // user IDs; only from a database

	Series   persist.MeetingID `json:"recurring_event_id"` // this and the next two are set for exceptions
	Instance string            `json:"instance_id"`
	Status   instanceStatus    `json:"status"`

	Code   persist.InviteCode `json:"invite_code"`
	RoomID bridge.RoomID      `json:"room_id"`
	Active bool               `json:"active"`
}

// importEvent imports an event with its room, invitees, favorites and dial-in number.
func (im *importer) importEvent(ctx context.Context, x *exported) (importOutcome, error) {
	m, err := im.convertEvent(ctx, x)
	if err != nil {
		return itemIgnored, err
	}
	outcome, err := im.storeEvent(ctx, &m, x)
	if err != nil {
		return outcome, err
	}
	im.rooms[m.Room.Spec.ID], im.kept[m.ID] = m.Room.Creator, outcome == itemKept
	if len(m.Recurrence) > 0 {
		im.series[m.ID] = &series.Recurring{Meeting: m}
	}
	if outcome == itemKept {
		return outcome, nil
	}
	for _, user := range x.FavoriteOf {
		if a, ok := im.accounts[user]; ok && !im.DryRun {
			if _, err := im.store.Meetings().Favor(ctx, a.ID, m.ID, true); err != nil {
				return outcome, err
			}
		}
	}
	return outcome, im.importDialIn(ctx, m.Room.Spec.ID, x)
}

// convertEvent validates an event. The result has no room and no creator yet.
func (im *importer) convertEvent(ctx context.Context, x *exported) (m persist.Meeting, err error) {
	switch {
	case x.Type != "single" && x.Type != "recurring":
		return m, fmt.Errorf("items of the type %.20q are not imported: export the list of events", x.Type)
	case x.Truncated:
		return m, errors.New("the list of invitees is truncated: export with invitees_max=1000")
	case len(x.Invitees) > persist.MaxAttendees:
		return m, fmt.Errorf("it has more than %d invitees", persist.MaxAttendees)
	}
	updated, _ := time.Parse(time.RFC3339, x.UpdatedAt)
	m = persist.Meeting{Timeless: true, Created: x.CreatedAt, Updated: updated, Attrs: im.markImported(nil)}
	if err := errors.Join(m.ID.UnmarshalText([]byte(x.ID)), x.check(), x.applyChecked(&m)); err != nil {
		return m, err
	}
	m.Sequence, m.LastEnds = x.Revision, series.LastEnd(m)
	m.Attendees, err = im.findAttendees(ctx, x)
	return m, err
}

// storeEvent creates or updates an event. It sets m's room and creator.
func (im *importer) storeEvent(ctx context.Context, m *persist.Meeting, x *exported) (importOutcome, error) {
	room, roomOutcome, err := im.convertRoom(ctx, x, x.Room.ID, x.Room.roomFields)
	if err != nil {
		return itemIgnored, err
	}
	m.Room, m.Creator, m.UpdatedBy = room, room.Creator, room.Creator
	m.Room.Spec.Title = m.Title
	stored, err := im.store.Meetings().Get(ctx, m.ID, persist.AccountID{})
	switch {
	case bridge.CodeOf(err) == bridge.NotFound:
		return itemCreated, im.write(func() error { return im.createEventWithRoom(ctx, *m, roomOutcome) })
	case err != nil:
		return itemIgnored, err
	case stored.Room.Spec.ID != room.Spec.ID || !stored.Series.IsZero():
		return itemIgnored, errors.New("another event with this ID is already stored")
	case stored.Attrs[attrImported] != "" && !m.Updated.IsZero() && stored.Updated.After(m.Updated):
		return itemKept, nil
	}
	m.Attrs = im.markImported(stored.Attrs)
	if x.ShowDetails != nil {
		setShowsDetails(m, *x.ShowDetails)
	}
	keepInvitations(m.Attendees, x, stored.Meeting)
	if roomOutcome == itemPresent && sameContent(stored.Meeting, *m) {
		return itemPresent, nil
	}
	return itemUpdated, im.write(func() error { return im.updateEvent(ctx, *m) })
}

func (im *importer) createEventWithRoom(ctx context.Context, m persist.Meeting, room importOutcome) error {
	if err := im.store.Meetings().Create(ctx, m); err != nil || room == itemCreated {
		return err
	}
	return im.replaceRoom(ctx, m.Room)
}

func (im *importer) updateEvent(ctx context.Context, m persist.Meeting) error {
	var was persist.Meeting
	m, err := im.store.Meetings().Change(ctx, m.ID, func(stored *persist.Meeting) error {
		was = *stored
		*stored = m
		stored.Sequence, stored.Updated = max(was.Sequence+1, m.Sequence), cmp.Or(m.Updated, was.Updated)
		return nil
	})
	if err != nil {
		return err
	}
	return errors.Join(im.env.Schedule().Reschedule(ctx, m), im.env.Schedule().Links.Withdraw(ctx, m, was.Attendees))
}

// sameContent reports whether two versions of an event or an exception agree in all imported fields.
func sameContent(a, b persist.Meeting) bool {
	return a.Title == b.Title && a.About == b.About && a.Adhoc == b.Adhoc && a.Cancelled == b.Cancelled && series.SameSchedule(a, b) &&
		slices.Equal(a.Attendees, b.Attendees) && maps.Equal(a.Attrs, b.Attrs)
}

// findSeries returns a series of this or an earlier import, with its exceptions.
func (im *importer) findSeries(ctx context.Context, id persist.MeetingID) (*series.Recurring, error) {
	r := im.series[id]
	if r == nil {
		e, err := im.store.Meetings().Get(ctx, id, persist.AccountID{})
		if bridge.CodeOf(err) == bridge.NotFound {
			err = errors.New("its series is not imported")
		}
		if err != nil {
			return nil, err
		}
		r = &series.Recurring{Meeting: e.Meeting}
	}
	if r.Schedule != nil {
		return r, nil
	}
	loaded, err := im.env.Schedule().LoadSeries(ctx, r.Meeting)
	if err == nil {
		im.series[id] = &loaded
	}
	return &loaded, err
}

func (im *importer) importException(ctx context.Context, x *exported) (importOutcome, error) {
	if im.kept[x.Series] {
		return itemIgnored, nil
	}
	r, err := im.findSeries(ctx, x.Series)
	if err := errors.Join(err, x.check()); err != nil {
		return itemIgnored, err
	}
	start, err := findInstance(*r, x.Instance)
	if err != nil {
		return itemIgnored, err
	}
	stored, exists := r.Exception(start)
	m := r.NewException(start)
	m.Attrs = im.markImported(map[string]string{attrImported: stored.Attrs[attrImported]})
	change, err := instanceFields{x.Title, x.Description, x.AllDay, x.StartsAt, x.EndsAt, x.Status}.parse(r.InstanceWith(start, m))
	r.Apply(&m, change, r.Creator)
	switch {
	case err != nil || exists && sameContent(stored, m):
		return itemPresent, err
	case exists:
		return itemUpdated, im.write(func() error { return im.storeException(ctx, r.Meeting, m) })
	}
	if err := im.cfg.Limits.ofSchedule().CheckExceptions(*r); err != nil {
		return itemIgnored, err
	}
	r.Exceptions = append(r.Exceptions, m)
	slices.SortFunc(r.Exceptions, func(a, b persist.Meeting) int { return a.Occurrence.Compare(b.Occurrence) })
	return itemCreated, im.write(func() error { return im.storeException(ctx, r.Meeting, m) })
}

// storeException creates or replaces an exception.
func (im *importer) storeException(ctx context.Context, series, x persist.Meeting) error {
	err := im.store.Meetings().Create(ctx, x)
	if bridge.CodeOf(err) == bridge.Exists {
		_, err = im.store.Meetings().Change(ctx, x.ID, func(stored *persist.Meeting) error {
			x.Room = stored.Room
			*stored = x
			return nil
		})
	}
	if err == nil {
		_, err = im.env.Schedule().StoreLastEnd(ctx, series, 1)
	}
	return err
}
