package serve

import (
	"context"
	"log/slog"
	"net/http"
	"time"

	"golang.org/x/time/rate"

	"dragoman/bridge"
	"dragoman/bridge/gate"
	"dragoman/config"
	"dragoman/dialects/transcript/tap"
)

// auth verifies users' tokens and rate-limits logins.
type auth struct {
	login   bridge.Identity
	gate    bridge.Gate
	limiter *loggingLimiter // nil in development mode
}

func newAuth(e *env, taps *tap.Hub) (*auth, error) {
	a := &auth{login: gate.DevIdentity{}, gate: gate.AllowAll{}}
	if !e.cfg.Dev {
		a.limiter = &loggingLimiter{gate.NewLoginLimiter(gate.AllowAll{}, gate.LoginLimiterConfig(e.cfg.Brake)), e.log, taps, &rate.Sometimes{Interval: time.Second}}
		a.login, a.gate = gate.DenyAll{}, a.limiter
		export(e.metrics, brakeMetrics(), a.limiter.Stats)
	}
	if e.cfg.OIDC.Issuer != "" {
		oidc, err := newOIDC(e.cfg, e.httpTransport(), e.log)
		if err != nil {
			return nil, err
		}
		a.login = oidc
		export(e.metrics, oidcMetrics(), oidc.Stats)
	}
	return a, nil
}

func newOIDC(cfg config.Config, transport http.RoundTripper, log *slog.Logger) (*gate.OIDC, error) {
	o := cfg.OIDC
	var required []string // nil selects the default claims
	if len(o.Required) > 0 {
		required = o.Required
	}
	return gate.NewOIDC(gate.OIDCConfig{
		Issuer: o.Issuer, Name: o.Name, ClientIDs: o.ClientIDs, Audience: o.Audience, Required: required, TrustMail: o.TrustMail,
		HostClaim: o.HostClaim, HostValues: o.HostValues, Transport: transport,
		IntrospectID: o.IntrospectID, IntrospectSecret: o.IntrospectSecret, Skew: o.Skew, Timeout: o.Timeout, Log: log,
	})
}

// loggingLimiter wraps the login rate limiter and logs each refused login in a format that fail2ban can parse
// (config/deploy/fail2ban).
type loggingLimiter struct {
	*gate.LoginLimiter
	log        *slog.Logger
	taps       *tap.Hub
	tokenLines *rate.Sometimes
}

var (
	_ bridge.Gate         = loggingLimiter{}
	_ bridge.LoginLimiter = loggingLimiter{}
)

// Admit implements bridge.Gate.
func (l loggingLimiter) Admit(ctx context.Context, c bridge.Credentials) (bridge.Principal, error) {
	g, err := l.LoginLimiter.Admit(ctx, c)
	switch bridge.CodeOf(err) {
	case bridge.Unauthenticated, bridge.WrongSecret, bridge.TooMany:
		l.logRefusal(c)
	}
	return g, err
}

// Failed implements bridge.Gate.
func (l loggingLimiter) Failed(c bridge.Credentials) {
	l.LoginLimiter.Failed(c)
	l.logRefusal(c)
}

// Try implements bridge.LoginLimiter.
func (l loggingLimiter) Try(c bridge.Credentials) error {
	err := l.LoginLimiter.Try(c)
	if err != nil {
		l.logRefusal(c)
	}
	return err
}

// logRefusal logs the address first, so that no client-controlled text precedes it. The filter matches only warnings: a
// client that retries a stale token must not get its address blocked.
func (l loggingLimiter) logRefusal(c bridge.Credentials) {
	fields := []any{"remote", c.Remote.String(), "dialect", c.Dialect, "user", c.User, "room", string(c.Room)}
	if c.Unguessable {
		l.tokenLines.Do(func() { l.log.Info("log-in refused", fields...) })
	} else {
		l.log.Warn("log-in refused", fields...)
	}
	l.taps.Failed(c.Dialect, c.Remote, c.User, c.Room, tap.LoginRefused)
}
