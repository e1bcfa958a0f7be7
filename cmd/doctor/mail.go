package doctor

import (
	"context"

	"dragoman/bridge/notify"
)

// checkMail connects and logs in to the mail server, as the node does before it sends mail.
func checkMail(ctx context.Context, c *checkup) []Finding {
	const what = "mail.server"
	if c.cfg.Mail.Server == "" {
		return nil
	}
	if err := notify.Reach(ctx, c.cfg.Mail); err != nil {
		return []Finding{{what, "fail", c.cfg.Mail.Server + ": SMTP connection or login failed: " + err.Error(), "start the mail server, or correct mail.server, mail.security, mail.user and mail.password"}}
	}
	return []Finding{{what, "ok", c.cfg.Mail.Server + " accepts the SMTP connection", ""}}
}
