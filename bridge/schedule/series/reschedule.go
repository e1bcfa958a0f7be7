package series

import (
	"maps"
	"time"

	"dragoman/bridge/persist"
)

// FindSuccessor returns the start that an original start of r has in another schedule: the same one, or else the one on
// the same day. The other schedule is nil if the meeting no longer recurs.
func (r Recurring) FindSuccessor(start time.Time, in *Series) (time.Time, bool) {
	if in == nil || in.Has(start) {
		return start, in != nil
	}
	year, month, day := start.In(r.Schedule.start.Location()).Date()
	hour, minute, second := in.start.Clock()
	start = inZone(time.Date(year, month, day, hour, minute, second, 0, time.UTC), in.start.Location())
	return start, in.Has(start)
}

// IsMovedBack reports whether an exception has times of its own that equal those of the series.
func (r Recurring) IsMovedBack(x persist.Meeting) bool {
	return x.Attrs[AttrOwnTimes] != "" && x.AllDay == r.AllDay && x.Starts.At.Equal(x.Occurrence) && x.Ends.At.Equal(r.Schedule.EndOf(x.Occurrence))
}

// ResetTimes makes an exception follow the times of its series.
func ResetTimes(x *persist.Meeting) {
	x.Attrs = maps.Clone(x.Attrs)
	delete(x.Attrs, AttrOwnTimes)
}

// ListDiscarded returns the changed instances whose changes are lost if the series gets the schedule of m. It omits
// changes that no longer matter: those of past dates, and cancellations after the new end.
func (r Recurring) ListDiscarded(m persist.Meeting, now time.Time) (all []persist.Meeting, err error) {
	if SameSchedule(r.Meeting, m) {
		return nil, nil
	}
	var schedule *Series
	end := m.Ends.At
	if len(m.Recurrence) > 0 {
		if schedule, err = OfStored(m); err != nil {
			return nil, err
		}
		end = schedule.LastEnd()
	}
	for _, x := range r.Exceptions {
		date := r.InstanceWith(x.Occurrence, x)
		isPast := !date.Ends.At.After(now) && !x.Occurrence.After(now)
		isAfterEnd := x.Cancelled && !end.IsZero() && x.Occurrence.After(end)
		if isPast || isAfterEnd || !r.isChanged(x) {
			continue
		}
		if _, kept := r.FindSuccessor(x.Occurrence, schedule); !kept {
			all = append(all, date)
		}
	}
	return all, nil
}

// isChanged reports whether an exception has an effect. One that was restored or moved back has none.
func (r Recurring) isChanged(x persist.Meeting) bool {
	isMoved := x.Attrs[AttrOwnTimes] != "" && !r.IsMovedBack(x)
	return x.Cancelled || isMoved || x.Attrs[AttrOwnTitle] != "" || x.Attrs[AttrOwnDescription] != ""
}
