package serve

import (
	"context"
	"fmt"
	"slices"

	"dragoman/bridge"
	"dragoman/bridge/gate"
	"dragoman/config"
	"dragoman/dialects"
	"dragoman/dialects/asn"
	"dragoman/dialects/lobby/home"
)

// newHome returns the lobby's home page. Without a source of accounts, it refuses every sign-in.
func newHome(s *Server, shared dialects.Env) (_ *home.Server, err error) {
	l := s.cfg.Lobby
	c := home.Config{
		Env: s.dialects.completeEnv(shared), Budget: s.budgets.changes, LoginLife: l.LoginLife,
	}
	c.Env.Outside, c.Env.Log = s.dialects.publicEndpoints(enabledDialect{}), s.log.With("dialect", "lobby")
	c.Recheck = gate.Rechecker{Interval: l.Recheck, Tickets: s.db.Tickets(), Leases: s.db.DB, Revocations: c.Env.Revocations, Log: c.Env.Log}
	if !l.SignIn && (l.UserFile != "" || l.ClientID != "") {
		s.log.Warn("lobby.user_file and lobby.client_id have no effect: set lobby.sign_in to true")
	}
	c.Limits, c.Room = s.dialects.homeLimits()
	c.Limits.ListUnscheduled, c.Limits.PruneInvites = s.db.ListUnscheduledRooms, s.db.PruneInvites
	if c.Passwords, c.PasswordDialect, err = s.dialects.openLobbyPasswords(); err != nil {
		return nil, err
	}
	if issuer, ok := s.auth.login.(*gate.OIDC); ok && l.SignIn && l.ClientID != "" {
		c.OIDC = &gate.CodeClient{Issuer: issuer, ID: l.ClientID, Secret: l.ClientSecret, Scopes: l.Scopes}
	}
	if _, ok := c.Passwords.(*gate.Callback); ok && c.OIDC == nil { // a stored refresh token looks like a password
		s.life.spawn(s.erasePasswords)
	}
	if s.auth.limiter != nil {
		c.Limiter = s.auth.limiter
	}
	page := home.New(c)
	export(s.metrics, homeMetrics(), func() *home.Counts { return &page.Counts })
	return page, nil
}

// openLobbyPasswords returns the gate for sign-ins, or nil, and the dialect that it is configured for. There is only one:
// two sources could give the same user ID to different persons.
func (set *dialectSet) openLobbyPasswords() (g bridge.Gate, dialect string, err error) {
	l := set.cfg.Lobby
	sources, err := ListAccounts(&set.cfg)
	first := slices.IndexFunc(sources, func(a DialectAccounts) bool { return a.UserFile != "" || a.Callback.URL != "" })
	switch {
	case err != nil || !l.Enabled || !l.SignIn:
	case l.UserFile != "":
		if g, err = gate.NewUsers(l.UserFile, set.log); err != nil {
			err = fmt.Errorf("lobby.user_file: %w", err)
		}
	case first >= 0 && sources[first].UserFile != "":
		g, err = gate.NewUsers(sources[first].UserFile, set.log)
	case first >= 0:
		dialect = sources[first].Dialect
		g, err = gate.NewCallback(sources[first].Callback)
	case set.cfg.Dev:
		g = gate.AllowAll{}
	}
	return g, dialect, err
}

func (set *dialectSet) decodeIfEnabled(dialect string, section any) error {
	if !slices.ContainsFunc(set.enabled, func(d enabledDialect) bool { return d.settings.Name == dialect }) {
		return nil
	}
	return set.cfg.Section(dialect)(section)
}

// calendarDomain returns dialects.asn.domain, also if asn is disabled: its meetings remain.
func calendarDomain(cfg *config.Config) string {
	c := asn.DefaultConfig()
	_ = cfg.Section(asn.Name)(&c) // mounting the dialect reports the error
	return c.Domain
}

func homeMetrics() []metric[*home.Counts] {
	type c = *home.Counts
	return []metric[c]{
		newMetric(counter, "lobby_sign_ins_total", "Successful sign-ins on the lobby's home page.", func(s c) uint64 { return s.SignIns.Load() }),
		newMetric(counter, "lobby_limit_refused_total", "Rooms, meetings and links refused on the lobby's home page because of a limit.", func(s c) uint64 { return s.Limited.Load() }),
	}
}

// erasePasswords erases the callback passwords that are stored with sign-ins.
func (s *Server) erasePasswords(ctx context.Context) {
	if err := s.db.EraseSignInCredentials(ctx); err != nil && ctx.Err() == nil {
		s.log.Warn("could not erase the passwords of earlier sign-ins; they expire after lobby.login_life", "err", err)
	}
}
