package hosts

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge/gate/oidctest"
	"dragoman/config"
)

const (
	starts, ends = "2099-01-05T09:00:00Z", "2099-01-05T10:00:00Z"
	upcoming     = "meetings?from=2099-01-01T00:00:00Z"
)

func meetingForm(title string, invitees ...string) object {
	for i := range invitees {
		invitees[i] += "@example.org"
	}
	return object{"title": title, "starts": starts, "ends": ends, "zone": "Europe/Berlin", "invitees": invitees}
}

// only returns the single item of a list.
func (c client) only(list string) doc {
	c.Helper()
	d := c.do(200, "GET", list, nil)
	if len(d.Items) != 1 {
		c.Fatalf("%s: %s", list, d.text)
	}
	return d.Items[0]
}

func (c client) listsNothing() {
	c.Helper()
	for _, list := range []string{upcoming, "meetings", "rooms", "recordings"} {
		if d := c.do(200, "GET", list, nil); len(d.Items) > 0 {
			c.Errorf("%s: %s", list, d.text)
		}
	}
}

// edit loads the form of a meeting, and saves it with changes.
func (c client) edit(status int, id string, changes object) doc {
	c.Helper()
	var form object
	c.check(json.Unmarshal([]byte(c.do(200, "GET", "meetings/"+id, nil).text), &form))
	maps.Copy(form, changes)
	return c.do(status, "PUT", "meetings/"+id, form)
}

// expectMail checks that Gus gets a mail about the same calendar entry as an earlier one.
func (s *site) expectMail(subject string, earlier mail) mail {
	s.Helper()
	m := s.readMails(1)["gus"]
	if m.subject != subject || m.uid != earlier.uid || m.uid == "" {
		s.Errorf("got %+v, want %q after %+v", m, subject, earlier)
	}
	return m
}

func TestRoomsAndLinks(t *testing.T) {
	runSite(t, func(s *site) {
		n := s.start()
		jane, joe, guest := s.signIn(n, "jane"), s.signIn(n, "joe"), s.newClient(n)
		room := jane.do(200, "POST", "rooms", object{"title": "Team"})
		at := room.roomPath()
		link := jane.do(200, "POST", at+"/links", object{"days": 7})
		guest.join(false, "room", room.Room)
		gus := guest.join(true, "invite", path.Base(link.URL))
		gus.request(false, object{"type": "lock", "on": true})

		joe.listsNothing()
		joe.join(false, "room", room.Room)
		for _, route := range []string{"PUT ", "DELETE ", "GET /links", "POST /links", "POST /address", "PUT /links/" + link.ID, "DELETE /links/" + link.ID} {
			method, rest, _ := strings.Cut(route, " ")
			joe.do(404, method, at+rest, object{"title": "Mine"})
			guest.do(401, method, at+rest, object{"title": "Mine"})
		}
		joe.do(404, "DELETE", joe.do(200, "POST", "rooms", object{"title": "Mine"}).roomPath()+"/links/"+link.ID, nil)

		jane.do(200, "PUT", at, object{"title": "Board"})
		s.contains(gus.await("room"), "Board")
		s.contains(jane.do(200, "GET", "rooms", nil).text, "Board", `"present":1`)
		host := jane.join(true, "room", room.Room)
		jane.do(200, "DELETE", at+"/links/"+jane.only(at+"/links").ID, nil)
		jane.do(200, "DELETE", at+"/links/"+link.ID, nil) // as after a failure
		gus.await("ended")
		guest.join(false, "invite", path.Base(link.URL))
		jane.do(200, "DELETE", at, nil)
		host.await("ended")
		jane.join(false, "room", room.Room)
		jane.listsNothing()
	})
}

