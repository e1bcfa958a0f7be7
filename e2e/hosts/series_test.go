package hosts

import (
	"encoding/json"
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/catalog"
	"dragoman/bridge/persist"
	"dragoman/config"
)

// hasDates checks the starts of a series in UTC, without the year.
func (c client) hasDates(id, want string) {
	c.Helper()
	var got []string
	for _, d := range c.do(200, "GET", "meetings/"+id+"/dates", nil).Items {
		got = append(got, d.Starts[len("2099-"):len("2099-01-05T09")])
	}
	if strings.Join(got, " ") != want {
		c.Errorf("the dates are %v, want %s", got, want)
	}
}

func TestRepetition(t *testing.T) {
	runSite(t, func(s *site) {
		jane := s.signIn(s.start(), "jane")
		jane.do(200, "POST", "meetings", meetingForm("Review"))
		id := jane.only(upcoming).ID
		for _, c := range []struct{ repeat, first, until, want string }{
			{"daily", "03-28T09", "03-30", "03-28T09 03-29T08 03-30T08"},
			{"monthly", "01-15T09", "04-14", "01-15T09 02-15T09 03-15T09"},
			{"monthly", "01-30T23", "04-30", "01-30T23 02-27T23 03-30T22 04-29T22"}, // the 31st in Berlin
			{"weekdays", "01-08T09", "01-12", "01-08T09 01-09T09 01-12T09"},
			{"weekdays", "03-28T09", "03-31", "03-30T08 03-31T08"}, // from a Saturday
			{"biweekly", "01-05T09", "02-02", "01-05T09 01-19T09 02-02T09"},
			{"monthly_weekday", "01-05T23", "03-31", "01-05T23 02-02T23 03-02T23"}, // the first Tuesday in Berlin
			{"monthly_weekday", "01-27T09", "03-31", "01-27T09 02-24T09 03-24T09"},
			{"monthly_last_weekday", "01-27T09", "03-31", "01-27T09 02-24T09 03-31T08"},
			{"weekly", "10-19T08", "10-26", "10-19T08 10-26T09"},
		} {
			jane.edit(200, id, object{"repeat": c.repeat, "starts": "2099-" + c.first + ":00:00Z", "ends": "2099-" + c.first + ":30:00Z", "until": "2099-" + c.until})
			jane.hasDates(id, c.want)
			s.contains(jane.do(200, "GET", "meetings/"+id, nil).text, c.repeat, `"until":"2099-`+c.until, `"starts":"2099-`+c.want[:8])
		}
		for _, invalid := range []object{{"repeat": "hourly"}, {"until": "2099-10-18"}, {"until": "soon"}, {"starts": starts, "zone": "Nowhere"}} {
			jane.edit(400, id, invalid)
		}
		jane.edit(200, id, object{"until": "2099-11-02", "zone": "Asia/Tokyo"})
		jane.edit(200, id, object{"repeat": nil, "until": nil}) // a page of an older version
		jane.hasDates(id, "10-19T08 10-26T09 11-02T09")

		past := object{"title": "Old", "starts": "2020-01-06T09:00:00Z", "ends": "2020-01-06T10:00:00Z", "repeat": "weekly", "until": ""}
		jane.edit(200, id, past)
		first := jane.do(200, "GET", "meetings/"+id+"/dates", nil)
		if second := jane.do(200, "GET", "meetings/"+id+"/dates?after="+first.Next, nil); second.Items[0].Starts <= first.Items[19].Starts {
			s.Errorf("the second page repeats the first: %s", second.text)
		}
		past["until"] = "2020-02-01"
		jane.do(400, "POST", "meetings", past)
		jane.edit(200, id, object{"repeat": "", "starts": starts, "ends": ends})
		jane.do(404, "GET", "meetings/"+id+"/dates", nil)
	})
}

