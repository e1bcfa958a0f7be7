package serve

import (
	"context"
	"log/slog"

	"dragoman/bridge"
	"dragoman/bridge/gate"
	"dragoman/e2e/transcript/tap"
)

// refusals is the brake against those who guess, with a line in the log for each secret that
// did not hold: one that programs like fail2ban can read (config/deploy/fail2ban).
type refusals struct {
	*gate.LoginLimiter
	log  *slog.Logger
	taps *tap.Hub
}

var (
	_ bridge.Gate         = refusals{}
	_ bridge.LoginLimiter = refusals{}
)

// Admit implements bridge.Gate.
func (r refusals) Admit(ctx context.Context, c bridge.Credentials) (bridge.Grant, error) {
	g, err := r.LoginLimiter.Admit(ctx, c)
	switch bridge.CodeOf(err) {
	case bridge.Unauthenticated, bridge.WrongSecret, bridge.TooMany:
		r.note(c)
	}
	return g, err
}

// Failed implements bridge.Gate.
func (r refusals) Failed(c bridge.Credentials) {
	r.LoginLimiter.Failed(c)
	r.note(c)
}

// Try implements bridge.Brake.
func (r refusals) Try(c bridge.Credentials) error {
	err := r.LoginLimiter.Try(c)
	if err != nil {
		r.note(c)
	}
	return err
}

// note begins with the address, so that nothing that a client chooses stands before it.
func (r refusals) note(c bridge.Credentials) {
	r.log.Warn("log-in refused", "remote", c.Remote.String(), "dialect", c.Dialect, "user", c.User, "room", string(c.Room))
	r.taps.Failed(c.Dialect, c.Remote, c.User, c.Room, "log-in refused")
}
