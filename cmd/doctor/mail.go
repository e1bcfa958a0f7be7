package doctor

import (
	"context"
	"strings"

	"dragoman/bridge/notify"
)

// checkMail takes the steps of a delivery, up to the mail's data unless the operator has named a recipient.
func checkMail(ctx context.Context, c *checkup) []Finding {
	const what = "mail.server"
	server := c.cfg.Mail.Server
	switch {
	case server == "" && c.mailTo != "":
		return []Finding{{what, "fail", "not set, so no test mail was sent", "set mail.server and mail.from"}}
	case server == "":
		return nil
	}
	got, err := notify.Reach(ctx, c.cfg.Mail, notify.ReachOptions{To: c.mailTo, Roots: c.roots})
	accepts, fix := server+" accepts the SMTP connection", "set mail.user and mail.password, or correct mail.from or mail.hello"
	if got.Mechanism != "" {
		accepts += " and the login with " + got.Mechanism
		fix = "correct mail.from or mail.hello, or allow this user to send such mail"
	}
	switch {
	case err != nil:
		return []Finding{{what, "fail", server + ": SMTP connection or login failed: " + err.Error(), "start the mail server, or correct mail.server, mail.security, mail.user and mail.password"}}
	case got.Refusal != nil && c.mailTo != "":
		return []Finding{{what, "fail", accepts + ", but the test mail failed: " + got.Refusal.Error(), "check --mail-to; " + fix}}
	case got.Refusal != nil: // the server may still accept the site's real invitees
		return []Finding{{what, "warn", accepts + ", but refuses " + got.Refusal.Error(), fix + "; --mail-to tests a real address"}}
	case c.mailTo != "":
		return []Finding{{what, "ok", accepts + ", and has accepted a test mail to " + c.mailTo, ""}}
	}
	return []Finding{{what, "ok", accepts + describeEnvelopes(got), ""}}
}

// describeEnvelopes says what the test recipients have shown, and what remains untested.
func describeEnvelopes(got notify.Reached) (text string) {
	if got.Relays {
		text = ", and a recipient at another domain"
	}
	var refusals []string
	for _, err := range got.Unknown {
		refusals = append(refusals, err.Error())
	}
	if len(refusals) > 0 {
		text += "; it refuses only test recipients (" + strings.Join(refusals, "; ") + ")"
	}
	if !got.Relays {
		return text + "; relaying to other domains is not tested, and delivery is not tested without --mail-to"
	}
	return text + "; delivery is not tested without --mail-to"
}
