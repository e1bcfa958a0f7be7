package notify

import (
	"context"
	"time"
)

// reachTime is the timeout for each server reply during Reach.
const reachTime = 10 * time.Second

// Reach checks the mail settings: it connects, negotiates TLS and authenticates, but sends no mail.
func Reach(ctx context.Context, cfg Config) error {
	cfg.Timeout = min(cfg.Timeout, reachTime)
	m := &Mailer{cfg: cfg, sessionCtx: ctx}
	s, err := m.connect()
	if err == nil {
		s.quit()
	}
	return err
}
