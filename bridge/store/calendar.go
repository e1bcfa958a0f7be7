package store

import (
	"context"
	"database/sql"
	"fmt"
	"math"
	"strings"

	"dragoman/bridge/persist"
)

// writeAttendees stores the attendees of a meeting that has none stored.
func writeAttendees(ctx context.Context, tx *sql.Tx, m *persist.Meeting) error {
	rows := make([][]any, 0, len(m.Attendees))
	for i, a := range m.Attendees {
		rows = append(rows, []any{
			idText(m.ID), i, idText(a.Account), a.Name, a.Mail, int64(a.Role), int64(a.Answer), string(a.Invitation.ID), toMicros(a.Invitation.Issued),
		})
	}
	return insert(ctx, tx, `INSERT INTO attendees (meeting, position, account, name, mail, role, answer, grant_id, invited) VALUES `, rows)
}

// readAttendees loads up to most attendees into each meeting.
func readAttendees(ctx context.Context, tx *sql.Tx, most int, to ...*persist.Meeting) error {
	if len(to) == 0 || most <= 0 {
		return nil
	}
	by := make(map[persist.MeetingID]*persist.Meeting, len(to))
	args := []any{most}
	for _, m := range to {
		by[m.ID] = m
		args = append(args, idText(m.ID))
	}
	_, err := collect(ctx, tx, func(r row) (none struct{}, err error) {
		var id persist.MeetingID
		var a persist.Attendee
		if err := r.Scan(idScanner{&id}, idScanner{&a.Account}, &a.Name, &a.Mail, &a.Role, &a.Answer, &a.Invitation.ID, timeScanner{&a.Invitation.Issued}); err != nil {
			return none, err
		}
		by[id].Attendees = append(by[id].Attendees, a)
		return none, nil
	}, `SELECT meeting, account, name, mail, role, answer, grant_id, invited FROM attendees
		WHERE position < $1 AND meeting IN (`+placeholders(2, len(to))+`) ORDER BY meeting, position`, args...)
	return err
}

// forever is the stored end time of a meeting that recurs without end.
const forever = math.MaxInt64

// writeCalendar creates the calendar rows of a meeting that has none. A person with both an account and an email
// address gets two rows.
func writeCalendar(ctx context.Context, tx *sql.Tx, m *persist.Meeting) error {
	if m.Cancelled {
		return nil
	}
	ends := toMicros(m.Ends.At)
	if len(m.Recurrence) > 0 {
		ends = forever
		if !m.LastEnds.IsZero() {
			ends = toMicros(m.LastEnds)
		}
	}
	var rows [][]any
	seen := map[string]bool{"": true}
	add := func(owner string, answer persist.Answer) {
		if !seen[owner] {
			seen[owner] = true
			rows = append(rows, []any{owner, toMicros(m.Starts.At), toMicros(m.Created), idText(m.ID), ends, m.Adhoc, m.Timeless, int64(answer)})
		}
	}
	add(idText(m.Creator), persist.Accepted)
	add(mailOwner(m.Organizer.Mail), persist.Accepted)
	for _, a := range m.Attendees {
		add(idText(a.Account), a.Answer)
		add(mailOwner(a.Mail), a.Answer)
	}
	return insert(ctx, tx, `INSERT INTO calendar (owner, starts, created, meeting, ends, adhoc, timeless, answer) VALUES `, rows)
}

// mailOwner returns the calendar owner key for an email address.
func mailOwner(mail string) string {
	if key := mailKey(mail); key != "" {
		return "mailto:" + key
	}
	return ""
}

// insert inserts rows in batches of a hundred.
func insert(ctx context.Context, tx *sql.Tx, into string, rows [][]any) error {
	for len(rows) > 0 {
		now := rows[:min(100, len(rows))]
		rows = rows[len(now):]
		var groups []string
		var args []any
		for _, r := range now {
			groups = append(groups, "("+placeholders(len(args)+1, len(r))+")")
			args = append(args, r...)
		}
		if _, err := tx.ExecContext(ctx, into+strings.Join(groups, ", "), args...); err != nil {
			return err
		}
	}
	return nil
}

// placeholders returns n placeholders that start at from, like "$2, $3, $4".
func placeholders(from, n int) string {
	var b strings.Builder
	for i := range n {
		if i > 0 {
			b.WriteString(", ")
		}
		fmt.Fprintf(&b, "$%d", from+i)
	}
	return b.String()
}

// defaultPageSize is the number of meetings per page if the query sets no limit.
const defaultPageSize = 30

// List implements persist.Meetings.
func (s meetings) List(ctx context.Context, q persist.Query) (page persist.Page, err error) {
	limit := clampLimit(q.Limit, defaultPageSize, maxPage)
	query, args, err := listQuery(q, limit+1) // the extra row reveals whether another page exists
	if err != nil {
		return page, err
	}
	err = s.readTx(ctx, "meeting", func(ctx context.Context, tx *sql.Tx) (err error) {
		page = persist.Page{}
		page.Entries, err = collect(ctx, tx, func(r row) (e persist.Entry, err error) {
			e.Involved = true
			e.Meeting, err = s.scanMeeting(r, &e.Favorite, &e.Answer)
			return e, err
		}, query, args...)
		if err != nil {
			return err
		}
		if len(page.Entries) > limit {
			page.Entries = page.Entries[:limit]
			page.Next = persist.CursorOf(page.Entries[limit-1].Meeting).String()
		}
		at := make([]*persist.Meeting, len(page.Entries))
		for i := range page.Entries {
			at[i] = &page.Entries[i].Meeting
		}
		return readAttendees(ctx, tx, q.Attendees, at...)
	})
	return page, err
}

