package hosts

import (
	"net/http"
	"testing"

	"dragoman/bridge/persist"
)

const search = "/k3k/v1/users/find?q=example.org"

func TestOnlyHostsAndOwnersSearch(t *testing.T) {
	for group, status := range map[string]int{"/staff": http.StatusOK, "/board": http.StatusForbidden} {
		t.Run(group[1:], func(t *testing.T) {
			runSite(t, func(s *site) {
				issuer, useIssuer := s.startProvider()
				n := s.start(useIssuer, limitHostsTo(group))
				_, ann, _ := s.connectAPIs(n, issuer)
				jane := s.signIn(n, "jane")
				jane.do(200, "POST", "meetings", meetingForm("Lesson", "ann"))
				ann.do(status, "GET", search, nil)
				meeting := "meetings/" + jane.only(upcoming).ID
				jane.do(200, "PUT", meeting, withCoHosts(meetingForm("Lesson"), "ann"))
				ann.do(status, "GET", search, nil)
				ann.do(status, "GET", "/k3k/v1/users/"+persist.AccountOf("file:jane").String(), nil)
			})
		})
	}
}

// An account that may no longer host can still invite to its own meetings.
func TestOwnerWhoMayNotHostSearches(t *testing.T) {
	runSite(t, func(s *site) {
		issuer, useIssuer := s.startProvider()
		n := s.start(useIssuer, limitHostsTo("/staff"))
		page, _, _ := s.connectAPIs(n, issuer)
		page.create(lesson)
		s.check(n.Close())

		page, ann, _ := s.connectAPIs(s.start(useIssuer, limitHostsTo("/board")), issuer)
		s.contains(ann.do(200, "GET", search, nil).text, "ann@example.org")
		page.do(200, "DELETE", "meetings/"+page.only(upcoming).ID, nil)
		ann.do(403, "GET", search, nil)
	})
}