func TestSingleDates(t *testing.T) {
	runSite(t, func(s *site) {
		issuer, useIssuer := s.startProvider()
		n := s.start(useIssuer, func(c *config.Config) { c.Dialects[1].Settings = object{"limits": object{"exceptions": 2}} })
		ann, k3k, asn := s.connectAPIs(n, issuer)
		form := meetingForm("Review", "joe")
		form["repeat"], form["until"] = "weekly", "2099-01-19"
		ann.do(200, "POST", "meetings", form)
		m := ann.only(upcoming)
		dates := "meetings/" + m.ID + "/dates"
		later := object{"starts": "2099-02-02T09:00:00Z", "ends": "2099-02-02T10:00:00Z"}
		for method, path := range map[string]string{"GET": dates, "PUT": dates + "/" + starts, "DELETE": dates + "/" + starts} {
			s.signIn(n, "joe").do(404, method, path, later)
			s.newClient(n).do(401, method, path, later)
		}
		ann.do(404, "PUT", dates+"/"+ends, later)
		ann.do(400, "PUT", dates+"/"+starts, object{"starts": ends, "ends": starts})

		ann.do(200, "PUT", dates+"/"+starts, later)
		s.contains(ann.only(upcoming).Starts, "01-12")
		s.contains(ann.only("meetings?from=2099-02-01T00:00:00Z").Starts, "02-02")
		ann.do(200, "DELETE", dates+"/2099-01-12T09:00:00Z", nil)
		s.contains(ann.only(upcoming).Starts, "01-19")
		s.contains(k3k.do(200, "GET", events+"/"+m.ID+"/instances", nil).text, "2099-02-02T09", `"20990112T090000Z","status":"cancelled"`)
		s.contains(ann.do(429, "DELETE", dates+"/2099-01-19T09:00:00Z", nil).Error, "dialects.k3k.limits.exceptions")
		ann.do(200, "PUT", dates+"/2099-01-12T09:00:00Z", object{"starts": "2099-01-12T09:00:00Z", "ends": "2099-01-12T10:00:00Z"})
		s.contains(ann.only(upcoming).Starts, "01-12")

		// Moving the series deletes the exceptions of its old dates.
		asn.change(plan{}, plan{room: fmt.Sprint(m.Room), title: "Review", day: "2099-01-06"})
		ann.hasDates(m.ID, "01-06T09 01-13T09")
		ann.do(200, "DELETE", dates+"/2099-01-13T09:00:00Z", nil)
	})
}

func TestSeriesInASN(t *testing.T) {
	runSite(t, func(s *site) {
		ann, _, asn := s.connectAPIs(s.startWithIssuer())
		today := time.Now().UTC()
		on := func(days int) plan {
			return plan{title: "Renamed", day: today.AddDate(0, 0, days).Format(time.DateOnly)}
		}
		first, next := on(-18), on(3)
		ann.do(200, "POST", "meetings", object{"title": "Review", "starts": first.starts(), "ends": first.ends(), "repeat": "weekly"})
		s.contains(asn.list(), next.day)
		s.contains(asn.call("asnListScheduledMeetings", object{"stFrom": on(4).starts()}), on(10).day)
		s.contains(asn.call("asnListScheduledMeetings", object{"stTo": next.starts()}), `"meetings":[]`)

		next.room = fmt.Sprint(ann.only(upcoming).Room)
		asn.change(plan{}, next)
		s.contains(ann.list(), "Renamed", first.starts())
	})
}

// dayAt returns a full hour in UTC, some days from now.
func dayAt(days, hour int) string {
	return time.Now().UTC().Truncate(24*time.Hour).AddDate(0, 0, days).Add(time.Duration(hour) * time.Hour).Format(time.RFC3339)
}

// scheduleWeekly creates a series at 09:00 UTC that invites joe. Its first and its last day count from today.
func (c client) scheduleWeekly(first, last int) (id string) {
	c.Helper()
	c.do(200, "POST", "meetings", object{
		"title": "Review", "starts": dayAt(first, 9), "ends": dayAt(first, 10), "zone": "UTC", "repeat": "weekly",
		"until": dayAt(last, 0)[:len(time.DateOnly)], "invitees": []string{"joe@example.org"},
	})
	return c.only("meetings?from=" + dayAt(0, 0)).ID
}

// expectFinishedMails reads all mails that have arrived, and checks that the last one to each recipient names no date.
func (s *site) expectFinishedMails(recipients ...string) {
	s.Helper()
	time.Sleep(time.Minute) // virtual time
	last := map[string]string{}
	for len(s.mails) > 0 {
		m := <-s.mails
		last[m.To] = m.Data
	}
	for _, name := range recipients {
		if text := last[name+"@example.org"]; !strings.Contains(text, "This series has no further dates.") || strings.Contains(text, "Start: ") {
			s.Errorf("the last mail to %s is:\n%s", name, text)
		}
	}
}

