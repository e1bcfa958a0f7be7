package hosts

import (
	"io"
	"mime"
	"mime/multipart"
	netmail "net/mail"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge/notify/smtptest"
	"dragoman/config"
)

// A mailMode is the mail server's behaviour towards one recipient.
type mailMode struct {
	delay  time.Duration // of the reply
	defers bool
}

// delivery is a mail that the server has accepted.
type delivery struct{ subject, text, calendar string }

// mailServer defers or delays the mails to chosen recipients. It names a recipient by the local part.
type mailServer struct {
	*site
	mu    sync.Mutex
	modes map[string]mailMode
	got   map[string][]delivery
}

// useMailServer replaces the mail server of the nodes that start later.
func (s *site) useMailServer() *mailServer {
	m := &mailServer{site: s, modes: map[string]mailMode{}, got: map[string][]delivery{}}
	s.smtp, s.mails = smtptest.ServeDeferring(s.T, s.virtual.Listen(s.T), func(to string) bool {
		m.mu.Lock()
		mode := m.modes[strings.TrimSuffix(to, "@example.org")]
		m.mu.Unlock()
		time.Sleep(mode.delay) // virtual time
		return mode.defers
	})
	return m
}

func (m *mailServer) setMode(mode mailMode, recipients ...string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, to := range recipients {
		m.modes[to] = mode
	}
}

// receiveFor lets time pass, and then stores the accepted mails.
func (m *mailServer) receiveFor(d time.Duration) {
	time.Sleep(d) // virtual time
	for synctest.Wait(); len(m.mails) > 0; synctest.Wait() {
		one := <-m.mails
		msg, err := netmail.ReadMessage(strings.NewReader(one.Data))
		m.check(err)
		_, params, _ := mime.ParseMediaType(msg.Header.Get("Content-Type"))
		parts := multipart.NewReader(msg.Body, params["boundary"])
		readPart := func() string {
			part, err := parts.NextPart()
			m.check(err)
			data, _ := io.ReadAll(part)
			return string(data)
		}
		to := strings.TrimSuffix(one.To, "@example.org")
		m.got[to] = append(m.got[to], delivery{msg.Header.Get("Subject"), readPart(), readPart()})
	}
}

// expect checks and deletes a recipient's mails, of which it returns the last.
func (m *mailServer) expect(to string, subjects ...string) (last delivery) {
	m.Helper()
	var got []string
	for _, last = range m.got[to] {
		got = append(got, last.subject)
	}
	if !slices.Equal(got, subjects) {
		m.Errorf("%s has received %q, want %q", to, got, subjects)
	}
	delete(m.got, to)
	return last
}

func onDay(day string, invitees ...string) object {
	form := meetingForm("Review", invitees...)
	form["starts"], form["ends"] = "2099-01-"+day+"T09:00:00Z", "2099-01-"+day+"T10:00:00Z"
	return form
}

func TestOutdatedMailsAreDropped(t *testing.T) {
	runSite(t, func(s *site) {
		server, n := s.useMailServer(), s.start()
		jane := s.signIn(n, "jane")
		server.setMode(mailMode{defers: true}, "max")
		jane.do(200, "POST", "meetings", onDay("05", "gus", "ida", "max"))
		id := jane.only(upcoming).ID
		server.receiveFor(0)
		server.expect("gus", "Invitation: Review")
		server.expect("ida", "Invitation: Review")

		server.setMode(mailMode{defers: true}, "gus", "ida")
		jane.edit(200, id, onDay("06", "gus", "max"))
		s.check(n.Close())
		server.setMode(mailMode{}, "gus", "ida", "max")
		jane.at(s.start()).edit(200, id, onDay("07", "gus", "ida", "max"))
		server.receiveFor(2 * time.Minute)
		for to, subject := range map[string]string{"gus": "Updated invitation: Review", "ida": "Invitation: Review", "max": "Invitation: Review"} {
			s.contains(server.expect(to, subject).text, subject, " 7 January 2099", "/invite/")
		}
	})
}

func TestUpdateReplacesFailedInvitation(t *testing.T) {
	runSite(t, func(s *site) {
		server := s.useMailServer()
		jane := s.signIn(s.start(func(c *config.Config) { c.Mail.Retries = nil }), "jane")
		server.setMode(mailMode{defers: true}, "gus")
		jane.do(200, "POST", "meetings", onDay("05", "gus"))
		server.setMode(mailMode{}, "gus")
		jane.edit(200, jane.only(upcoming).ID, onDay("06", "gus"))
		jane.edit(200, jane.only(upcoming).ID, onDay("07", "gus"))
		server.receiveFor(0)
		server.expect("gus", "Invitation: Review", "Updated invitation: Review")
	})
}

func TestMailAboutDateFollowsInvitation(t *testing.T) {
	runSite(t, func(s *site) {
		const cancelled = "Cancelled: Review (Monday, 12 January 2099)"
		server := s.useMailServer()
		nodes := s.startPair()
		jane, form := s.signIn(nodes[0], "jane"), onDay("05", "gus", "ida")
		form["repeat"] = "weekly"
		server.setMode(mailMode{defers: true}, "gus")
		jane.do(200, "POST", "meetings", form)
		id := jane.only(upcoming).ID
		server.setMode(mailMode{}, "gus")
		s.signIn(nodes[1], "jane").do(200, "DELETE", "meetings/"+id+"/dates/2099-01-12T09:00:00Z", nil)
		server.receiveFor(0)
		server.expect("gus")
		server.expect("ida", "Invitation: Review", cancelled)
		server.receiveFor(10 * time.Second) // the first retry
		server.expect("gus", "Invitation: Review", cancelled)

		// An update of the series drops the cancellation of a date only if that no longer applies.
		server.setMode(mailMode{defers: true}, "gus")
		for _, day := range []string{"19", "26"} {
			jane.do(200, "DELETE", "meetings/"+id+"/dates/2099-01-"+day+"T09:00:00Z", nil)
		}
		jane.do(200, "PUT", "meetings/"+id+"/dates/2099-01-26T09:00:00Z", onDay("26"))
		jane.edit(200, id, object{"title": "Retro"})
		server.setMode(mailMode{}, "gus")
		server.receiveFor(2 * time.Minute)
		server.expect("gus", "Cancelled: Review (Monday, 19 January 2099)", "Updated invitation: Review", "Updated invitation: Retro")
	})
}