func TestSchedule(t *testing.T) {
	runSite(t, func(s *site) {
		n := s.start()
		jane, joe, guest := s.signIn(n, "jane"), s.signIn(n, "joe"), s.newClient(n)
		jane.do(200, "POST", "meetings", meetingForm("Review", "gus", "joe", "GUS"))
		first, m := s.readMails(2), joe.only(upcoming)
		if m.Own || !jane.only(upcoming).Own || len(jane.do(200, "GET", "rooms", nil).Items) > 0 {
			s.Error("the meeting has the wrong owner, or is listed as a room")
		}
		s.contains(jane.do(200, "GET", m.roomPath()+"/links", nil).text, `"mailed_to":"gus@example.org"`)
		joe.do(404, "GET", m.roomPath()+"/links", nil)
		for _, method := range []string{"GET", "PUT", "DELETE"} {
			joe.do(404, method, "meetings/"+m.ID, meetingForm("Mine"))
		}
		gus, invitee := guest.join(true, "invite", first["gus"].code), joe.join(true, "room", m.Room)
		invitee.request(false, object{"type": "lock", "on": true})

		for _, invalid := range []object{{"title": " "}, {"ends": starts}, {"starts": nil}, {"invitees": []string{"a@b\r\nc"}}, {"about": "\x00"}, {"title": 7}} {
			jane.edit(400, m.ID, invalid)
		}
		jane.do(400, "DELETE", m.roomPath(), nil)
		jane.edit(200, m.ID, meetingForm("Retro", "gus", "ida"))
		jane.edit(409, m.ID, object{"sequence": 0})
		s.contains(fmt.Sprint(s.readMails(3)), "gus:{Updated invitation: Retro "+m.ID+" "+first["gus"].code, "ida:{Invitation: ", "joe:{Invitation withdrawn")
		invitee.await("ended")
		joe.join(false, "invite", first["joe"].code)
		joe.join(false, "room", m.Room)
		joe.listsNothing()

		jane.do(200, "DELETE", "meetings/"+m.ID, nil)
		s.contains(fmt.Sprint(s.readMails(2)), "gus:{Cancelled", "ida:{Cancelled")
		gus.await("ended")
		jane.listsNothing()
	})
}

func TestSameMeetingsInASN(t *testing.T) {
	runSite(t, func(s *site) {
		n := s.start()
		jane, guest := s.signIn(n, "jane"), s.newClient(n)
		asn := guest.with("Authorization", "Basic "+base64.StdEncoding.EncodeToString([]byte("jane:"+password)))

		room := jane.do(200, "POST", "meetings", meetingForm("From the page", "gus")).Room
		first := s.readMails(1)["gus"]
		s.contains(asn.do(200, "POST", "/asn/rest/asnListScheduledMeetings", object{}).text, "From the page", "gus@example.org", "jane Doe")
		asn.do(200, "POST", "/asn/rest/asnUpdateMeeting", object{"u8sConferenceID": room, "u8sSubject": "Renamed", "bNotify": true})
		s.contains(jane.only(upcoming).Title, "Renamed")
		guest.join(true, "invite", s.expectMail("Updated invitation: Renamed", first).code)
		asn.do(200, "POST", "/asn/rest/asnCancelMeeting", object{"u8sConferenceID": room, "bNotify": true})
		s.expectMail("Cancelled: Renamed", first)
		guest.join(false, "invite", first.code)
		jane.listsNothing()

		asn.do(200, "POST", "/asn/rest/asnScheduleMeeting", object{
			"u8sSubject": "From asn", "stStart": starts, "stEnd": ends, "bNotify": true, "attendees": []object{
				{"contact": object{"u8sDisplayName": "Gus Lindqvist", "u8sEMail": "gus@example.org"}, "eRole": 1},
			},
		})
		first, m := s.readMails(1)["gus"], jane.only(upcoming)
		jane.edit(200, m.ID, object{"title": "Edited"})
		guest.join(true, "invite", s.expectMail("Updated invitation: Edited", first).code).request(false, object{"type": "lock", "on": true})
		jane.join(true, "room", m.Room).request(true, object{"type": "lock", "on": true})
		s.contains(asn.do(200, "POST", "/asn/rest/asnListScheduledMeetings", object{}).text, "Edited", "Gus Lindqvist", `"eRole":1`)
		s.contains(jane.do(200, "GET", m.roomPath()+"/links", nil).text, "open_url")
		jane.do(200, "DELETE", "meetings/"+m.ID, nil)
		s.expectMail("Cancelled: Edited", first)
	})
}

