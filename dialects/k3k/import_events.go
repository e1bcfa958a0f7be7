package k3k

import (
	"context"
	"errors"
	"fmt"
	"maps"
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

func scheduleValues(m persist.Meeting) []any {
	return []any{m.Timeless, m.AllDay, m.Starts.At.UnixMicro(), m.Starts.Zone, m.Ends.At.UnixMicro(), m.Ends.Zone, m.Recurrence}
}

// copyAttr does not change the map that to has had.
func copyAttr(to *persist.Meeting, from persist.Meeting, name string) {
	to.Attrs = maps.Collect(maps.All(to.Attrs))
	to.Attrs[name] = from.Attrs[name]
	if from.Attrs[name] == "" {
		delete(to.Attrs, name)
	}
}

var importedEventFields = []importedField[persist.Meeting]{
	{"title", func(m persist.Meeting) []any { return []any{m.Title} }, func(to *persist.Meeting, m persist.Meeting) {
		to.Title, to.Room.Spec.Title = m.Title, m.Title
	}},
	{"description", func(m persist.Meeting) []any { return []any{m.About} }, func(to *persist.Meeting, m persist.Meeting) { to.About = m.About }},
	{"times", scheduleValues, func(to *persist.Meeting, m persist.Meeting) {
		to.Timeless, to.AllDay, to.Starts, to.Ends, to.Recurrence, to.LastEnds = m.Timeless, m.AllDay, m.Starts, m.Ends, m.Recurrence, m.LastEnds
	}},
	{"status", func(m persist.Meeting) []any { return []any{m.Adhoc, m.Cancelled} }, func(to *persist.Meeting, m persist.Meeting) {
		to.Adhoc, to.Cancelled = m.Adhoc, m.Cancelled
	}},
	{"details", func(m persist.Meeting) []any { return []any{m.Attrs[attrDetails]} }, func(to *persist.Meeting, m persist.Meeting) {
		copyAttr(to, m, attrDetails)
	}},
}

// recordUpdated is the entry of an event's record with the time of its last edit on the controller.
const recordUpdated = "updated"

// eventImport holds the state of one event's import.
type eventImport struct {
	what      string
	source    persist.Meeting
	record    *sourceRecord
	room      *roomImport
	invitees  *inviteeImport
	favorites []persist.AccountID // those that are new on the controller
}

// importEvent imports an event with its room, invitees, favorites and dial-in number.
func (im *importer) importEvent(ctx context.Context, x *exported) (importOutcome, error) {
	e, err := im.prepareEvent(ctx, x)
	if err != nil {
		return itemIgnored, err
	}
	var outcome importOutcome
	stored, err := im.store.Meetings().Get(ctx, e.source.ID, persist.AccountID{})
	missing := bridge.CodeOf(err) == bridge.NotFound
	if why := im.explainOmission(e, missing || stored.Cancelled); why != "" {
		im.omittedEvents[e.source.ID] = true
		if e.room.isStored {
			im.rooms[e.room.source.Spec.ID] = e.room.source.Creator
		}
		return im.leaveAlone(e.what, why), nil
	}
	switch {
	case missing:
		outcome, err = itemCreated, im.createEvent(ctx, e, x)
	case err != nil:
	case stored.Room.Spec.ID != e.room.source.Spec.ID || !stored.Series.IsZero():
		err = errors.New("another event with this ID is already stored")
	default:
		outcome, err = im.updateEvent(ctx, e, x, stored.Meeting)
	}
	if err != nil {
		return itemIgnored, err
	}
	return outcome, im.finishRoom(ctx, e.room, x)
}

func (im *importer) prepareEvent(ctx context.Context, x *exported) (e *eventImport, err error) {
	e = &eventImport{what: "event " + x.ID}
	if e.source, err = im.convertEvent(x); err != nil {
		return nil, err
	}
	if e.record, err = im.loadRecord(ctx, "event", e.source.ID); err != nil {
		return nil, err
	}
	e.record.is[recordUpdated] = e.source.Updated.UTC().Format(time.RFC3339Nano)
	if e.invitees, err = im.prepareInvitees(ctx, x, e.record); err != nil {
		return nil, err
	}
	e.room, err = im.prepareRoom(ctx, x, x.Room.ID, x.Room.roomFields)
	return e, err
}

// explainOmission returns why an event is left alone with its room and its exceptions, or "".
func (im *importer) explainOmission(e *eventImport, missing bool) string {
	imported, _ := time.Parse(time.RFC3339Nano, e.record.was[recordUpdated])
	switch {
	case e.room.absence != "" || im.Overwrite:
		return e.room.absence
	case missing && e.record.exists():
		return deletedLocally
	case !e.source.Updated.IsZero() && e.source.Updated.Before(imported):
		return "an earlier import had a newer version"
	}
	return ""
}

// convertEvent validates an event. The result has no room, creator and attendees yet.
func (im *importer) convertEvent(x *exported) (m persist.Meeting, err error) {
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
	return m, nil
}

func (im *importer) createEvent(ctx context.Context, e *eventImport, x *exported) error {
	m := e.source
	m.Room, m.Creator, m.UpdatedBy = e.room.source, e.room.source.Creator, e.room.source.Creator
	m.Room.Spec.Title, m.Attendees = m.Title, e.invitees.attendees()
	maps.Copy(e.record.is, digestFields(e.record, importedEventFields, m))
	im.findFavorites(e, x)
	merge := im.newMerge()
	err := im.commit(ctx, func(ctx context.Context) error {
		err := im.store.Meetings().Create(ctx, m)
		if err == nil && e.room.isStored {
			_, err = im.store.Rooms().Change(ctx, m.Room.Spec.ID, func(stored *persist.StoredRoom) error {
				im.mergeRoom(merge, e.room, stored)
				stored.Spec.Title = m.Title
				return nil
			})
		}
		if err != nil {
			return err
		}
		return im.addFavorites(ctx, e)
	}, append(e.room.records(), e.record)...)
	if err == nil {
		im.report(e.what, merge)
		im.noteEvent(e, m)
	}
	return err
}

// updateEvent applies the controller's changes to a stored event and its room.
func (im *importer) updateEvent(ctx context.Context, e *eventImport, x *exported, stored persist.Meeting) (importOutcome, error) {
	if err := im.adoptEvent(ctx, e, stored); err != nil {
		return itemIgnored, err
	}
	if x.ShowDetails == nil {
		copyAttr(&e.source, stored, attrDetails)
	}
	im.findFavorites(e, x)
	if err := im.findAddresses(ctx, e.invitees, stored.Attendees); err != nil {
		return itemIgnored, err
	}
	m := stored
	merge := im.mergeEvent(e, &m)
	records := append(e.room.records(), e.record)
	var err error
	switch {
	case merge.changed:
		err = im.write(func() error { return im.changeEvent(ctx, e, records) })
	case e.record.adopted || len(e.favorites) > 0:
		err = im.commit(ctx, func(ctx context.Context) error { return im.addFavorites(ctx, e) }, records...)
	default:
		err = im.saveRecords(ctx, records...)
	}
	if err != nil {
		return itemIgnored, err
	}
	im.noteEvent(e, m)
	return im.report(e.what, merge), nil
}

// changeEvent merges again under the store's lock, because the owner may have changed the event meanwhile.
func (im *importer) changeEvent(ctx context.Context, e *eventImport, records []*sourceRecord) error {
	var m persist.Meeting
	var invited []persist.Attendee
	err := im.commit(ctx, func(ctx context.Context) (err error) {
		m, err = im.store.Meetings().Change(ctx, e.source.ID, func(stored *persist.Meeting) error {
			invited = stored.Attendees
			im.mergeEvent(e, stored)
			return nil
		})
		if err != nil {
			return err
		}
		return im.addFavorites(ctx, e)
	}, records...)
	if err != nil {
		return err
	}
	return errors.Join(im.env.Schedule().Reschedule(ctx, m), im.env.Schedule().Links.Withdraw(ctx, m, invited))
}

func (im *importer) mergeEvent(e *eventImport, m *persist.Meeting) *itemMerge {
	merge := im.newMerge()
	im.mergeRoom(merge, e.room, &m.Room)
	e.invitees.merge(merge, m)
	merge.localWins = !e.source.Updated.IsZero() && m.Updated.After(e.source.Updated)
	mergeFields(merge, e.record, importedEventFields, m, e.source)
	im.mergeMark(merge, &m.Attrs)
	if merge.changed {
		m.Sequence = max(m.Sequence+1, e.source.Sequence)
	}
	if e.source.Updated.After(m.Updated) {
		m.Updated = e.source.Updated
	}
	return merge
}

// noteEvent prepares the import of an event's exceptions.
func (im *importer) noteEvent(e *eventImport, m persist.Meeting) {
	im.rescheduled[m.ID] = e.record.digest(scheduleValues(m)...) != e.record.digest(scheduleValues(e.source)...)
	if len(m.Recurrence) > 0 {
		im.series[m.ID], im.edited[m.ID] = &series.Recurring{Meeting: m}, e.source.Updated
	}
	if e.invitees.omitted > 0 {
		im.leaveAlone(e.what, "an invitee was erased on Dragoman")
	}
}

// findFavorites sets e.favorites, and adds all favorites to the record, as its only empty entries.
func (im *importer) findFavorites(e *eventImport, x *exported) {
	for key, value := range e.record.was {
		if value == "" && im.tenant == "" { // lists have no favorites
			e.record.is[key] = ""
		}
	}
	for _, user := range x.FavoriteOf {
		a, known := im.accounts[user]
		if !known {
			continue
		}
		key := e.record.digest("favorite", a.ID)
		if _, imported := e.record.was[key]; im.Overwrite || !imported && !e.record.adopted {
			e.favorites = append(e.favorites, a.ID)
		}
		e.record.is[key] = ""
	}
}

func (im *importer) addFavorites(ctx context.Context, e *eventImport) error {
	for _, account := range e.favorites {
		if _, err := im.store.Meetings().Favor(ctx, account, e.source.ID, true); err != nil {
			return err
		}
	}
	return nil
}