func TestCancellationOfDateOutlastsNewTimeOfDay(t *testing.T) {
	runSite(t, func(s *site) {
		server := s.useMailServer()
		jane, form := s.signIn(s.start(), "jane"), onDay("05", "gus")
		form["repeat"] = "weekly"
		jane.do(200, "POST", "meetings", form)
		id := jane.only(upcoming).ID
		server.receiveFor(0)
		clear(server.got)
		cancelAndMove := func(date string, starts ...string) {
			server.setMode(mailMode{defers: true}, "gus")
			jane.do(200, "DELETE", "meetings/"+id+"/dates/2099-01-"+date+":00:00Z", nil)
			for _, start := range starts {
				jane.edit(200, id, object{"starts": "2099-01-" + start + ":00:00Z", "ends": "2099-01-" + start + ":30:00Z"})
			}
			server.setMode(mailMode{}, "gus")
			server.receiveFor(2 * time.Minute)
		}
		cancelAndMove("12T09", "05T12", "04T23") // still Monday in Berlin
		server.expect("gus", "Cancelled: Review (Monday, 12 January 2099)", "Updated invitation: Review")
		cancelAndMove("18T23", "06T09") // the series no longer has that day
		server.expect("gus", "Updated invitation: Review")
	})
}

func TestRecipientLearnsOfEachRestoredDate(t *testing.T) {
	runSite(t, func(s *site) {
		server := s.useMailServer()
		jane, form, days := s.signIn(s.start(), "jane"), onDay("05", "gus"), []string{"12", "19"}
		form["repeat"] = "weekly"
		jane.do(200, "POST", "meetings", form)
		id := jane.only(upcoming).ID
		for _, day := range days {
			jane.do(200, "DELETE", "meetings/"+id+"/dates/2099-01-"+day+"T09:00:00Z", nil)
		}
		server.receiveFor(0)
		clear(server.got)

		server.setMode(mailMode{defers: true}, "gus")
		for _, day := range days {
			jane.do(200, "PUT", "meetings/"+id+"/dates/2099-01-"+day+"T09:00:00Z", onDay(day))
		}
		jane.edit(200, id, object{"title": "Retro"})
		server.setMode(mailMode{}, "gus")
		server.receiveFor(2 * time.Minute)
		var texts string
		for _, one := range server.got["gus"] {
			texts += one.text
		}
		s.contains(texts, "12 January 2099", "19 January 2099")
		server.expect("gus", "Updated invitation: Review", "Updated invitation: Review", "Updated invitation: Retro")
	})
}

// The server takes longer than a lease lasts, and another node has the later mail.
func TestMailDoesNotOvertakeOneInTransit(t *testing.T) {
	for name, defers := range map[string]bool{"accepted": false, "deferred": true} {
		t.Run(name, func(t *testing.T) {
			runSite(t, func(s *site) {
				server := s.useMailServer()
				nodes := s.startPair()
				jane := s.signIn(nodes[0], "jane")
				server.setMode(mailMode{delay: 90 * time.Second, defers: defers}, "gus")
				jane.do(200, "POST", "meetings", onDay("05", "gus"))
				server.setMode(mailMode{}, "gus")
				s.signIn(nodes[1], "jane").do(200, "DELETE", "meetings/"+jane.only(upcoming).ID, nil)
				server.receiveFor(90 * time.Second)
				if defers {
					server.expect("gus", "Cancelled: Review")
				} else {
					server.expect("gus", "Invitation: Review", "Cancelled: Review")
				}
				server.receiveFor(20 * time.Second) // beyond the first retry
				server.expect("gus")
			})
		})
	}
}

func TestReplacedLinksReachCalendars(t *testing.T) {
	runSite(t, func(s *site) {
		server := s.useMailServer()
		jane := s.signIn(s.start(), "jane")
		m := jane.do(200, "POST", "meetings", onDay("05", "gus"))
		code := jane.address("PUT", m, object{"knocking": true, "replace": true})
		jane.do(200, "PUT", m.roomPath()+"/links/"+jane.only(m.roomPath()+"/links").ID, nil)
		jane.address("PUT", jane.do(200, "POST", "rooms", object{"title": "Team"}), object{"replace": true})
		jane.address("PUT", jane.do(200, "POST", "meetings", meetingForm("Retro", "jane")), object{"replace": true}) // her entry has a personal link
		server.receiveFor(0)
		s.contains(strings.ReplaceAll(server.got["jane"][1].calendar, "\r\n ", ""), "?invite="+code, "SEQUENCE:1")
		server.expect("jane", "Invitation: Review", "Updated invitation: Review", "Invitation: Retro")
		s.contains(server.expect("gus", "Invitation: Review", "Updated invitation: Review").calendar, "SEQUENCE:2")
	})
}