func TestSameMeetingsInK3k(t *testing.T) {
	runSite(t, func(s *site) {
		s.writeUsers("ann", "joe")
		before := s.start()
		s.signIn(before, "ann") // an older account with the same address
		s.check(before.Close())
		n, issuer := s.startWithIssuer()
		ann := s.newClient(n)
		ann.submitAsAnn(ann.openIssuer())
		tokens, err := issuer.Client(oidctest.Frontend).Code(s.Context(), "ann", oidctest.Ann().Password)
		s.check(err)
		k3k := s.newClient(n).with("Authorization", "Bearer "+tokens.Access)

		ann.do(200, "POST", "meetings", meetingForm("From the page", "gus"))
		first, m := s.readMails(1)["gus"], ann.only(upcoming)
		event := "/k3k/v1/events/" + m.ID
		s.contains(k3k.do(200, "GET", "/k3k/v1/events?invitees_max=5", nil).text, "From the page", "gus@example.org", "Europe/Berlin", `"can_edit":true`)
		k3k.do(200, "POST", "/k3k/v1/"+m.roomPath()+"/start", object{})
		k3k.do(204, "POST", event+"/invites", object{"email": "ann@example.org"}) // recognized as the creator
		k3k.do(200, "PATCH", event, object{"title": "Renamed"})
		s.expectMail("Updated invitation: Renamed", first)
		k3k.do(204, "DELETE", event, nil)
		s.expectMail("Cancelled: Renamed", first)
		ann.listsNothing()

		event = "/k3k/v1/events/" + k3k.do(200, "POST", "/k3k/v1/events", object{
			"title": "Weekly", "description": "", "is_time_independent": false, "is_all_day": false, "recurrence_pattern": []string{"RRULE:FREQ=WEEKLY;COUNT=9"},
			"starts_at": object{"datetime": starts, "timezone": "UTC"}, "ends_at": object{"datetime": ends, "timezone": "UTC"}, "password": "unknown",
		}).ID
		k3k.do(200, "PATCH", event+"/instances/20990105T090000Z", object{"status": "cancelled"})
		if m = ann.only(upcoming); !m.Repeats || m.Starts != "2099-01-12T09:00:00Z" {
			s.Errorf("%+v", m)
		}
		ann.edit(400, m.ID, object{"starts": starts, "ends": ends})
		ann.edit(200, m.ID, object{"title": "Edited"})
		s.contains(k3k.do(200, "GET", event, nil).text, "Edited", "FREQ=WEEKLY", `"password":"unknown"`)
		ann.join(true, "room", m.Room).request(true, object{"type": "lock", "on": true})
		k3k.do(200, "POST", "/k3k/v1/events", object{"title": "Any time", "description": "", "is_time_independent": true})
		s.contains(ann.only("meetings").Title, "Any time")
	})
}

func TestLimits(t *testing.T) {
	runSite(t, func(s *site) {
		n := s.start(func(c *config.Config) { c.Lobby.MaxRooms, c.Lobby.MaxLinks, c.Budget.MailsPerHour = 22, 1, 1 })
		jane, joe := s.signIn(n, "jane"), s.signIn(n, "joe")
		m := jane.do(200, "POST", "meetings", meetingForm("Review", "gus"))
		s.contains(jane.do(429, "POST", "meetings", meetingForm("Review", "gus")).Error, "budget.mails_per_hour")
		s.contains(jane.do(429, "POST", m.roomPath()+"/links", object{}).Error, "lobby.max_links")
		for i := range 21 {
			jane.do(200, "POST", "rooms", object{"title": fmt.Sprint("Room ", i)})
		}
		s.contains(jane.do(429, "POST", "rooms", object{"title": "Another"}).Error, "lobby.max_rooms")
		oldest := jane.only("rooms?after=" + jane.do(200, "GET", "rooms", nil).Next)
		s.contains(oldest.Title, "Room 0")
		links := oldest.roomPath() + "/links"
		for range 2 { // a revoked link does not count
			link := jane.do(200, "POST", links, object{})
			jane.do(429, "POST", links, object{})
			jane.do(200, "DELETE", links+"/"+link.ID, nil)
		}

		n.Reconfigure(s.T, func(c *config.Config) { c.Budget.ChangesPerHour = 20 })
		s.contains(jane.do(429, "POST", links, object{}).Error, "budget.changes_per_hour")
		jane.do(200, "PUT", oldest.roomPath(), object{"title": "Renamed"})
		joe.do(200, "POST", "meetings", meetingForm("Review", "gus"))
	})
}

