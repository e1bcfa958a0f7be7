//go:build !race

package days

import (
	"encoding/json"
	"path"
	"strings"
	"testing"
	"time"

	"dragoman/bridge/notify/smtptest"
	"dragoman/e2e/testkit"
)

func TestWeeklyMeetingAcrossSummerTime(t *testing.T) {
	t.Parallel()
	s := install(t)
	s.addProvider()
	server, mails := smtptest.Start(t)
	s.configure(`{mail: {server: %q, security: plain, from: meet@example.org}}`, server)
	ann := s.start().browser("Ann", "192.0.2.1")
	ann.signOn()
	calendars := map[string]*calendar{"ann": {}, "gus": {}, "ida": {}, "max": {}}
	haveDates := func(want string, names ...string) {
		t.Helper()
		for _, name := range names {
			for calendars[name].String() != want {
				select {
				case m := <-mails:
					calendars[strings.TrimSuffix(m.To, "@example.org")].receive(t, m.Data)
				case <-time.After(testkit.Timeout):
					t.Fatalf("the calendar of %s has %q, want %q", name, calendars[name], want)
				}
			}
		}
	}
	linkOf := func(name string) fields { return fields{"invite": path.Base(calendars[name].link)} }

	// Mondays at 10:00 in Berlin, where summer time starts on 29 March.
	form := fields{
		"title": "Weekly", "starts": "2099-03-23T09:00:00Z", "ends": "2099-03-23T10:00:00Z", "zone": "Europe/Berlin",
		"repeat": "weekly", "until": "2099-04-13", "waiting_room": true, "invitees": []string{"gus@example.org", "ida@example.org"},
	}
	ann.callHome("POST", "meetings", form)
	const upcoming = "meetings?from=2099-01-01T00:00:00Z"
	var list struct {
		Items []struct{ ID, Room, Repeat string }
	}
	must(t, json.Unmarshal([]byte(ann.callHome("GET", upcoming, nil)), &list))
	ann.is("weekly", list.Items[0].Repeat)
	meeting, room := "meetings/"+list.Items[0].ID, list.Items[0].Room
	haveDates("Mar 23 09:00, Mar 30 08:00, Apr 6 08:00, Apr 13 08:00", "ann", "gus", "ida")
	firstLink := linkOf("gus")

	ann.callHome("PUT", meeting+"/dates/2099-03-30T08:00:00Z", fields{"starts": "2099-03-31T12:00:00Z", "ends": "2099-03-31T13:00:00Z"})
	ann.callHome("DELETE", meeting+"/dates/2099-04-06T08:00:00Z", nil)
	haveDates("Mar 23 09:00, Mar 31 12:00, Apr 13 08:00", "ann", "gus", "ida")

	// Max replaces Ida, and the series gets another week.
	must(t, json.Unmarshal([]byte(ann.callHome("GET", meeting, nil)), &form))
	form["invitees"], form["until"] = []string{"gus@example.org", "max@example.org"}, "2099-04-20"
	ann.callHome("PUT", meeting, form)
	haveDates("Mar 23 09:00, Mar 31 12:00, Apr 13 08:00, Apr 20 08:00", "ann", "gus", "max")
	haveDates("", "ida")
	ida := s.browser("Ida", "192.0.2.2")
	ida.is("not found", ida.joinWith(linkOf("ida")))

	entranceShows := func(texts ...string) {
		t.Helper()
		header := proxyHeader("192.0.2.4")
		_, address, _ := strings.Cut(calendars["ann"].link, "?invite=")
		header.Set("Authorization", "Invite "+address)
		_, state := s.request(header, "GET", "/lobby/room.json", "")
		for _, text := range texts {
			if !strings.Contains(state, text) {
				t.Fatalf("the entrance lacks %q: %s", text, state)
			}
		}
	}

	// Gus is early, and uses the link in his first mail.
	gus := s.browser("Gus", "192.0.2.3")
	gus.is(waiting, gus.joinWith(firstLink))
	entranceShows("Weekly", "ahead", "2099-03-23")
	ann.is(inside, ann.join(room, ""))
	ann.sees("snapshot", `"Gus"`)

	ann.callHome("DELETE", meeting, nil)
	haveDates("", "ann", "gus", "max")
	gus.sees("ended", "")
	s.crash()
	s.start()
	entranceShows("Weekly", "cancelled")
	gus.is("not found", gus.joinWith(firstLink))
}
