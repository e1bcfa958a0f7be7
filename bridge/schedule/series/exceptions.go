package series

import (
	"context"
	"maps"
	"slices"
	"time"

	"dragoman/bridge/persist"
)

// An exception is a stored change to one instance of a series. It is a meeting without a creator or attendees, so
// that no calendar lists it by itself. These attributes mark its values that replace those of the series.
const (
	AttrOwnTitle       = "k3k/own_title"
	AttrOwnDescription = "k3k/own_description"
	AttrOwnTimes       = "k3k/own_times"
)

// Recurring is a series with its exceptions.
type Recurring struct {
	persist.Meeting
	Schedule   *Series
	Exceptions []persist.Meeting // sorted by Occurrence
}

// OfStored returns the schedule of a stored event. An event with an invalid pattern has only its first date.
func OfStored(m persist.Meeting) (*Series, error) {
	s, err := Parse(m)
	if err != nil {
		m.Recurrence, m.Starts.Zone = nil, ""
		return Parse(m)
	}
	return s, nil
}

// Load returns an event with its schedule and its exceptions.
func Load(ctx context.Context, meetings persist.MeetingReader, m persist.Meeting) (r Recurring, err error) {
	r.Meeting = m
	if r.Schedule, err = OfStored(m); err != nil {
		return r, err
	}
	r.Exceptions, err = meetings.Exceptions(ctx, m.ID)
	return r, err
}

// Exception returns the exception of the instance with the given original start.
func (r Recurring) Exception(start time.Time) (persist.Meeting, bool) {
	i, ok := slices.BinarySearchFunc(r.Exceptions, start, func(x persist.Meeting, t time.Time) int { return x.Occurrence.Compare(t) })
	if !ok {
		return persist.Meeting{}, false
	}
	return r.Exceptions[i], true
}

// Instance returns the instance with the given original start, with its exception applied.
func (r Recurring) Instance(start time.Time) persist.Meeting {
	x, _ := r.Exception(start)
	return r.InstanceWith(start, x)
}

// InstanceWith applies the exception x, which may be zero, to an instance.
func (r Recurring) InstanceWith(start time.Time, x persist.Meeting) persist.Meeting {
	m := r.Meeting
	m.Series, m.Occurrence, m.Recurrence, m.LastEnds = r.ID, start, nil, time.Time{}
	m.Starts.At, m.Ends.At = start, r.Schedule.EndOf(start)
	m.Cancelled, m.Attrs = x.Cancelled, x.Attrs
	if x.Updated.After(m.Updated) {
		m.Updated, m.UpdatedBy = x.Updated, x.UpdatedBy
	}
	if x.Attrs[AttrOwnTitle] != "" {
		m.Title = x.Title
	}
	if x.Attrs[AttrOwnDescription] != "" {
		m.About = x.About
	}
	if x.Attrs[AttrOwnTimes] != "" {
		m.AllDay, m.Starts, m.Ends = x.AllDay, x.Starts, x.Ends
	}
	return m
}

// SameSchedule reports whether two versions of an event have the same times and patterns.
func SameSchedule(a, b persist.Meeting) bool {
	same := func(a, b persist.Moment) bool { return a.At.Equal(b.At) && a.Zone == b.Zone }
	return a.Timeless == b.Timeless && a.AllDay == b.AllDay && same(a.Starts, b.Starts) && same(a.Ends, b.Ends) &&
		slices.Equal(a.Recurrence, b.Recurrence)
}

// InstanceIDFormat is the time format of an instance's ID.
const InstanceIDFormat = utcFormat

// InstanceID returns the ID of the instance with the given original start.
func InstanceID(start time.Time) string { return start.UTC().Format(InstanceIDFormat) }

// NewException returns an empty exception for an instance.
func (r Recurring) NewException(start time.Time) persist.Meeting {
	return persist.Meeting{
		ID:   persist.MeetingIDOfURL("dragoman:instance/" + r.ID.String() + "_" + InstanceID(start)),
		Room: r.Room, Series: r.ID, Occurrence: start.UTC(), Created: time.Now(),
	}
}

// A Change changes one instance. Nil fields stay as they are, and so do the times if Starts is zero.
type Change struct {
	Title, About *string
	Cancelled    *bool
	Starts, Ends persist.Moment
	AllDay       bool
}

// Apply changes the exception x.
func (r Recurring) Apply(x *persist.Meeting, c Change, by persist.AccountID) {
	m := r.InstanceWith(x.Occurrence, *x)
	x.AllDay, x.Starts, x.Ends = m.AllDay, m.Starts, m.Ends
	x.Updated, x.UpdatedBy = time.Now(), by
	x.Attrs = maps.Collect(maps.All(x.Attrs))
	if !c.Starts.At.IsZero() {
		x.AllDay, x.Starts, x.Ends = c.AllDay, c.Starts, c.Ends
		x.Attrs[AttrOwnTimes] = "true"
	}
	if c.Title != nil {
		x.Title, x.Attrs[AttrOwnTitle] = *c.Title, "true"
	}
	if c.About != nil {
		x.About, x.Attrs[AttrOwnDescription] = *c.About, "true"
	}
	if c.Cancelled != nil {
		x.Cancelled = *c.Cancelled
	}
}

// IsBeyond reports whether no instance with this or a later original start can start before to.
func (r Recurring) IsBeyond(start, to time.Time) bool {
	n := len(r.Exceptions)
	return !to.IsZero() && !start.Before(to) && (n == 0 || start.After(r.Exceptions[n-1].Occurrence))
}

// Next returns the earliest instance that ends after a time and is not cancelled. A finished series has none, and
// returns its last instance; see IsFinished.
func (r Recurring) Next(after time.Time) persist.Meeting {
	var m persist.Meeting
	var earliest time.Time
	for start := range r.Schedule.startsFrom(r.pastBefore(after)) {
		if r.IsBeyond(start, earliest) {
			break
		}
		next := r.Instance(start)
		upcoming := !next.Cancelled && next.Ends.At.After(after)
		if upcoming && (earliest.IsZero() || next.Starts.At.Before(earliest)) {
			m, earliest = next, next.Starts.At
		}
	}
	if earliest.IsZero() {
		return r.findLast()
	}
	return m
}

// findLast returns the instance that ends last, even if it is cancelled.
func (r Recurring) findLast() (last persist.Meeting) {
	for start := range r.Schedule.Starts() {
		if m := r.Instance(start); !m.Ends.At.Before(last.Ends.At) {
			last = m
		}
	}
	return last
}

// IsFinished reports whether a result of Next is the last instance of a series that has no date after a time.
func IsFinished(next persist.Meeting, after time.Time) bool {
	return !next.Series.IsZero() && (next.Cancelled || !next.Ends.At.After(after))
}

// pastBefore returns an original start before which all instances have ended at the given time.
func (r Recurring) pastBefore(at time.Time) time.Time {
	start := at.Add(r.Starts.At.Sub(r.Ends.At)).AddDate(0, 0, -2) // the length of an all-day instance varies with the zone's offset
	for _, x := range r.Exceptions {
		if x.Ends.At.After(at) && x.Occurrence.Before(start) {
			return x.Occurrence
		}
	}
	return start
}
