package ical

import (
	"fmt"
	"strings"
	"time"
)

// zoneYears is the number of years for which a zone's transitions are examined. Every date falls on every weekday
// within that time.
const zoneYears = 30

// transition is a change of a zone's offset.
type transition struct {
	wall     time.Time // local time before the change, as a UTC time
	from, to int       // offsets in seconds
	daylight bool
}

// transitions returns the changes of the offset in the years after t, preceded by an entry for the offset at t.
func transitions(t time.Time) []transition {
	newTransition := func(at time.Time, from int) transition {
		_, to := at.Zone()
		return transition{at.UTC().Add(time.Duration(from) * time.Second), from, to, at.IsDST()}
	}
	_, offset := t.Zone()
	all := []transition{newTransition(t, offset)}
	for limit := t.AddDate(zoneYears, 0, 0); ; {
		_, end := t.ZoneBounds()
		switch {
		case end.IsZero() || end.After(limit):
			return all
		case end.After(t):
			t = end
		default: // ZoneBounds ends a leap year one day early
			t = t.Add(24 * time.Hour)
		}
		if next := newTransition(t, offset); next.to != offset {
			all, offset = append(all, next), next.to
		}
	}
}

// yearlyRule returns the RRULE that generates every second transition, starting with the first. It returns "" if
// there is none.
func yearlyRule(all []transition) string {
	first := all[0]
	nth, last := true, true
	for i := 0; i < len(all); i += 2 {
		t := all[i]
		const same = "Jan Mon 150405"
		if t.from != first.from || t.to != first.to || t.wall.Year() != first.wall.Year()+i/2 || t.wall.Format(same) != first.wall.Format(same) {
			return ""
		}
		nth = nth && (t.wall.Day()+6)/7 == (first.wall.Day()+6)/7
		last = last && t.wall.AddDate(0, 0, 7).Month() != t.wall.Month()
	}
	week := (first.wall.Day() + 6) / 7
	if last {
		week = -1
	} else if !nth {
		return ""
	}
	return fmt.Sprintf("RRULE:FREQ=YEARLY;BYMONTH=%d;BYDAY=%d%s", first.wall.Month(), week, strings.ToUpper(first.wall.Format("Mon")[:2]))
}

// zone writes the VTIMEZONE of t's zone, from a year before t on (RFC 5545, 3.6.5). Regular transitions are written as
// two yearly rules, because some calendars read nothing else.
func (w *writer) zone(t time.Time) {
	w.line("BEGIN:VTIMEZONE")
	w.line("TZID:" + escape(t.Location().String()))
	all := transitions(t.AddDate(-1, 0, 0))
	for i := range all {
		if rest := all[i:]; len(rest) > zoneYears { // fewer may belong to a zone that abolishes daylight saving time
			if a, b := yearlyRule(rest), yearlyRule(rest[1:]); a != "" && b != "" {
				w.observance(rest[0], a)
				w.observance(rest[1], b)
				break
			}
		}
		if i > 0 || len(all) == 1 || all[1].wall.After(t.Add(-24*time.Hour)) { // otherwise a transition precedes t
			w.observance(all[i], "")
		}
	}
	w.line("END:VTIMEZONE")
}

func (w *writer) observance(t transition, rule string) {
	kind := "STANDARD"
	if t.daylight {
		kind = "DAYLIGHT"
	}
	offset := func(seconds int) string { return t.wall.In(time.FixedZone("", seconds)).Format("-0700") }
	w.line("BEGIN:" + kind)
	w.line("DTSTART:" + t.wall.Format(localFormat))
	w.line("TZOFFSETFROM:" + offset(t.from))
	w.line("TZOFFSETTO:" + offset(t.to))
	if rule != "" {
		w.line(rule)
	}
	w.line("END:" + kind)
}
