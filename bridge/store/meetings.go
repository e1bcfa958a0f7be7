package store

import (
	"context"
	"database/sql"
	"slices"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

// meetings implements persist.Meetings.
type meetings struct{ *DB }

// body is the stored form of the meeting fields that no query filters by. The JSON names must not change.
type body struct {
	Title      string            `json:"title,omitempty"`
	About      string            `json:"about,omitempty"`
	Organizer  contact           `json:"organizer,omitzero"`
	Timeless   bool              `json:"timeless,omitempty"`
	AllDay     bool              `json:"all_day,omitempty"`
	Starts     zoned             `json:"starts,omitzero"`
	Ends       zoned             `json:"ends,omitzero"`
	Recurrence []string          `json:"recurrence,omitempty"`
	LastEnds   time.Time         `json:"last_ends,omitzero"`
	Adhoc      bool              `json:"adhoc,omitempty"`
	Cancelled  bool              `json:"cancelled,omitempty"`
	Sequence   int               `json:"sequence,omitempty"`
	UpdatedBy  persist.AccountID `json:"updated_by,omitzero"`
	Updated    time.Time         `json:"updated,omitzero"`
	Attrs      map[string]string `json:"attrs,omitempty"`
}

// contact is the stored form of persist.Contact.
type contact struct {
	Name string `json:"name,omitempty"`
	Mail string `json:"mail,omitempty"`
}

// zoned is the stored form of persist.Moment.
type zoned struct {
	At   time.Time `json:"at,omitzero"`
	Zone string    `json:"zone,omitempty"`
}

func bodyOf(m *persist.Meeting) body {
	return body{
		Title: m.Title, About: m.About, Organizer: contact(m.Organizer), Timeless: m.Timeless, AllDay: m.AllDay,
		Starts: utc(m.Starts), Ends: utc(m.Ends), Recurrence: m.Recurrence, LastEnds: truncateTime(m.LastEnds), Adhoc: m.Adhoc,
		Cancelled: m.Cancelled, Sequence: m.Sequence, UpdatedBy: m.UpdatedBy, Updated: truncateTime(m.Updated), Attrs: m.Attrs,
	}
}

func (b body) to(m *persist.Meeting) {
	m.Title, m.About, m.Organizer, m.Timeless, m.AllDay = b.Title, b.About, persist.Contact(b.Organizer), b.Timeless, b.AllDay
	m.Starts, m.Ends, m.Recurrence, m.LastEnds = persist.Moment(b.Starts), persist.Moment(b.Ends), b.Recurrence, b.LastEnds
	m.Adhoc, m.Cancelled, m.Sequence = b.Adhoc, b.Cancelled, b.Sequence
	m.UpdatedBy, m.Updated, m.Attrs = b.UpdatedBy, b.Updated, b.Attrs
}

// truncateTime gives a time in JSON the precision and the zone of the time columns.
func truncateTime(t time.Time) time.Time { return t.UTC().Truncate(time.Microsecond) }

func utc(m persist.Moment) zoned { return zoned{truncateTime(m.At), m.Zone} }

const meetingColumns = `meetings.id, meetings.series, meetings.occurrence, meetings.creator, meetings.created,
	meetings.invited, meetings.body, ` + roomColumns

const meetingTables = `meetings JOIN rooms ON rooms.id = meetings.room`

// notException selects the meetings that do not replace a date of a series, which are almost all. For the plain condition,
// SQLite would read them all through the index of the exceptions, instead of using a selective one.
const notException = `(series IS NULL) = TRUE`

// scanMeeting scans a meeting without attendees, followed by any further selected columns.
func (db *DB) scanMeeting(r row, more ...any) (m persist.Meeting, err error) {
	var b body
	var in roomScan
	if err := r.Scan(slices.Concat([]any{
		idScanner{&m.ID}, idScanner{&m.Series}, timeScanner{&m.Occurrence}, idScanner{&m.Creator}, timeScanner{&m.Created}, &m.Invited, jsonScanner{&b},
	}, in.columns(), more)...); err != nil {
		return m, err
	}
	b.to(&m)
	m.Room, err = in.room(db.crypt)
	return m, err
}

// checkMeeting refuses a meeting that cannot be stored or could not be found again.
func checkMeeting(m *persist.Meeting) error {
	switch {
	case m.ID.IsZero():
		return bridge.Errorf(bridge.BadRequest, "the meeting has no id")
	case len(m.Attendees) > persist.MaxAttendees:
		return bridge.Errorf(bridge.BadRequest, "a meeting may have at most %d attendees", persist.MaxAttendees)
	case len(m.Recurrence) > persist.MaxRecurrence:
		return bridge.Errorf(bridge.BadRequest, "a meeting may have at most %d recurrence rules", persist.MaxRecurrence)
	}
	if err := checkTimes(m); err != nil {
		return err
	}
	for _, a := range m.Attendees {
		if err := checkText(a.Name, a.Mail); err != nil {
			return err
		}
		if a.Account.IsZero() && mailKey(a.Mail) == "" && a.Name == "" {
			return bridge.Errorf(bridge.BadRequest, "an attendee requires an account, an email address or a name")
		}
	}
	if err := checkAttrs(m.Attrs); err != nil {
		return err
	}
	return checkText(append(slices.Clone(m.Recurrence), m.Title, m.About, m.Organizer.Name, m.Organizer.Mail, m.Starts.Zone, m.Ends.Zone)...)
}

func checkTimes(m *persist.Meeting) error {
	timed := !m.Starts.At.IsZero() || !m.Ends.At.IsZero() || len(m.Recurrence) > 0
	switch {
	case m.Timeless && timed:
		return bridge.Errorf(bridge.BadRequest, "a meeting without a fixed time cannot have a start, an end or a recurrence")
	case !m.Timeless && (m.Starts.At.IsZero() || m.Ends.At.Before(m.Starts.At)):
		return bridge.Errorf(bridge.BadRequest, "a meeting requires a start time and must not end before it")
	}
	return nil
}

// Create implements persist.Meetings.
func (s meetings) Create(ctx context.Context, m persist.Meeting) error {
	if err := checkMeeting(&m); err != nil {
		return err
	}
	m.Created, m.Updated = defaultDates(m.Created, m.Updated)
	stored, err := encode(bodyOf(&m))
	if err != nil {
		return s.wrapError("meeting", err)
	}
	series := sql.NullString{String: idText(m.Series), Valid: !m.Series.IsZero()}
	return s.writeTx(ctx, "meeting", func(ctx context.Context, tx *sql.Tx) error {
		if _, err := s.insertRoom(ctx, tx, m.Room); err != nil {
			return err
		}
		if _, err := tx.ExecContext(ctx, `INSERT INTO meetings (id, room, series, occurrence, creator, created, invited, body)
			VALUES ($1, $2, $3, $4, $5, $6, $7, $8)`, idText(m.ID), string(m.Room.Spec.ID), series, toMicros(m.Occurrence),
			idText(m.Creator), toMicros(m.Created), len(m.Attendees), stored); err != nil {
			return err
		}
		if err := writeAttendees(ctx, tx, &m); err != nil {
			return err
		}
		return writeCalendar(ctx, tx, &m)
	})
}

// Get implements persist.Meetings.
func (s meetings) Get(ctx context.Context, id persist.MeetingID, viewer persist.AccountID) (persist.Entry, error) {
	return s.one(ctx, viewer, `WHERE meetings.id = $1`, idText(id))
}

// OfRoom implements persist.Meetings.
func (s meetings) OfRoom(ctx context.Context, room bridge.RoomID, viewer persist.AccountID) (persist.Entry, error) {
	if checkText(string(room)) != nil {
		return persist.Entry{}, bridge.Errorf(bridge.NotFound, "there is no such meeting")
	}
	return s.one(ctx, viewer, `WHERE meetings.room = $1 AND series IS NULL ORDER BY meetings.created, meetings.id LIMIT 1`, string(room))
}

func (s meetings) one(ctx context.Context, viewer persist.AccountID, where string, arg any) (e persist.Entry, err error) {
	err = s.readTx(ctx, "meeting", func(ctx context.Context, tx *sql.Tx) (err error) {
		e = persist.Entry{}
		if e.Meeting, err = s.scanMeeting(tx.QueryRowContext(ctx, `SELECT `+meetingColumns+` FROM `+meetingTables+` `+where, arg)); err != nil {
			return err
		}
		if viewer.IsZero() {
			return readAttendees(asLastQuery(ctx), tx, persist.MaxAttendees, &e.Meeting)
		}
		if err := readAttendees(ctx, tx, persist.MaxAttendees, &e.Meeting); err != nil {
			return err
		}
		if i := slices.IndexFunc(e.Attendees, func(a persist.Attendee) bool { return a.Account == viewer }); i >= 0 {
			e.Involved, e.Answer = true, e.Attendees[i].Answer
		}
		if e.Creator == viewer {
			e.Involved, e.Answer = true, persist.Accepted
		}
		n, err := count(ctx, tx, `SELECT COUNT(*) FROM favorites WHERE account = $1 AND meeting = $2`, idText(viewer), idText(e.ID))
		e.Favorite = n > 0
		return err
	})
	return e, err
}

// Exceptions implements persist.Meetings.
func (s meetings) Exceptions(ctx context.Context, series persist.MeetingID) (found []persist.Meeting, err error) {
	err = s.readTx(ctx, "meeting", func(ctx context.Context, tx *sql.Tx) (err error) {
		found, err = collect(ctx, tx, func(r row) (persist.Meeting, error) { return s.scanMeeting(r) },
			`SELECT `+meetingColumns+` FROM `+meetingTables+` WHERE series = $1 ORDER BY occurrence`, idText(series))
		if err != nil {
			return err
		}
		at := make([]*persist.Meeting, len(found))
		for i := range found {
			at[i] = &found[i]
		}
		return readAttendees(ctx, tx, persist.MaxAttendees, at...)
	})
	return found, err
}

// Change implements persist.Meetings. It locks the room's row before the meeting's, in the same order as deleting
// a room.
func (s meetings) Change(ctx context.Context, id persist.MeetingID, change func(*persist.Meeting) error) (m persist.Meeting, err error) {
	err = s.writeTx(ctx, "meeting", func(ctx context.Context, tx *sql.Tx) error {
		was, err := s.lock(ctx, tx, id)
		if err != nil {
			return err
		}
		m = was
		m.Attendees = slices.Clone(was.Attendees)
		if err := change(&m); err != nil {
			return callerError{err}
		}
		m.ID, m.Creator, m.Created, m.Series, m.Occurrence = was.ID, was.Creator, was.Created, was.Series, was.Occurrence
		m.Room.Spec.ID, m.Room.Creator, m.Room.Created = was.Room.Spec.ID, was.Room.Creator, was.Room.Created
		m.Invited = len(m.Attendees)
		return s.update(ctx, tx, &m, &was)
	})
	return m, err
}

// lock returns a meeting and locks it until the transaction ends.
func (s meetings) lock(ctx context.Context, tx *sql.Tx, id persist.MeetingID) (m persist.Meeting, err error) {
	var room bridge.RoomID
	if err := tx.QueryRowContext(ctx, `SELECT room FROM meetings WHERE id = $1`, idText(id)).Scan(&room); err != nil {
		return m, err
	}
	if _, err := s.lockRoom(ctx, tx, room); err != nil {
		return m, err
	}
	m, err = s.scanMeeting(tx.QueryRowContext(ctx, `SELECT `+meetingColumns+` FROM `+meetingTables+` WHERE meetings.id = $1`+s.forUpdate, idText(id)))
	if err != nil {
		return m, err
	}
	return m, readAttendees(ctx, tx, persist.MaxAttendees, &m)
}

func (s meetings) update(ctx context.Context, tx *sql.Tx, m, was *persist.Meeting) error {
	if err := writeMeeting(ctx, tx, m, was); err != nil {
		return err
	}
	return s.updateRoom(ctx, tx, m.Room)
}

// writeMeeting updates a locked meeting without its room. It needs no round trip.
func writeMeeting(ctx context.Context, tx *sql.Tx, m, was *persist.Meeting) error {
	ctx = asQueued(ctx)
	if err := checkMeeting(m); err != nil {
		return err
	}
	stored, err := encode(bodyOf(m))
	if err != nil {
		return err
	}
	if _, err := tx.ExecContext(ctx, `UPDATE meetings SET invited = $1, body = $2 WHERE id = $3`, m.Invited, stored, idText(m.ID)); err != nil {
		return err
	}
	if !slices.Equal(m.Attendees, was.Attendees) {
		if _, err := tx.ExecContext(ctx, `DELETE FROM attendees WHERE meeting = $1`, idText(m.ID)); err != nil {
			return err
		}
		if err := writeAttendees(ctx, tx, m); err != nil {
			return err
		}
	}
	if _, err := tx.ExecContext(ctx, `DELETE FROM calendar WHERE meeting = $1`, idText(m.ID)); err != nil {
		return err
	}
	return writeCalendar(ctx, tx, m)
}

// Delete implements persist.Meetings.
func (s meetings) Delete(ctx context.Context, id persist.MeetingID) error {
	return s.writeTx(ctx, "meeting", func(ctx context.Context, tx *sql.Tx) error {
		return s.deleteMeeting(ctx, tx, id)
	})
}

func (s meetings) deleteMeeting(ctx context.Context, tx *sql.Tx, id persist.MeetingID) error {
	m, err := s.lock(ctx, tx, id)
	if err != nil {
		return err
	}
	if _, err := tx.ExecContext(ctx, `DELETE FROM meetings WHERE id = $1`, idText(id)); err != nil {
		return err
	}
	n, err := count(ctx, tx, `SELECT COUNT(*) FROM meetings WHERE room = $1`, string(m.Room.Spec.ID))
	if err != nil || n > 0 {
		return err
	}
	return s.deleteAndCloseRoom(ctx, tx, m.Room.Spec.ID)
}

// Favor implements persist.Meetings.
func (s meetings) Favor(ctx context.Context, who persist.AccountID, id persist.MeetingID, on bool) (changed bool, err error) {
	query := `DELETE FROM favorites WHERE account = $1 AND meeting = $2`
	if on {
		query = `INSERT INTO favorites (account, meeting) VALUES ($1, $2) ON CONFLICT (account, meeting) DO NOTHING`
	}
	err = s.writeTx(ctx, "meeting", func(ctx context.Context, tx *sql.Tx) error {
		var there int
		if err := tx.QueryRowContext(ctx, `SELECT 1 FROM meetings WHERE id = $1`, idText(id)).Scan(&there); err != nil {
			return err
		}
		n, err := execCount(ctx, tx, query, idText(who), idText(id))
		changed = n > 0
		return err
	})
	return changed, err
}
