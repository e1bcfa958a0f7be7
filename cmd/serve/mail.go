package serve

import (
	"context"

	"dragoman/bridge/notify"
	"dragoman/bridge/persist"
)

// Dialects find these by type assertions.
var (
	_ persist.Addressed = (*notify.Mailer)(nil)
	_ persist.Staging   = (*notify.Mailer)(nil)
	_ persist.Budgeted  = (*notify.Mailer)(nil)
	_ persist.Tracking  = (*notify.Mailer)(nil)
)

// startMail starts the mailer, if a mail server is configured.
func startMail(_ context.Context, s *Server) error {
	if s.cfg.Mail.Server == "" {
		return nil
	}
	m := notify.New(s.cfg.Mail, s.db.Mails(), notify.Options{
		Log: s.log.With("part", "mail"), Attempted: s.tracer.Mail, Budget: s.budgets.mails, Cancellations: s.budgets.cancellations,
		Dial: s.network.Dial,
	})
	s.mailer = m
	s.life.onClose(func(context.Context) error {
		m.Close() // the next process sends any mail that is still queued
		return nil
	})
	export(s.metrics, mailMetrics(), m.Stats)
	return nil
}
