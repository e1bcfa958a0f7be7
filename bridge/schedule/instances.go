package schedule

import (
	"cmp"
	"context"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/bridge/schedule/mail"
	"dragoman/bridge/schedule/series"
)

// LoadSeries returns the series of a meeting, or NotFound if the meeting does not recur.
func (s *Service) LoadSeries(ctx context.Context, m persist.Meeting) (series.Recurring, error) {
	if len(m.Recurrence) == 0 {
		return series.Recurring{}, bridge.Errorf(bridge.NotFound, "the meeting does not recur")
	}
	return series.Load(ctx, s.env.Store.Meetings(), m)
}

// Next returns series.Recurring.Next for a series, and m for another meeting.
func (s *Service) Next(ctx context.Context, m persist.Meeting, after time.Time) (persist.Meeting, error) {
	r, err := s.LoadSeries(ctx, m)
	if err != nil {
		return m, bridge.IgnoreCode(err, bridge.NotFound)
	}
	return r.Next(after), nil
}

// ChangeInstance changes or cancels the instance with the given original start. The result holds that instance.
func (s *Service) ChangeInstance(ctx context.Context, a Actor, r series.Recurring, start time.Time, c series.Change) (Result, error) {
	ctx, cancel := detach(ctx)
	defer cancel()
	was := r.Instance(start)
	x, exists := r.Exception(start)
	err := a.checkOwner(r.Meeting)
	if !exists {
		x = r.NewException(start)
		err = cmp.Or(err, a.Limits.CheckExceptions(r))
	}
	r.Apply(&x, c, a.Account)
	if err == nil {
		err = s.checkMailBudget(a, mail.OfChange(was, r.InstanceWith(start, x)))
	}
	if err != nil {
		return Result{}, err
	}
	var instance persist.Meeting
	saved, err := s.commit(ctx, a, func(ctx context.Context) ([]mail.Notice, error) {
		changed, err := s.storeException(ctx, r, x, func(x *persist.Meeting) { r.Apply(x, c, a.Account) })
		if err != nil {
			return nil, err
		}
		instance = changed.Instance(start)
		if was.Cancelled && !instance.Cancelled {
			return []mail.Notice{mail.OfRestored(changed.Meeting, instance)}, nil
		}
		return []mail.Notice{mail.OfChange(was, instance)}, nil
	})
	if err == nil {
		saved.Meeting = instance
		err = s.updateLastEnd(ctx, r.Meeting)
	}
	return a.sendMail(ctx, saved, err)
}

// storeException creates x, or edits it if it exists. It returns the new revision of the series.
func (s *Service) storeException(ctx context.Context, r series.Recurring, x persist.Meeting, edit func(*persist.Meeting)) (series.Recurring, error) {
	meetings := s.env.Store.Meetings()
	m, err := meetings.Change(ctx, r.ID, func(m *persist.Meeting) error { // its lock serializes concurrent requests
		m.Sequence++
		return nil
	})
	if err != nil {
		return r, err
	}
	_, err = meetings.Change(ctx, x.ID, func(x *persist.Meeting) error {
		edit(x)
		return nil
	})
	if bridge.CodeOf(err) == bridge.NotFound {
		err = meetings.Create(ctx, x)
	}
	if err != nil {
		return r, err
	}
	return s.LoadSeries(ctx, m)
}

// StoreLastEnd stores the end of a series' last instance, which an exception may have moved, and adds revisions to
// its sequence number.
func (s *Service) StoreLastEnd(ctx context.Context, m persist.Meeting, revisions int) (series.Recurring, error) {
	r, err := s.LoadSeries(ctx, m)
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
	r.Meeting, err = s.env.Store.Meetings().Change(ctx, m.ID, func(stored *persist.Meeting) error {
		if series.SameSchedule(*stored, m) {
			stored.LastEnds = end
		}
		stored.Sequence += revisions
		return nil
	})
	return r, err
}

// carryExceptions copies the changes of single dates to a rescheduled series' instances on the same days. A date that
// was at the series' time follows the series.
func (s *Service) carryExceptions(ctx context.Context, was, m persist.Meeting) error {
	r, err := s.LoadSeries(ctx, m)
	if err != nil || len(r.Exceptions) == 0 {
		return bridge.IgnoreCode(err, bridge.NotFound)
	}
	old := series.Recurring{Meeting: was}
	if old.Schedule, err = series.OfStored(was); err != nil {
		return err
	}
	for _, x := range r.Exceptions {
		start, kept := old.FindSuccessor(x.Occurrence, r.Schedule)
		if !kept {
			continue
		}
		if err := s.carryException(ctx, r, x, start, old.IsMovedBack(x)); err != nil {
			return err
		}
	}
	return nil
}

// carryException stores x for the instance of r with the given original start.
func (s *Service) carryException(ctx context.Context, r series.Recurring, x persist.Meeting, start time.Time, resetsTimes bool) (err error) {
	adapt := func(x *persist.Meeting) error {
		if resetsTimes {
			series.ResetTimes(x)
		}
		r.Apply(x, series.Change{}, r.UpdatedBy)
		return nil
	}
	if !start.Equal(x.Occurrence) {
		x.ID, x.Occurrence = r.NewException(start).ID, start.UTC()
		_ = adapt(&x) // it never fails
		return bridge.IgnoreCode(s.env.Store.Meetings().Create(ctx, x), bridge.Exists)
	}
	if resetsTimes {
		_, err = s.env.Store.Meetings().Change(ctx, x.ID, adapt)
	}
	return err
}

// Reschedule deletes the exceptions of the instances that a changed meeting no longer has, and stores the end of a
// series. Only an import needs to call it.
func (s *Service) Reschedule(ctx context.Context, m persist.Meeting) error {
	if err := s.pruneExceptions(ctx, m); err != nil {
		return err
	}
	return s.updateLastEnd(ctx, m)
}

func (s *Service) pruneExceptions(ctx context.Context, m persist.Meeting) error {
	exceptions, err := s.env.Store.Meetings().Exceptions(ctx, m.ID)
	if err != nil || len(exceptions) == 0 {
		return err
	}
	remains := map[int64]bool{}
	if dates, err := series.OfStored(m); err == nil && len(m.Recurrence) > 0 {
		for start := range dates.Starts() {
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
		if err := s.env.Store.Meetings().Delete(ctx, x.ID); bridge.IgnoreCode(err, bridge.NotFound) != nil {
			return err
		}
	}
	return nil
}

// updateLastEnd expands a whole series, which takes too long for the transaction of a change.
func (s *Service) updateLastEnd(ctx context.Context, m persist.Meeting) error {
	_, err := s.StoreLastEnd(ctx, m, 0)
	return bridge.IgnoreCode(err, bridge.NotFound)
}
