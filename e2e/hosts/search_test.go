package hosts

import (
	"net/http"
	"testing"
)

func TestOnlyHostsAndCoHostsSearch(t *testing.T) {
	const search = "/k3k/v1/users/find?q=example.org"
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
				s.contains(ann.do(200, "GET", search, nil).text, "ann@example.org")
				jane.do(200, "DELETE", meeting, nil)
				ann.do(status, "GET", search, nil)
			})
		})
	}
}