func TestCleaningUpNeedsNoBudget(t *testing.T) {
	runSite(t, func(s *site) {
		n := s.start(func(c *config.Config) { c.Budget.MailsPerHour, c.Budget.ChangesPerHour = 1, 2 })
		jane := s.signIn(n, "jane")
		jane.do(200, "POST", "meetings", meetingForm("Review", "gus", "ida"))
		jane.do(200, "POST", "rooms", object{"title": "Team"})
		jane.do(429, "POST", "rooms", object{"title": "Another"})
		s.readMails(2)

		jane = s.signIn(n, "jane")
		meeting := "meetings/" + jane.only(upcoming).ID
		jane.do(429, "PUT", meeting, meetingForm("Renamed", "gus", "ida"))
		jane.do(429, "PUT", meeting, meetingForm("Review", "gus", "ida", "max"))
		form := meetingForm("Review", "gus")
		form["waiting_room"] = true
		jane.do(200, "PUT", meeting, form)
		s.contains(s.readMails(1)["ida"].subject, "withdrawn")
		jane.do(200, "DELETE", meeting, nil)
		s.contains(s.readMails(1)["gus"].subject, "Cancelled")
	})
}

func TestCancellationPassesFullQueue(t *testing.T) {
	runSite(t, func(s *site) {
		n := s.start()
		jane := s.signIn(n, "jane")
		jane.do(200, "POST", "meetings", meetingForm("Review", "gus", "ida"))
		s.readMails(2)
		s.check(n.Close())
		jane = jane.at(s.start(func(c *config.Config) { c.Mail.Queue = 1 }))
		if refusal := jane.do(200, "DELETE", "meetings/"+jane.only(upcoming).ID, nil).MailError; refusal != "" {
			s.Fatal(refusal)
		}
		s.readMails(2)
	})
}

func TestLimitsOfDialects(t *testing.T) {
	runSite(t, func(s *site) {
		n := s.start(func(c *config.Config) {
			c.Dialects[0].Settings["limits"] = object{"meetings": 2}
			c.Dialects[0].Settings["room"] = object{"max_member": 1, "max_video_bitrate": 500}
			c.Dialects[1].Settings = object{"room": object{"max_member": 9, "time_limit": "1h"}, "limits": object{"invites": 1}}
		})
		jane := s.signIn(n, "jane")
		room := jane.do(200, "POST", "rooms", object{"title": "Team"})
		for _, created := range []doc{room, jane.do(200, "POST", "meetings", meetingForm("Review"))} {
			jane.join(true, "room", created.Room)
			link := jane.do(200, "POST", created.roomPath()+"/links", object{}).URL
			s.newClient(n).join(false, "invite", path.Base(link))
			s.contains(jane.do(429, "POST", created.roomPath()+"/links", object{}).Error, "dialects.k3k.limits.invites")
			got, err := operator(n).Room(s.Context(), fmt.Sprint(created.Room))
			if err != nil || got.Max != 1 || got.MaxBitrate != 500_000 || got.Limit != "1h0m0s" {
				s.Errorf("%+v, %v", got.Settings, err)
			}
		}
		for range 2 { // with a room and a meeting, then with two meetings
			for _, list := range []string{"rooms", "meetings"} {
				s.contains(jane.do(429, "POST", list, meetingForm("Another")).Error, "dialects.asn.limits.meetings")
			}
			if len(jane.do(200, "GET", "rooms", nil).Items) > 0 {
				jane.do(200, "DELETE", room.roomPath(), nil)
				jane.do(200, "POST", "meetings", meetingForm("Another"))
			}
		}
		s.check(n.Close())
		n = s.start(func(c *config.Config) { c.Dialects[1].Settings = object{"limits": object{"rooms": 2}} })
		s.contains(jane.at(n).do(429, "POST", "rooms", object{"title": "Team"}).Error, "dialects.k3k.limits.rooms")
	})
}

