package k3k

import (
	"context"
	"maps"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/bridge/schedule/series"
)

// instanceIDFormat is the format of an instance's ID, which is its original start in UTC.
const instanceIDFormat = "20060102T150405Z"

func instanceID(start time.Time) string { return start.UTC().Format(instanceIDFormat) }

// recurring is a series whose instances a client can change.
type recurring struct{ series.Recurring }

// loadRecurring returns the series of an event, or NotFound if the event does not recur.
func (srv *server) loadRecurring(ctx context.Context, m persist.Meeting) (r recurring, err error) {
	if len(m.Recurrence) == 0 {
		return r, bridge.Errorf(bridge.NotFound, "the event does not recur")
	}
	r.Recurring, err = series.Load(ctx, srv.env.Store.Meetings(), m)
	return r, err
}

// applyToException changes the exception x of the instance with the original start x.Occurrence.
func (r recurring) applyToException(x *persist.Meeting, f instanceFields, by persist.AccountID) error {
	m := r.InstanceWith(x.Occurrence, *x)
	if err := (eventFields{AllDay: f.AllDay, StartsAt: f.StartsAt, EndsAt: f.EndsAt}).setTimes(&m); err != nil {
		return err
	}
	x.AllDay, x.Starts, x.Ends, x.Updated, x.UpdatedBy = m.AllDay, m.Starts, m.Ends, time.Now(), by
	own := map[string]string{}
	maps.Copy(own, x.Attrs)
	x.Attrs = own
	if f.AllDay != nil || f.StartsAt != nil || f.EndsAt != nil {
		own[series.AttrOwnTimes] = "true"
	}
	if f.Title != nil {
		x.Title, own[series.AttrOwnTitle] = bridge.SingleLine(*f.Title), "true"
	}
	if f.Description != nil {
		x.About, own[series.AttrOwnDescription] = *f.Description, "true"
	}
	if f.Status != "" {
		x.Cancelled = f.Status == instanceCancelled
	}
	return nil
}

// newException returns an empty exception for an instance.
func (r recurring) newException(start time.Time) persist.Meeting {
	return persist.Meeting{
		ID:   uuidV5("dragoman:instance/" + r.ID.String() + "_" + instanceID(start)),
		Room: r.Room, Series: r.ID, Occurrence: start.UTC(), Created: time.Now(),
	}
}

func (srv *server) checkExceptionLimit(r recurring) error {
	if len(r.Exceptions) >= srv.cfg.Limits.Exceptions {
		return bridge.Errorf(bridge.TooMany,
			"exception limit reached: %d dates of the series are changed; start a new series (dialects.k3k.limits.exceptions)", len(r.Exceptions))
	}
	return nil
}

// putException creates or changes the exception of an instance. It returns the series as it is afterwards.
func (srv *server) putException(ctx context.Context, r recurring, start time.Time, f instanceFields, by persist.AccountID) (recurring, error) {
	meetings := srv.env.Store.Meetings()
	x, exists := r.Exception(start)
	if !exists {
		if err := srv.checkExceptionLimit(r); err != nil {
			return r, err
		}
		x = r.newException(start)
		err := r.applyToException(&x, f, by)
		if err == nil {
			err = meetings.Create(ctx, x)
		}
		if exists = bridge.CodeOf(err) == bridge.Exists; err != nil && !exists { // Exists: a concurrent request was first
			return r, err
		}
	}
	if exists {
		if _, err := meetings.Change(ctx, x.ID, func(x *persist.Meeting) error { return r.applyToException(x, f, by) }); err != nil {
			return r, err
		}
	}
	return srv.storeLastEnd(ctx, r.Meeting, 1)
}

// storeLastEnd stores the end of a series' last instance, which an exception may have moved, and adds revisions to
// its sequence number.
func (srv *server) storeLastEnd(ctx context.Context, m persist.Meeting, revisions int) (recurring, error) {
	r, err := srv.loadRecurring(ctx, m)
	if err != nil {
		return r, err
	}
	m.LastEnds = time.Time{}
	end := series.LastEnd(m)
	for _, x := range r.Exceptions {
		if moved := r.Instance(x.Occurrence).Ends.At; !end.IsZero() && moved.After(end) {
			end = moved
		}
	}
	r.Meeting, err = srv.env.Store.Meetings().Change(ctx, m.ID, func(stored *persist.Meeting) error {
		if series.SameSchedule(*stored, m) {
			stored.LastEnds = end
		}
		stored.Sequence += revisions
		return nil
	})
	return r, err
}

// pruneExceptions deletes the exceptions of instances that a rescheduled event no longer has.
func (srv *server) pruneExceptions(ctx context.Context, m persist.Meeting) error {
	exceptions, err := srv.env.Store.Meetings().Exceptions(ctx, m.ID)
	if err != nil || len(exceptions) == 0 {
		return err
	}
	remains := map[int64]bool{}
	if s, err := series.OfStored(m); err == nil && len(m.Recurrence) > 0 {
		for start := range s.Starts() {
			if start.After(exceptions[len(exceptions)-1].Occurrence) {
				break
			}
			remains[start.Unix()] = true
		}
	}
	for _, x := range exceptions {
		if remains[x.Occurrence.Unix()] {
			continue
		}
		if err := srv.env.Store.Meetings().Delete(ctx, x.ID); err != nil && bridge.CodeOf(err) != bridge.NotFound {
			return err
		}
	}
	if len(m.Recurrence) > 0 {
		_, err = srv.storeLastEnd(ctx, m, 0)
	}
	return err
}

// overlaps reports whether a meeting ends after from and starts before to. A zero time is no bound.
func overlaps(m persist.Meeting, from, to time.Time) bool {
	return m.Ends.At.After(from) && (to.IsZero() || m.Starts.At.Before(to))
}
