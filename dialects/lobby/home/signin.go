package home

import (
	"context"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/gate"
	"dragoman/bridge/persist"
	"dragoman/dialects"
)

func (s *Server) signInByPassword(ctx context.Context, r *request) (any, error) {
	var form struct{ User, Password string }
	switch err := r.decode(&form); {
	case err != nil:
		return nil, err
	case s.cfg.Passwords == nil:
		return nil, bridge.Errorf(bridge.Forbidden, "cannot sign in: this server has no accounts with passwords")
	case form.User == "" || form.Password == "" || len(form.User) > bridge.MaxName:
		return nil, bridge.Errorf(bridge.Unauthenticated, "the user or the password is wrong")
	}
	form.User = gate.ResolveLogin(s.cfg.Passwords, form.User)
	r.user.Stamp = s.passwordStamp(form.User) // before the check, so that a concurrent change ends the session
	file, _ := s.cfg.Passwords.(*gate.Users)
	r.user.loginStamp = file.Stamp(form.User)
	c := bridge.Credentials{Dialect: s.cfg.PasswordDialect, Remote: dialects.Remote(r.Request), User: form.User, Secret: bridge.Secret(form.Password)}
	issued := time.Now()
	p, err := s.checkPassword(ctx, c)
	if err != nil {
		return nil, err
	}
	if p.Role != bridge.NoRole && p.Role != bridge.Moderator {
		return nil, bridge.Errorf(bridge.Forbidden, "cannot sign in: your account may not moderate meetings").WithReason("refusal.noHostAccount")
	}
	r.user.setProfile(p, c.User)
	return nil, s.signIn(ctx, r, gate.AuthResult{Principal: p}, issued)
}

// checkPassword verifies a password within the login rate limit.
func (s *Server) checkPassword(ctx context.Context, c bridge.Credentials) (bridge.Principal, error) {
	if s.cfg.Limiter == nil {
		return s.cfg.Passwords.Admit(ctx, c)
	}
	attempt := c
	attempt.Dialect = dialectName
	if err := s.cfg.Limiter.Try(attempt); err != nil {
		return bridge.Principal{}, err
	}
	p, err := s.cfg.Passwords.Admit(ctx, c)
	if bridge.CodeOf(err) == bridge.Unauthenticated {
		s.cfg.Limiter.Failed(attempt)
	} else if err == nil {
		s.cfg.Limiter.Opened(attempt)
	}
	return p, err
}

// signIn starts the session of an authenticated user, whose profile is in r.user.
func (s *Server) signIn(ctx context.Context, r *request, res gate.AuthResult, issued time.Time) error {
	// Sign-ins count separately, so that a user who has used the budget can still clean up.
	if err := s.cfg.Budget.Take(bridge.Creator{User: "sign-in " + res.User}); err != nil {
		return err
	}
	r.user.SignIn = gate.NewSignIn(res.User, issued, s.cfg.LoginLife).WithStamp(r.user.loginStamp)
	r.user.Host = res.Host
	if was, err := s.readSession(r.Request); err == nil && was.User == res.User {
		r.user.First = was.GrantID()
	}
	_, err := s.env.Store.Accounts().LogIn(ctx, s.accountOf(r.user, res.Principal))
	if err == nil && isOIDCUser(res.User) {
		err = s.cfg.Recheck.Enroll(ctx, &r.user.SignIn, res.RefreshToken)
	}
	if err != nil {
		return err
	}
	s.Counts.SignIns.Add(1)
	s.env.Log.Info("signed in", "remote", dialects.Remote(r.Request).String(), "user", string(res.User))
	return s.setSession(r, r.user)
}

// accountOf returns the account to store. If there is an identity provider, only its accounts have verified addresses:
// k3k invites the account that has an address, and its users cannot log in to any other.
func (s *Server) accountOf(u session, p bridge.Principal) persist.Account {
	a := persist.Account{User: u.User, Name: u.Name, Until: p.Expires}
	if !isOIDCUser(u.User) {
		_, issuer := s.env.Login.Issuer()
		a.Mail, a.MailVerified = u.Mail, u.Mail != "" && issuer == ""
		return a
	}
	a.Profile = *p.Profile
	a.First, a.Last, a.Nickname = bridge.SingleLine(a.First), bridge.SingleLine(a.Last), bridge.SingleLine(a.Nickname)
	return a
}
