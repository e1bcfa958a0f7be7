package mail

import (
	"testing"
	"time"

	"dragoman/bridge/persist"
)

func TestRepetitionInWords(t *testing.T) {
	start := time.Date(2030, 3, 17, 23, 30, 0, 0, time.UTC) // a Monday in Berlin
	for _, c := range [][3]string{
		{"DAILY", "every day", "täglich"},
		{"WEEKLY;COUNT=4", "every week on Monday, until Monday, 8 April 2030", "wöchentlich am Montag, bis Montag, 08.04.2030"},
		{"DAILY;UNTIL=20300320", "every day, until Wednesday, 20 March 2030", "täglich, bis Mittwoch, 20.03.2030"},
		{"weekly;interval=2;byday=mo,su;", "every 2 weeks on Monday, Sunday", "alle 2 Wochen am Montag, Sonntag"},
		{"WEEKLY;BYDAY=MO,TU,WE,TH,FR", "Monday to Friday", "Montag bis Freitag"},
		{"MONTHLY", "every month on day 18", "monatlich am 18. Tag"},
		{"MONTHLY;BYMONTHDAY=-1", "every month on the last day", "monatlich am letzten Tag"},
		{"MONTHLY;BYDAY=3MO", "every month on the third Monday", "monatlich am dritten Montag"},
		{"MONTHLY;BYDAY=FR;BYSETPOS=-1", "every month on the last Friday", "monatlich am letzten Freitag"},
		{"MONTHLY;BYDAY=MO,FR;BYSETPOS=2", "see the calendar entry", "siehe Kalendereintrag"},
		{"WEEKLY;BYMONTH=3", "see the calendar entry", "siehe Kalendereintrag"},
	} {
		m := persist.Meeting{
			Starts: persist.Moment{At: start, Zone: "Europe/Berlin"}, Ends: persist.Moment{At: start.Add(time.Hour)}, Recurrence: []string{"RRULE:FREQ=" + c[0]},
		}
		if got := [3]string{c[0], Sender{}.languageOf("fr").describeRepetition(m), Sender{}.languageOf("de-CH").describeRepetition(m)}; got != c {
			t.Errorf("got %q, want %q", got, c)
		}
	}
}
