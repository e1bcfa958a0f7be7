package doctor

import (
	"bufio"
	"fmt"
	"net"
	"strings"
	"testing"

	"dragoman/bridge/notify"
	"dragoman/bridge/notify/smtptest"
	"dragoman/config"
)

func TestMailIsSentOnlyOnRequest(t *testing.T) {
	c := &checkup{cfg: config.Default(), mailTo: "gus@example.org"}
	contains(t, fmt.Sprint(checkMail(t.Context(), c)), "mail.server fail", "no test mail was sent")
	server, mails := smtptest.Start(t)
	c.cfg.Mail.Server, c.cfg.Mail.Security = server, notify.Plain
	for _, step := range []struct {
		from, to, want string
		sent           int
	}{
		{"meet@example.org", "", "delivery is not tested", 0},
		{smtptest.Unknown, "", "mail.server ok", 0}, // a sender without a mailbox
		{smtptest.Refused, "", "mail.server warn", 0},
		{smtptest.Deleted, "", "mail.server warn", 0},
		{"meet@example.org", smtptest.Unknown, "mail.server fail", 0},
		{"meet@example.org", "gus@example.org", "a test mail to gus@example.org", 1},
	} {
		c.cfg.Mail.From, c.mailTo = step.from, step.to
		contains(t, fmt.Sprint(checkMail(t.Context(), c)), step.want)
		if len(mails) != step.sent {
			t.Errorf("%+v: the server has %d mails", step, len(mails))
		}
	}
}

// serveSMTP accepts one connection and any login. It has one reply for recipients at example.org, and one for the others.
func serveSMTP(t *testing.T, own, foreign string) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	go func() {
		conn, err := l.Accept()
		if err != nil {
			return
		}
		defer conn.Close()
		fmt.Fprint(conn, "220 ready\r\n")
		replies := map[string]string{"EHLO": "250-hello\r\n250 AUTH CRAM-MD5", "AUTH": "235 ok", "MAIL": "250 ok", "RCPT": foreign, "RSET": "250 ok", "QUIT": "221 bye"}
		for lines := bufio.NewScanner(conn); lines.Scan(); {
			verb, _, _ := strings.Cut(lines.Text(), " ")
			reply := replies[verb]
			if verb == "RCPT" && strings.Contains(lines.Text(), "@example.org") {
				reply = own
			}
			if fmt.Fprint(conn, reply+"\r\n"); strings.HasSuffix(reply, "bye") {
				return
			}
		}
	}()
	return l.Addr().String()
}

func TestMailFindingSaysWhatWasTested(t *testing.T) {
	const accepted, plain, untested = "250 ok", "550 no such user", "relaying to other domains is not tested"
	for _, row := range []struct{ user, own, foreign, grade, want, not string }{
		{"", accepted, accepted, "ok", "a recipient at another domain", untested},
		{"", plain, accepted, "ok", "refuses only test recipients (noreply@example.org: 550", untested},
		{"", accepted, "450 4.1.2 domain not found", "ok", untested, "a recipient at another domain"},
		{"", "550 5.1.1 bye", accepted, "ok", untested, "example.invalid"},
		{"", accepted, "550 relay not permitted", "warn", "set mail.user", untested},
		{"meet", plain, plain, "ok", untested, "mail.user"},
		{"meet", accepted, "550 5.7.1 denied", "warn", "refuses the test recipient invitee@example.invalid", "mail.user"},
	} {
		c := &checkup{cfg: config.Default()}
		m := &c.cfg.Mail
		m.Server, m.Security, m.From, m.User = serveSMTP(t, row.own, row.foreign), notify.Plain, "noreply@example.org", row.user
		got := fmt.Sprint(checkMail(t.Context(), c))
		if contains(t, got, "mail.server "+row.grade, row.want); strings.Contains(got, row.not) {
			t.Errorf("the finding has %q: %s", row.not, got)
		}
	}
}