func TestWithoutMailServer(t *testing.T) {
	runSite(t, func(s *site) {
		jane := s.signIn(s.start(func(c *config.Config) { c.Mail.Server = "" }), "jane")
		s.contains(jane.do(200, "POST", "meetings", meetingForm("Review", "gus")).MailError, "mail.server")
		jane.only(upcoming)
	})
}

func TestHostSeesUnsentInvitations(t *testing.T) {
	runSite(t, func(s *site) {
		n := s.start(func(c *config.Config) { c.Mail.Security = "starttls" }) // which the server lacks
		jane, joe := s.signIn(n, "jane"), s.signIn(n, "joe")
		jane.do(200, "POST", "meetings", meetingForm("Review", "gus", "joe"))
		if own, invited := jane.only(upcoming).Unsent, joe.only(upcoming).Unsent; own != 2 || invited != 0 {
			s.Errorf("the host sees %d unsent invitations, and an invitee %d", own, invited)
		}
		s.check(n.Close())
		jane = jane.at(s.start())
		s.readMails(2)
		synctest.Wait()
		if unsent := jane.only(upcoming).Unsent; unsent != 0 {
			s.Errorf("%d invitations are still unsent", unsent)
		}
	})
}

func TestHostSeesFailedInvitations(t *testing.T) {
	runSite(t, func(s *site) {
		n := s.start(func(c *config.Config) {
			c.Mail.Security = "starttls" // which the server lacks
			c.Mail.Retries, c.Mail.GiveUp = []time.Duration{10 * time.Second}, time.Minute
		})
		jane := s.signIn(n, "jane")
		jane.do(200, "POST", "meetings", meetingForm("Review", "gus", "ida"))
		time.Sleep(10 * time.Minute) // virtual time
		s.check(n.Close())
		jane = jane.at(s.start())
		meeting := jane.only(upcoming)
		if meeting.Unsent != 0 || !slices.Equal(meeting.Failed, []string{"gus@example.org", "ida@example.org"}) {
			s.Errorf("%d invitations are queued, and those to %v have failed", meeting.Unsent, meeting.Failed)
		}
		jane.do(200, "PUT", "meetings/"+meeting.ID, meetingForm("Final review", "gus", "ida"))
		s.readMails(2)
		if failed := jane.only(upcoming).Failed; len(failed) > 0 {
			s.Errorf("after an update, the invitations to %v have still failed", failed)
		}
	})
}

func TestCorrectedAddressEndsFailure(t *testing.T) {
	runSite(t, func(s *site) {
		n := s.start()
		jane, joe := s.signIn(n, "jane"), s.signIn(n, "joe")
		form := meetingForm("Review", "no-such-user", "ida")
		form["co_hosts"], form["repeat"] = []string{"joe@example.org"}, "weekly"
		jane.do(200, "POST", "meetings", form)
		s.readMails(2)
		meeting := jane.only(upcoming)
		if own, coHost := meeting.Failed, joe.only(upcoming).Failed; len(own) != 1 || len(coHost) != 0 {
			s.Errorf("the host sees the failures %v, and the co-host %v", own, coHost)
		}
		jane.edit(200, meeting.ID, object{"invitees": []string{"gus@example.org", "ida@example.org"}})
		s.readMails(1)
		if failed := jane.only(upcoming).Failed; len(failed) > 0 {
			s.Errorf("after the correction, the invitations to %v have still failed", failed)
		}
	})
}
