package doctor

import (
	"context"

	"dragoman/bridge/notify"
)

// checkMail takes the steps of a delivery, up to the mail's data unless the operator has named a recipient.
func checkMail(ctx context.Context, c *checkup) []Finding {
	const what, fix = "mail.server", "set mail.user and mail.password, or correct mail.from or mail.hello"
	server := c.cfg.Mail.Server
	switch {
	case server == "" && c.mailTo != "":
		return []Finding{{what, "fail", "not set, so no test mail was sent", "set mail.server and mail.from"}}
	case server == "":
		return nil
	}
	got, err := notify.Reach(ctx, c.cfg.Mail, notify.ReachOptions{To: c.mailTo, Roots: c.roots})
	accepts := server + " accepts the SMTP connection"
	if got.Mechanism != "" {
		accepts += " and the login with " + got.Mechanism
	}
	switch {
	case err != nil:
		return []Finding{{what, "fail", server + ": SMTP connection or login failed: " + err.Error(), "start the mail server, or correct mail.server, mail.security, mail.user and mail.password"}}
	case got.Refusal != nil && c.mailTo != "":
		return []Finding{{what, "fail", accepts + ", but the test mail failed: " + got.Refusal.Error(), "check --mail-to; " + fix}}
	case got.Refusal != nil: // the server may still accept the site's real invitees
		return []Finding{{what, "warn", accepts + ", but refuses mail " + got.Refusal.Error(), fix + "; --mail-to tests a real address"}}
	case c.mailTo != "":
		return []Finding{{what, "ok", accepts + ", and has accepted a test mail to " + c.mailTo, ""}}
	}
	return []Finding{{what, "ok", accepts + "; delivery is not tested without --mail-to", ""}}
}
