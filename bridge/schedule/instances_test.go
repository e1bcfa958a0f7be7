package schedule_test

import (
	"fmt"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/bridge/schedule"
	"dragoman/bridge/schedule/series"
)

func repeatDaily(count int) func(*persist.Meeting) {
	return func(m *persist.Meeting) { m.Recurrence = []string{fmt.Sprint("RRULE:FREQ=DAILY;COUNT=", count)} }
}

func (s *site) loadSeries(m persist.Meeting) series.Recurring {
	s.t.Helper()
	r, err := s.LoadSeries(s.ctx, s.reload(m))
	hasCode(s.t, 0, err)
	return r
}

// changeDate changes the instance that originally starts at an offset from the first one.
func (s *site) changeDate(want bridge.Code, m persist.Meeting, offset time.Duration, c series.Change) {
	s.t.Helper()
	_, err := s.ChangeInstance(s.ctx, s.ann, s.loadSeries(m), m.Starts.At.Add(offset), c)
	hasCode(s.t, want, err)
}

func moveTo(m persist.Meeting, offset time.Duration) series.Change {
	m.Starts.At, m.Ends.At = m.Starts.At.Add(offset), m.Ends.At.Add(offset)
	return series.Change{Starts: m.Starts, Ends: m.Ends}
}

func TestExceptionsMoveTheNextDateAndTheEnd(t *testing.T) {
	onSite(t, func(s *site) {
		m := s.change(0, s.create(0), repeatDaily(3))
		expectDates := func(next, last time.Duration) {
			s.t.Helper()
			stored := s.reload(m)
			got, err := s.Next(s.ctx, stored, time.Now())
			hasCode(s.t, 0, err)
			s.expect("next date", got.Starts.At.Sub(m.Starts.At), next)
			s.expect("ended just before the end", schedule.HasEnded(stored, m.Ends.At.Add(last-time.Second)), false)
			s.expect("ended at the end", schedule.HasEnded(stored, m.Ends.At.Add(last)), true)
		}
		expectDates(0, 2*day)
		s.ann.Limits.Exceptions.Max = 2
		s.changeDate(0, m, 0, series.Change{Cancelled: new(true)})
		expectDates(day, 2*day)
		s.changeDate(0, m, day, moveTo(m, 5*day))
		expectDates(2*day, 5*day)
		s.changeDate(bridge.TooMany, m, 2*day, moveTo(m, 6*day))
		s.changeDate(0, m, day, moveTo(m, time.Hour))
		expectDates(time.Hour, 2*day)

		_, err := s.Find(s.ctx, s.loadSeries(m).Exceptions[0].ID.String(), s.ann.Account)
		hasCode(s.t, bridge.NotFound, err)
	})
}

func TestShortenedSeriesLosesOnlyLaterExceptions(t *testing.T) {
	onSite(t, func(s *site) {
		m := s.change(0, s.create(0), repeatDaily(3))
		for _, offset := range []time.Duration{0, day, 2 * day} {
			s.changeDate(0, m, offset, series.Change{Title: new("Special")})
		}
		s.change(0, m, repeatDaily(2))
		s.expect("exceptions", len(s.loadSeries(m).Exceptions), 2)
		s.change(0, m, func(m *persist.Meeting) { m.Recurrence = nil })
		left, err := s.Meetings().Exceptions(s.ctx, m.ID)
		hasCode(s.t, 0, err)
		s.expect("exceptions of a single meeting", len(left), 0)
	})
}

// The instances are at midnight in UTC, which is on the previous day in New York.
func TestNewZoneCancelsNoFurtherDate(t *testing.T) {
	onSite(t, func(s *site) {
		m := s.change(0, s.create(0), repeatDaily(3))
		s.changeDate(0, m, 0, series.Change{Cancelled: new(true)})
		s.change(0, m, func(m *persist.Meeting) { m.Starts.Zone = "America/New_York" })
		s.expect("exceptions", len(s.loadSeries(m).Exceptions), 1)
	})
}