func TestSeriesWithoutFurtherDates(t *testing.T) {
	for name, first := range map[string]int{"running": -53, "all dates cancelled": 3} {
		t.Run(name, func(t *testing.T) {
			runSite(t, func(s *site) {
				n, issuer := s.startWithIssuer()
				ann, k3k, asn := s.connectAPIs(n, issuer)
				joe, list := s.signIn(n, "joe"), "meetings?from="+dayAt(0, 0)
				id := ann.scheduleWeekly(first, 3)
				last := "meetings/" + id + "/dates/" + dayAt(3, 9)
				ann.do(200, "DELETE", last, nil)
				s.contains(ann.do(200, "GET", list, nil).text, `"finished":true`, dayAt(3, 9))
				if got := joe.do(200, "GET", list, nil); len(got.Items) > 0 {
					s.Errorf("the invitee's list has %s", got.text)
				}
				s.contains(asn.list(), `"meetings":[]`)
				s.contains(k3k.do(200, "GET", events+"/"+id+"/instances", nil).text, `"status":"cancelled"`)
				ann.edit(200, id, object{"invitees": []string{"joe@example.org", "gus@example.org"}})
				s.expectFinishedMails("gus")

				ann.do(200, "PUT", last, object{"starts": dayAt(3, 9), "ends": dayAt(3, 10)})
				s.contains(joe.only(list).Starts, dayAt(3, 9))
				s.contains(asn.list(), dayAt(3, 9)[:len(time.DateOnly)])
			})
		})
	}
}

func TestSeriesEndedInThePast(t *testing.T) {
	runSite(t, func(s *site) {
		jane := s.signIn(s.start(), "jane")
		id := jane.scheduleWeekly(-53, 30)
		jane.edit(200, id, object{"until": dayAt(-2, 0)[:len(time.DateOnly)]})
		s.expectFinishedMails("jane", "joe")
		if got := jane.do(200, "GET", "meetings?from="+dayAt(0, 0), nil); len(got.Items) > 0 {
			s.Errorf("the list has %s", got.text)
		}
		s.contains(jane.only("meetings?from="+dayAt(-5, 0)).Starts, dayAt(-4, 9))
	})
}

func TestOperatorSeesAFinishedSeries(t *testing.T) {
	runSite(t, func(s *site) {
		n := s.start()
		jane := s.signIn(n, "jane")
		expectEnded := func(starts string) {
			s.Helper()
			u, err := operator(n).User(s.Context(), "file:jane")
			if s.check(err); !u.Meetings[0].Ended || u.Meetings[0].Starts.UTC().Format(time.RFC3339) != starts {
				s.Errorf("got %+v, want an ended series at %s", u.Meetings, starts)
			}
		}
		id := jane.scheduleWeekly(-53, 3)
		jane.do(200, "DELETE", "meetings/"+id+"/dates/"+dayAt(3, 9), nil)
		expectEnded(time.Time{}.Format(time.RFC3339))
		jane.edit(200, id, object{"until": dayAt(-2, 0)[:len(time.DateOnly)]})
		expectEnded(dayAt(-4, 9))
	})
}

func TestDateMovedBackFollowsItsSeries(t *testing.T) {
	for name, hours := range map[string][2]int{"later": {11, 12}, "longer": {9, 11}} {
		t.Run(name, func(t *testing.T) {
			runSite(t, func(s *site) {
				jane := s.signIn(s.start(), "jane")
				id := jane.scheduleWeekly(3, 17)
				dates := "meetings/" + id + "/dates"
				for _, move := range [][2]int{{10, 14}, {10, 9}, {17, 14}} {
					day, hour := move[0], move[1]
					jane.do(200, "PUT", dates+"/"+dayAt(day, 9), object{"starts": dayAt(day, hour), "ends": dayAt(day, hour+1)})
				}
				jane.edit(200, id, object{"starts": dayAt(3, hours[0]), "ends": dayAt(3, hours[1])})
				s.contains(jane.do(200, "GET", dates, nil).text,
					fmt.Sprintf(`"starts":%q,"ends":%q`, dayAt(10, hours[0]), dayAt(10, hours[1])), fmt.Sprintf(`"starts":%q`, dayAt(17, 14)))
			})
		})
	}
}

