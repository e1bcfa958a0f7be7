package serve

import (
	"errors"
	"fmt"
	"slices"

	"dragoman/bridge"
	"dragoman/bridge/gate"
	"dragoman/dialects"
	"dragoman/dialects/asn"
	"dragoman/dialects/lobby/home"
	"dragoman/dialects/nkmedia"
)

// newHome returns the lobby's home page. Without a source of accounts, it refuses every sign-in.
func newHome(s *Server, shared dialects.Env) (_ *home.Server, err error) {
	l := s.cfg.Lobby
	c := home.Config{
		Env: s.dialects.completeEnv(shared), Budget: s.budgets.changes, ListRooms: s.db.ListUnscheduledRooms, PruneLinks: s.db.PruneInvites,
		LoginLife: l.LoginLife, MaxRooms: l.MaxRooms, MaxLinks: l.MaxLinks,
	}
	c.Env.Outside, c.Env.Log = s.dialects.publicEndpoints(enabledDialect{}), s.log.With("dialect", "lobby")
	if c.Passwords, c.PasswordDialect, err = s.dialects.openLobbyPasswords(); err != nil {
		return nil, err
	}
	if issuer, ok := s.auth.login.(*gate.OIDC); ok && l.SignIn && l.ClientID != "" {
		c.OIDC = &gate.CodeClient{Issuer: issuer, ID: l.ClientID, Secret: l.ClientSecret}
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
	a, n, l := asn.DefaultConfig(), nkmedia.DefaultConfig(), set.cfg.Lobby
	err = errors.Join(set.decodeIfEnabled(asn.Name, &a), set.decodeIfEnabled(nkmedia.Name, &n))
	switch {
	case err != nil || !l.Enabled || !l.SignIn:
	case l.UserFile != "":
		if g, err = gate.NewUsers(l.UserFile, set.log); err != nil {
			err = fmt.Errorf("lobby.user_file: %w", err)
		}
	case a.UserFile != "":
		g, err = gate.NewUsers(a.UserFile, set.log)
	case a.Callback != "":
		dialect = asn.Name
		g, err = gate.NewCallback(gate.CallbackConfig{URL: a.Callback, Secret: a.CallbackSecret, Timeout: a.CallbackTimeout})
	case n.UserFile != "":
		g, err = gate.NewUsers(n.UserFile, set.log)
	case n.Callback != "":
		dialect = nkmedia.Name
		g, err = gate.NewCallback(gate.CallbackConfig{URL: n.Callback, Secret: n.CallbackSecret, Timeout: n.CallbackTimeout})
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
func (set *dialectSet) calendarDomain() string {
	c := asn.DefaultConfig()
	_ = set.cfg.Section(asn.Name)(&c) // mounting the dialect reports the error
	return c.Domain
}

func homeMetrics() []metric[*home.Counts] {
	type c = *home.Counts
	return []metric[c]{
		newMetric(counter, "lobby_sign_ins_total", "Successful sign-ins on the lobby's home page.", func(s c) uint64 { return s.SignIns.Load() }),
		newMetric(counter, "lobby_limit_refused_total", "Rooms and links refused because of lobby.max_rooms or lobby.max_links.", func(s c) uint64 { return s.Limited.Load() }),
	}
}
