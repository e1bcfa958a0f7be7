package home

import (
	"slices"
	"strings"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/bridge/schedule/series"
)

// A repetition is a recurrence rule that the page can edit.
type repetition string

const (
	once    repetition = ""
	daily   repetition = "daily"
	weekly  repetition = "weekly"
	monthly repetition = "monthly"
)

const untilPart = ";UNTIL="

// rule returns the endless rule for a first date in the meeting's zone, or "" if r does not repeat.
func (r repetition) rule(start time.Time) string {
	if r == monthly && start.Day() == 31 {
		return "RRULE:FREQ=MONTHLY;BYMONTHDAY=-1" // the plain rule would skip five months of a year
	}
	return map[repetition]string{daily: "RRULE:FREQ=DAILY", weekly: "RRULE:FREQ=WEEKLY", monthly: "RRULE:FREQ=MONTHLY"}[r]
}

// patterns returns a persist.Meeting.Recurrence. The last day may be empty.
func (r repetition) patterns(start time.Time, lastDay string) ([]string, error) {
	rule := r.rule(start)
	switch {
	case r == once:
		return nil, nil
	case rule == "":
		return nil, bridge.Errorf(bridge.BadRequest, "a meeting can repeat daily, weekly or monthly")
	case lastDay == "":
		return []string{rule}, nil
	}
	until, err := time.ParseInLocation(time.DateTime, lastDay+" 23:59:59", start.Location())
	if err != nil || until.Before(start) || until.Year() > lastYear {
		return nil, bridge.Errorf(bridge.BadRequest, "the last day of the series must be a date on or after its first day")
	}
	return []string{rule + untilPart + series.InstanceID(until)}, nil
}

// repetitionOf is the inverse of patterns. It returns once for all other rules.
func repetitionOf(m persist.Meeting) (_ repetition, lastDay string) {
	if len(m.Recurrence) != 1 {
		return once, ""
	}
	zone, err := series.Zone(m.Starts.Zone)
	if err != nil {
		return once, ""
	}
	_, text, _ := strings.Cut(m.Recurrence[0], untilPart)
	if until, err := time.Parse(series.InstanceIDFormat, text); err == nil {
		lastDay = until.In(zone).Format(time.DateOnly)
	}
	for _, r := range []repetition{daily, weekly, monthly} {
		if patterns, _ := r.patterns(m.Starts.At.In(zone), lastDay); slices.Equal(patterns, m.Recurrence) {
			return r, lastDay
		}
	}
	return once, ""
}
