package serve

import (
	"context"
	"log/slog"

	"dragoman/bridge"
	"dragoman/bridge/gate"
	"dragoman/dialects/transcript/tap"
)

// loggingLimiter wraps the login rate limiter and logs each refused login in a format that fail2ban can parse
// (config/deploy/fail2ban).
type loggingLimiter struct {
	*gate.LoginLimiter
	log  *slog.Logger
	taps *tap.Hub
}

var (
	_ bridge.Gate         = loggingLimiter{}
	_ bridge.LoginLimiter = loggingLimiter{}
)

// Admit implements bridge.Gate.
func (r loggingLimiter) Admit(ctx context.Context, c bridge.Credentials) (bridge.Grant, error) {
	g, err := r.LoginLimiter.Admit(ctx, c)
	switch bridge.CodeOf(err) {
	case bridge.Unauthenticated, bridge.WrongSecret, bridge.TooMany:
		r.logRefusal(c)
	}
	return g, err
}

// Failed implements bridge.Gate.
func (r loggingLimiter) Failed(c bridge.Credentials) {
	r.LoginLimiter.Failed(c)
	r.logRefusal(c)
}

// Try implements bridge.LoginLimiter.
func (r loggingLimiter) Try(c bridge.Credentials) error {
	err := r.LoginLimiter.Try(c)
	if err != nil {
		r.logRefusal(c)
	}
	return err
}

// logRefusal logs the address first, so that no client-controlled text precedes it.
func (r loggingLimiter) logRefusal(c bridge.Credentials) {
	r.log.Warn("log-in refused", "remote", c.Remote.String(), "dialect", c.Dialect, "user", c.User, "room", string(c.Room))
	r.taps.Failed(c.Dialect, c.Remote, c.User, c.Room, "log-in refused")
}
