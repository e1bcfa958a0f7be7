package home

import (
	"context"
	"encoding/json"
	"net/http"
	"net/netip"
	"strings"

	"dragoman/bridge"
	"dragoman/bridge/gate"
)

// callbackLogin is the credential of a callback account. The callback has no other request than a login.
type callbackLogin struct {
	User     string     `json:"user"`
	Password string     `json:"password"`
	Remote   netip.Addr `json:"remote"`
}

func isOIDCUser(user bridge.UserID) bool { return strings.HasPrefix(string(user), "oidc:") }

func mayHost(p bridge.Principal) bool { return p.Role == bridge.NoRole || p.Role == bridge.Moderator }

// enroll stores the credential for confirmAccount. A user file needs none.
func (s *Server) enroll(ctx context.Context, r *request, c bridge.Credentials) error {
	if isOIDCUser(r.user.User) {
		return s.cfg.Recheck.Enroll(ctx, &r.user.SignIn, r.refreshToken)
	}
	if _, ok := s.cfg.Passwords.(*gate.Callback); !ok {
		return nil
	}
	login, err := json.Marshal(callbackLogin{c.User, string(c.Secret), c.Remote})
	if err != nil {
		return err
	}
	return s.cfg.Recheck.Enroll(ctx, &r.user.SignIn, bridge.Secret(login))
}

// confirmAccount is a gate.ConfirmFunc. It requires hasSource.
func (s *Server) confirmAccount(ctx context.Context, user bridge.UserID, credential bridge.Secret) (bridge.Secret, error) {
	if isOIDCUser(user) {
		return s.cfg.OIDC.Refresh(ctx, credential)
	}
	var l callbackLogin
	if err := json.Unmarshal([]byte(credential), &l); err != nil {
		return "", err
	}
	p, err := s.cfg.Passwords.Admit(ctx, bridge.Credentials{Dialect: s.cfg.PasswordDialect, Remote: l.Remote, User: l.User, Secret: bridge.Secret(l.Password)})
	if err == nil && (p.User != user || !mayHost(p)) {
		err = bridge.Errorf(bridge.Unauthenticated, "the login belongs to another user, or may no longer moderate")
	}
	return credential, err
}

// watchSession checks the account of a WebSocket's user until stop is called.
func (s *Server) watchSession(r *http.Request) (stop func()) {
	if r.Header.Get("Upgrade") == "" {
		return func() {}
	}
	u, err := s.readSession(r)
	if err != nil {
		return func() {}
	}
	ctx, cancel := context.WithCancel(r.Context())
	done := make(chan struct{})
	go func() {
		defer close(done)
		s.cfg.Recheck.Watch(ctx, u.SignIn)
	}()
	return func() {
		cancel()
		<-done
	}
}