// Count implements persist.Meetings. It reads only the calendar.
func (s meetings) Count(ctx context.Context, q persist.Query, limit int) (n int, err error) {
	a := &arguments{}
	page, err := selectPage(q, limit, a)
	if err != nil {
		return 0, err
	}
	err = s.readOnce(ctx, "meeting", func(ctx context.Context, tx *sql.Tx) (err error) {
		n, err = count(ctx, tx, `SELECT COUNT(*) FROM (`+page+`) AS page`, a.all...)
		return err
	})
	return n, err
}

// calendarOwners returns the owners of the viewer's calendar rows: the account, and then the address if there is one.
func calendarOwners(q persist.Query) []string {
	if o := mailOwner(q.Mail); o != "" {
		return []string{idText(q.Viewer), o}
	}
	return []string{idText(q.Viewer)}
}

// selectPage builds the query for the calendar rows of one page. It scans the calendar index separately for the viewer's
// account and address, so that each part is an index range scan.
func selectPage(q persist.Query, limit int, a *arguments) (string, error) {
	if err := checkText(q.Mail); err != nil {
		return "", err
	}
	from, err := persist.ParseCursor(q.After)
	if err != nil {
		return "", err
	}
	filter := buildFilters(q, a)
	if q.After != "" {
		filter += fmt.Sprintf(` AND (starts, created, meeting) > (%s, %s, %s)`, a.add(from.Starts), a.add(from.Created), a.add(from.ID))
	}
	const key = `starts, created, meeting`
	var parts []string
	owners, order := calendarOwners(q), ` ORDER BY `+key+limitTo(a.add(limit))
	for i, o := range owners {
		where := `owner = ` + a.add(o) + filter
		if i > 0 { // if the account has the meeting too, its row and response take precedence
			where += ` AND NOT EXISTS (SELECT 1 FROM calendar AS own WHERE own.meeting = calendar.meeting AND own.owner = ` + a.add(owners[0]) + `)`
		}
		parts = append(parts, fmt.Sprintf(`SELECT * FROM (SELECT %s FROM calendar WHERE %s%s) AS part%d`, key, where, order, i))
	}
	return strings.Join(parts, ` UNION ALL `) + order, nil
}

// listQuery builds the query for the meetings of one page.
func listQuery(q persist.Query, limit int) (string, []any, error) {
	a := &arguments{}
	page, err := selectPage(q, limit, a)
	if err != nil {
		return "", nil, err
	}
	var mine []string
	for _, o := range calendarOwners(q) {
		mine = append(mine, `(SELECT answer FROM calendar WHERE calendar.meeting = page.meeting AND owner = `+a.add(o)+`)`)
	}
	return `WITH page AS (` + page + `)
		SELECT ` + meetingColumns + `,
		EXISTS (SELECT 1 FROM favorites WHERE favorites.meeting = page.meeting AND account = ` + a.add(idText(q.Viewer)) + `),
		COALESCE(` + strings.Join(mine, `, `) + `, 0)
		FROM page JOIN meetings ON meetings.id = page.meeting JOIN rooms ON rooms.id = meetings.room
		ORDER BY page.starts, page.created, page.meeting`, a.all, nil
}

// buildFilters returns the WHERE conditions that follow the owner.
func buildFilters(q persist.Query, a *arguments) string {
	var b strings.Builder
	and := func(format string, value any) { fmt.Fprintf(&b, ` AND `+format, a.add(value)) }
	if !q.From.IsZero() || !q.To.IsZero() {
		and(`timeless = %s`, false)
	}
	if !q.From.IsZero() {
		and(`ends > %s`, toMicros(q.From))
	}
	if !q.To.IsZero() {
		and(`starts < %s`, toMicros(q.To))
	}
	if q.Adhoc != nil {
		and(`adhoc = %s`, *q.Adhoc)
	}
	if q.Timeless != nil {
		and(`timeless = %s`, *q.Timeless)
	}
	if q.Favorites {
		and(`meeting IN (SELECT meeting FROM favorites WHERE account = %s)`, idText(q.Viewer))
	}
	if len(q.Answers) > 0 {
		b.WriteString(` AND answer IN (`)
		for i, answer := range q.Answers {
			b.WriteString(strings.Repeat(`, `, min(i, 1)) + a.add(int64(answer)))
		}
		b.WriteString(`)`)
	}
	return b.String()
}

// arguments collects the parameters of a statement and numbers their placeholders.
type arguments struct{ all []any }

// add returns the placeholder of a value.
func (a *arguments) add(v any) string {
	a.all = append(a.all, v)
	return fmt.Sprintf("$%d", len(a.all))
}
