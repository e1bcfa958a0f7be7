package hosts

import (
	"regexp"
	"strings"
	"testing"

	"dragoman/config"
	"dragoman/dialects/sip/siptest"
)

func TestCoHostInvitesCallers(t *testing.T) {
	runSite(t, func(s *site) {
		n := s.start(func(c *config.Config) {
			c.SIP.Listen, c.SIP.Number, c.SIP.Address = "127.0.0.1:0", "+4930100", "127.0.0.1"
			c.SIP.Trunks = []config.SIPTrunk{{Name: "pbx", Addresses: []string{"127.0.0.1"}}}
		})
		jane, joe, form := s.signIn(n, "jane"), s.signIn(n, "joe"), withCoHosts(meetingForm("Parents"), "joe")
		form["waits"] = "everyone"
		jane.do(200, "POST", "meetings", form)
		m := jane.only(upcoming)
		host, coHost := jane.join(true, "room", m.Room), joe.join(true, "room", m.Room)
		readDigits := func(p participant) string {
			s.check(p.ws.WriteJSON(object{"type": "dialIn"}))
			defer p.await("result")
			return strings.Join(regexp.MustCompile(`\d{10}`).FindAllString(p.await("reply"), 2), "")
		}
		digits := readDigits(coHost)
		s.omits(readDigits(host)+s.nextMail(), digits[10:])
		for _, number := range []string{"+49301234111", "+49301234222"} {
			conn, err := s.dial(s.Context(), "tcp", n.Ports().SIP)
			s.check(err)
			defer conn.Close()
			phone := siptest.NewPhone(s.T, conn, number, "100")
			phone.Call()
			phone.Press(digits)
			knock := host.await("knock")
			s.contains(knock, number[9:])
			s.omits(knock, "joe@", "invited")
		}
		jane.do(200, "PUT", "meetings/"+m.ID, withCoHosts(form))
		s.contains(host.await("knock"), `"gone":true`)
		s.contains(host.await("knock"), `"gone":true`)
	})
}

func TestRecordingOfAStandIn(t *testing.T) {
	s := newSite(t)
	n := s.start(func(c *config.Config) { c.Recorder.Dir, c.Recorder.MinFree = t.TempDir(), 0 })
	jane, joe := s.signIn(n, "jane"), s.signIn(n, "joe")
	jane.do(200, "POST", "meetings", withCoHosts(meetingForm("Weekly"), "joe"))
	m := jane.only(upcoming)
	joe.join(true, "room", m.Room).request(true, object{"type": "record", "on": true})
	id := joe.only("recordings").ID
	path := "recordings/" + id
	share := func(c client) client {
		key := regexp.MustCompile(`#key=(\w+)`).FindStringSubmatch(c.do(200, "POST", path+"/links?days=365", nil).text)[1]
		return s.newClient(n).with("Authorization", "Bearer "+key)
	}
	viewer := share(joe)
	viewer.do(200, "GET", "/"+path+"/recording.json", nil)

	jane.do(200, "PUT", "meetings/"+m.ID, withCoHosts(meetingForm("Weekly", "joe")))
	s.omits(joe.do(200, "GET", "recordings", nil).text, id)
	joe.do(404, "POST", path+"/links", nil)
	joe.do(404, "DELETE", path+"/links", nil)
	joe.do(404, "DELETE", path, nil)
	viewer.do(403, "GET", "/"+path+"/recording.json", nil)
	share(jane).do(200, "GET", "/"+path+"/recording.json", nil)
}
