package asn_test

import (
	"net/url"
	"strings"
	"testing"

	"dragoman/dialects"
	"dragoman/dialects/asn/rose"
)

// TestPublicURLs checks that the URLs in results and in mails point to the dialect's public endpoint, regardless
// of the request's Host header.
func TestPublicURLs(t *testing.T) {
	public := &url.URL{Scheme: "https", Host: "meet.example.org"}
	for name, c := range map[string]struct {
		o                    dialects.PublicEndpoints
		target, join, server string
	}{
		"no public URL": {dialects.PublicEndpoints{}, "ws://dragoman.test/ws", "http://dragoman.test/?room=", "http://dragoman.test"},
		"behind a proxy": {
			dialects.PublicEndpoints{Public: public, Prefix: "/asn/"},
			"wss://meet.example.org/asn/ws", "https://meet.example.org/?room=", "https://meet.example.org/asn",
		},
		"dedicated host name": {
			dialects.PublicEndpoints{Public: public, Prefix: "/asn/", Hosts: []string{"dragoman.test"}},
			"wss://dragoman.test/ws", "https://meet.example.org/?room=", "https://dragoman.test",
		},
	} {
		w := newWorld(t)
		w.Env.Outside = c.o
		w.open()
		var token rose.RequestAuthTokenResult
		w.call(t, "alice", "asnRequestAuthToken", new(rose.RequestAuthTokenArgument), &token)
		var made rose.ScheduleMeetingResult
		m := meetingWith(attendee("Tom", "tom@example.org", rose.RoleUser))
		m.Notify = true
		w.call(t, "alice", "asnScheduleMeeting", m, &made)
		link := c.join + made.Meeting.ConferenceID
		if token.TargetURL != c.target || *made.Meeting.JoinURL != link {
			t.Errorf("%s: got target URL %s, join URL %s", name, token.TargetURL, *made.Meeting.JoinURL)
		}
		for _, mail := range w.mail.take() {
			if c.o.Public == nil {
				if strings.Contains(mail.Text+mail.Calendar, c.server) {
					t.Errorf("%s: the mail links to the host that the sender has chosen: %s", name, mail.Text)
				}
			} else if !strings.Contains(mail.Text, link) || !strings.Contains(strings.ReplaceAll(mail.Calendar, "\r\n ", ""), "URL:"+link) {
				t.Errorf("%s: the mail lacks the link: %s\n%s", name, mail.Text, mail.Calendar)
			}
		}
		if _, _, body := w.post("/controller/client/ucws?ucsid=local", nil, nil); !strings.Contains(string(body), `"`+c.server+`"`) {
			t.Errorf("%s: wrong redirect: %s", name, body)
		}
		closeWorld(t, w)
	}
}
