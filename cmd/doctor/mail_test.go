package doctor

import (
	"fmt"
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
