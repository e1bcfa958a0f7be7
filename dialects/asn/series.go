package asn

import (
	"cmp"
	"context"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/bridge/schedule/series"
	"dragoman/dialects/asn/rose"
)

// This protocol has no series. It shows a series of another API as one meeting at the next date (PROTOCOL.md 8.1).

// resolveSeriesTimes completes the times in an update of a series from its next date. It removes times that only repeat
// a listed date, because they would move the start of the series to that date.
func (srv *server) resolveSeriesTimes(ctx context.Context, m persist.Meeting, a *rose.UpdateMeetingArgument) error {
	r, err := srv.env.Schedule().LoadSeries(ctx, m)
	if err != nil {
		return bridge.IgnoreCode(err, bridge.NotFound)
	}
	listed := r.Next(time.Now())
	a.Start, a.End = cmp.Or(a.Start, new(listed.Starts.At)), cmp.Or(a.End, new(listed.Ends.At))
	if m.Starts.At.Before(time.Now()) { // otherwise a later date postpones the series
		listed = r.Next(a.End.Add(-time.Second))
	}
	if a.Start.Equal(listed.Starts.At) && a.End.Equal(listed.Ends.At) {
		a.Start, a.End = nil, nil
	}
	return nil
}

// wireListed returns a meeting at its first date in the period of a query, or nil for a series without such a date.
func (c *caller) wireListed(ctx context.Context, m persist.Meeting, q persist.Query, contacts map[persist.AccountID]persist.Contact) (*rose.Meeting, error) {
	next, err := c.server.env.Schedule().Next(ctx, m, q.From)
	if err != nil || series.IsFinished(next, q.From) || !q.To.IsZero() && !next.Starts.At.Before(q.To) {
		return nil, err
	}
	if m.Attendees, err = c.server.withKnownContacts(ctx, m.Attendees, contacts); err != nil {
		return nil, err
	}
	return c.wireMeetingAt(ctx, m, next)
}