func TestEditReportsDiscardedDates(t *testing.T) {
	runSite(t, func(s *site) {
		jane := s.signIn(s.start(), "jane")
		id := jane.scheduleWeekly(-1, 36)
		date := func(day int) string { return "meetings/" + id + "/dates/" + dayAt(day, 9) }
		times := func(day, hour int) object { return object{"starts": dayAt(day, hour), "ends": dayAt(day, hour+1)} }
		jane.do(200, "DELETE", date(-1), nil) // in the past
		jane.do(200, "PUT", date(6), times(7, 14))
		jane.do(200, "DELETE", date(13), nil)
		jane.do(200, "PUT", date(13), times(13, 9))
		jane.do(200, "PUT", date(20), times(20, 14))
		jane.do(200, "PUT", date(20), times(20, 9))
		jane.do(200, "DELETE", date(27), nil)
		jane.do(200, "DELETE", date(34), nil)
		expectDiscarded := func(change object, days ...int) {
			s.Helper()
			change["keeps_dates"] = true
			before := jane.do(200, "GET", "meetings/"+id, nil).text
			text := jane.edit(409, id, change).text
			if strings.Count(text, `"date":`) != len(days) || jane.do(200, "GET", "meetings/"+id, nil).text != before {
				s.Errorf("%v: got %s, want an unchanged meeting and the days %v", change, text, days)
			}
			for _, day := range days {
				s.contains(text, fmt.Sprintf(`"date":%q`, dayAt(day, 9)))
			}
		}
		expectDiscarded(times(0, 9), 6, 27, 34)
		expectDiscarded(object{"repeat": "biweekly"}, 6) // day 34 is after the new last date
		expectDiscarded(object{"until": dayAt(2, 0)[:len(time.DateOnly)]}, 6)

		later := times(-1, 11)
		later["keeps_dates"] = true
		jane.edit(200, id, later)
		jane.edit(200, id, object{"keeps_dates": true, "until": dayAt(20, 0)[:len(time.DateOnly)]})
		jane.edit(200, id, times(0, 9))
	})
}

// TestRefusalsAreTranslatable checks the reason of each refusal that the page's forms can cause.
func TestRefusalsAreTranslatable(t *testing.T) {
	runSite(t, func(s *site) {
		jane := s.signIn(s.start(), "jane")
		crowd := make([]string, persist.MaxAttendees+1)
		for i := range crowd {
			crowd[i] = fmt.Sprintf("u%d@example.org", i)
		}
		german, err := catalog.New([]string{"de"})
		s.check(err)
		for kind, change := range map[string]object{
			"titleLength": {"title": strings.Repeat("t", bridge.MaxTitle+1)}, "aboutLength": {"about": strings.Repeat("a", bridge.MaxAbout+1)},
			"mailAddress": {"invitees": []string{"a..b@example.org"}}, "inviteeLimit": {"invitees": crowd},
			"period": {"starts": dayAt(-30, 9), "ends": dayAt(-30, 10), "repeat": "weekly", "until": dayAt(-2, 0)[:len(time.DateOnly)]},
			"year":   {"starts": "0999-01-01T00:00:00Z"}, "zone": {"repeat": "daily", "zone": "Nowhere"},
			"lastDay": {"repeat": "daily", "until": "2020-01-01"}, "invalid": {"waits": "sometimes"},
			"noDate": {"starts": "2099-03-28T09:00:00Z", "ends": "2099-03-28T10:00:00Z", "repeat": "weekdays", "until": "2099-03-29"},
		} {
			form := meetingForm("Review")
			maps.Copy(form, change)
			var got struct{ Reason bridge.Notice }
			s.check(json.Unmarshal([]byte(jane.do(400, "POST", "meetings", form).text), &got))
			if text := german.Default().Format(got.Reason); string(got.Reason.Kind) != "refusal."+kind || text == got.Reason.Text {
				s.Errorf("%s: the reason is %+v, in German %q", kind, got.Reason, text)
			}
		}
	})
}
