package serve

import (
	"context"
	"sync"

	"dragoman/bridge"
	"dragoman/bridge/notify"
	"dragoman/bridge/persist"
)

// lateMailer stands in for the mailer until the server starts, because dialects are mounted before anything runs.
type lateMailer struct {
	from   persist.Contact
	mu     sync.Mutex
	mailer *notify.Mailer
}

var (
	_ persist.Mailer    = (*lateMailer)(nil)
	_ persist.Addressed = (*lateMailer)(nil)
)

func newLateMailer(cfg notify.Config) *lateMailer { return &lateMailer{from: cfg.Sender()} }

// Address implements persist.Addressed.
func (l *lateMailer) Address() persist.Contact { return l.from }

// openMailer starts the mailer, if a mail server is configured.
func (s *Server) openMailer() {
	if s.mailer == nil {
		return
	}
	s.mailer.mu.Lock()
	defer s.mailer.mu.Unlock()
	s.mailer.mailer = notify.New(s.cfg.Mail, s.db.Mails(), notify.Options{Log: s.log.With("part", "mail"), Attempted: s.tracer.Load().mail})
}

func (l *lateMailer) current() *notify.Mailer {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.mailer
}

// Post implements persist.Mailer.
func (l *lateMailer) Post(ctx context.Context, mails []persist.Mail) []error {
	if m := l.current(); m != nil {
		return m.Post(ctx, mails)
	}
	errs := make([]error, len(mails))
	for i := range errs {
		errs[i] = bridge.Errorf(bridge.Unavailable, "cannot send mail yet: the server is starting")
	}
	return errs
}

// Close stops the mailer. The next process sends any mail that is still queued.
func (l *lateMailer) Close() error {
	if m := l.current(); m != nil {
		m.Close()
	}
	return nil
}

// mailStats returns the mailer's statistics, or false if there is no mailer.
func (s *Server) mailStats() (notify.Stats, bool) {
	if s.mailer == nil {
		return notify.Stats{}, false
	}
	m := s.mailer.current()
	if m == nil {
		return notify.Stats{}, false
	}
	return m.Stats(), true
}
