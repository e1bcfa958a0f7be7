package mail

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/teambition/rrule-go"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/bridge/schedule/series"
)

// describeRepetition returns the rule of a series in words. For an unusual rule, it refers to the calendar entry.
func (l language) describeRepetition(m persist.Meeting) string {
	if len(m.Recurrence) == 0 {
		return ""
	}
	zone, unusual := zoneOf(m.Starts), l.Text("mail.rule.unusual")
	rule, err := rrule.StrToROption(strings.ToUpper(strings.Trim(m.Recurrence[0], " ;")))
	if err != nil || len(m.Recurrence) > 1 {
		return unusual
	}
	unit := map[rrule.Frequency]bridge.NoticeKind{rrule.DAILY: "day", rrule.WEEKLY: "week", rrule.MONTHLY: "month", rrule.YEARLY: "year"}[rule.Freq]
	days, ok := l.describeDays(rule, m.Starts.At.In(zone))
	others := slices.Concat(rule.Bymonth, rule.Byyearday, rule.Byweekno, rule.Byhour, rule.Byminute, rule.Bysecond)
	if unit == "" || !ok || len(others) > 0 {
		return unusual
	}
	text := l.Text("mail.rule." + unit)
	if rule.Interval > 1 {
		text = l.Text("mail.rule."+unit+"s", "count", rule.Interval)
	}
	if isWorkingDays(rule) {
		text = l.Text("mail.rule.workingDays")
	} else if days != "" {
		text = l.Text("mail.rule.on", "rule", text, "days", days)
	}
	if last := series.LastEnd(m); !last.IsZero() {
		text = l.Text("mail.rule.until", "rule", text, "day", l.formatDay(last.Add(-time.Second).In(zone)))
	}
	return text
}

func isWorkingDays(rule *rrule.ROption) bool {
	return rule.Interval <= 1 && slices.Equal(rule.Byweekday, []rrule.Weekday{rrule.MO, rrule.TU, rrule.WE, rrule.TH, rrule.FR})
}

// describeDays returns the days of the week or the month that a rule selects, or false if it has no words for them.
func (l language) describeDays(rule *rrule.ROption, start time.Time) (string, bool) {
	plain := len(rule.Bymonthday)+len(rule.Bysetpos) == 0
	switch {
	case len(rule.Byweekday) > 0:
		return l.describeWeekdays(rule)
	case rule.Freq == rrule.WEEKLY:
		return l.formatWeekday(start.Weekday()), plain
	case rule.Freq != rrule.MONTHLY:
		return "", plain
	case slices.Equal(rule.Bymonthday, []int{-1}):
		return l.Text("mail.rule.lastDay"), true
	}
	return l.Text("mail.rule.dayOfMonth", "day", start.Day()), plain || slices.Equal(rule.Bymonthday, []int{start.Day()})
}

func (l language) describeWeekdays(rule *rrule.ROption) (string, bool) {
	position := 0
	if len(rule.Bysetpos) == 1 && len(rule.Byweekday) == 1 {
		position = rule.Bysetpos[0]
	}
	ordinals := map[int]bridge.NoticeKind{0: "each", 1: "first", 2: "second", 3: "third", 4: "fourth", -1: "last"}
	var names []string
	for _, day := range rule.Byweekday {
		ordinal, known := ordinals[cmp.Or(day.N(), position)]
		if !known {
			return "", false
		}
		weekday := time.Weekday((day.Day() + 1) % 7) // the library counts from Monday
		names = append(names, l.Text("mail.rule."+ordinal, "weekday", l.formatWeekday(weekday)))
	}
	return strings.Join(names, ", "), len(rule.Bymonthday) == 0 && (position != 0 || len(rule.Bysetpos) == 0)
}
