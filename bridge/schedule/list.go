package schedule

import (
	"context"
	"slices"

	"dragoman/bridge/persist"
	"dragoman/bridge/schedule/series"
)

// Upcoming is a meeting in a list that is sorted by the next date.
type Upcoming struct {
	persist.Entry
	Next persist.Meeting // see Service.Next
}

// position never precedes the meeting's position in the store, even if a date was moved before the first one.
func (u Upcoming) position() persist.Cursor {
	c := persist.CursorOf(u.Meeting)
	c.Starts = max(c.Starts, u.Next.Starts.At.UnixMicro())
	return c
}

func (u Upcoming) isListed(q persist.Query) bool {
	owns := Person{Account: q.Viewer, Mail: q.Mail}.Owns(u.Meeting)
	return !series.IsFinished(u.Next, q.From) || owns && u.Next.Ends.At.After(q.From)
}

// ListUpcoming returns a page of meetings, sorted by their next date after q.From, and the cursor of the next page.
// q.Limit must be positive. The store sorts by the first date, so each call reads all meetings that start before its
// page ends. A series whose remaining dates are cancelled is listed only for its owner, who can restore them.
func (s *Service) ListUpcoming(ctx context.Context, q persist.Query) (list []Upcoming, next string, err error) {
	after, err := persist.ParseCursor(q.After)
	if err != nil {
		return nil, "", err
	}
	scan := q
	scan.After, scan.Limit = "", 100
	for {
		page, err := s.env.Store.Meetings().List(ctx, scan)
		if err != nil {
			return nil, "", err
		}
		for _, e := range page.Entries {
			u := Upcoming{Entry: e}
			if u.Next, err = s.Next(ctx, e.Meeting, q.From); err != nil {
				return nil, "", err
			}
			if u.isListed(q) && (q.After == "" || u.position().Compare(after) > 0) {
				list = append(list, u)
			}
		}
		slices.SortFunc(list, func(a, b Upcoming) int { return a.position().Compare(b.position()) })
		if len(list) > q.Limit {
			list = list[:q.Limit]
			last := list[q.Limit-1].position()
			next = last.String()
			if last.Compare(persist.CursorOf(page.Entries[len(page.Entries)-1].Meeting)) <= 0 {
				return list, next, nil
			}
		}
		if scan.After = page.Next; scan.After == "" {
			return list, next, nil
		}
	}
}
