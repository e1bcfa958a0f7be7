package home

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/bridge/schedule/series"
)

// A repetition is a recurrence rule that the page can edit.
type repetition string

const (
	once               repetition = ""
	daily              repetition = "daily"
	weekdays           repetition = "weekdays" // Monday to Friday
	weekly             repetition = "weekly"
	biweekly           repetition = "biweekly"
	monthly            repetition = "monthly"
	monthlyWeekday     repetition = "monthly_weekday" // such as the first Tuesday
	monthlyLastWeekday repetition = "monthly_last_weekday"
)

// repetitions has monthlyLastWeekday first, because monthlyWeekday yields the same rule in a fifth week.
var repetitions = []repetition{daily, weekdays, weekly, biweekly, monthly, monthlyLastWeekday, monthlyWeekday}

const untilPart = ";UNTIL="

// rule returns the endless rule for a first date in the meeting's zone, or "" if r does not repeat.
func (r repetition) rule(start time.Time) string {
	weekday, week := strings.ToUpper(start.Weekday().String()[:2]), (start.Day()+6)/7
	switch {
	case r == monthly && start.Day() == 31:
		return "RRULE:FREQ=MONTHLY;BYMONTHDAY=-1" // the plain rule would skip five months of a year
	case r == monthlyLastWeekday, r == monthlyWeekday && week == 5: // most months have no fifth one
		return "RRULE:FREQ=MONTHLY;BYDAY=-1" + weekday
	case r == monthlyWeekday:
		return "RRULE:FREQ=MONTHLY;BYDAY=" + strconv.Itoa(week) + weekday
	}
	return map[repetition]string{
		daily: "RRULE:FREQ=DAILY", weekdays: "RRULE:FREQ=WEEKLY;BYDAY=MO,TU,WE,TH,FR",
		weekly: "RRULE:FREQ=WEEKLY", biweekly: "RRULE:FREQ=WEEKLY;INTERVAL=2", monthly: "RRULE:FREQ=MONTHLY",
	}[r]
}

// moveToFirstDate moves a start that its rule excludes, such as a Saturday for weekdays. Calendars would show it as
// another date (RFC 5545, 3.8.5.3).
func moveToFirstDate(m *persist.Meeting) error {
	dates, err := series.Parse(*m)
	if err != nil {
		return bridge.Errorf(bridge.BadRequest, "cannot repeat the meeting: %v", err).WithReason("refusal.noDate")
	}
	if first := (series.Recurring{Schedule: dates}).Next(time.Time{}); first.Starts.At.After(m.Starts.At) {
		m.Starts.At, m.Ends.At = first.Starts.At.UTC(), first.Ends.At.UTC()
	}
	return nil
}

// patterns returns a persist.Meeting.Recurrence. The last day may be empty.
func (r repetition) patterns(start time.Time, lastDay string) ([]string, error) {
	rule := r.rule(start)
	switch {
	case r == once:
		return nil, nil
	case rule == "":
		return nil, bridge.Errorf(bridge.BadRequest, "unknown repetition: expected one of %v", repetitions)
	case lastDay == "":
		return []string{rule}, nil
	}
	until, err := time.ParseInLocation(time.DateTime, lastDay+" 23:59:59", start.Location())
	if err != nil || until.Before(start) || until.Year() > lastYear {
		return nil, bridge.Errorf(bridge.BadRequest, "the last day of the series must be a date on or after its first day").WithReason("refusal.lastDay")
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
	start := m.Starts.At.In(zone)
	for _, r := range repetitions {
		if r == monthlyLastWeekday && start.AddDate(0, 0, 7).Month() == start.Month() {
			continue // the form does not offer it for this start, which another API has set
		}
		if patterns, _ := r.patterns(start, lastDay); slices.Equal(patterns, m.Recurrence) {
			return r, lastDay
		}
	}
	return once, ""
}
