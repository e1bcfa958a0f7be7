package home

import (
	"context"
	"encoding/json"
	"net/http"
	"strconv"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/gate"
	"dragoman/bridge/persist"
	"dragoman/dialects"
)

const (
	callbackPath   = root + "oidc/callback"
	verifierCookie = "dragoman-sign-in"
	verifierLife   = 30 * time.Minute // the time that a user has at the identity provider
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
	r.user.Stamp = s.passwordStamp(form.User) // before the check, so that a concurrent change ends the session
	c := bridge.Credentials{Dialect: s.cfg.PasswordDialect, Remote: dialects.Remote(r.Request), User: form.User, Secret: bridge.Secret(form.Password)}
	return nil, s.signIn(ctx, r, c, func() (bridge.Principal, error) { return s.cfg.Passwords.Admit(ctx, c) })
}

func (s *Server) redirectURI(r *http.Request) string {
	return s.env.Outside.Shared(r).JoinPath(callbackPath).String()
}

func (s *Server) startOIDC(w http.ResponseWriter, r *http.Request) {
	location, verifier, err := s.cfg.OIDC.Start(r.Context(), s.redirectURI(r))
	if err != nil {
		s.redirectToPage(w, r, err)
		return
	}
	s.setCookie(&request{Request: r, w: w}, verifierCookie, string(verifier), verifierLife)
	http.Redirect(w, r, location, http.StatusSeeOther)
}

func (s *Server) finishOIDC(w http.ResponseWriter, q *http.Request) {
	r, verifier := &request{Request: q, w: w}, bridge.Secret(s.readCookie(q, verifierCookie))
	if verifier == "" { // any page can cause this request, so it must not count as a failed login
		s.redirectToPage(w, q, bridge.Errorf(bridge.Unauthenticated, "the browser has not started a sign-in"))
		return
	}
	s.setCookie(r, verifierCookie, "", 0)
	code := bridge.Secret(q.FormValue("code"))
	s.redirectToPage(w, q, s.signIn(q.Context(), r, bridge.Credentials{Remote: dialects.Remote(q), Secret: code}, func() (p bridge.Principal, err error) {
		p, r.refreshToken, err = s.cfg.OIDC.Finish(q.Context(), s.redirectURI(q), q.FormValue("state"), code, verifier)
		return p, err
	}))
}

// redirectToPage passes only the status of an error, so that a link cannot make the page show a stranger's text.
func (s *Server) redirectToPage(w http.ResponseWriter, r *http.Request, err error) {
	location := root
	if err != nil {
		s.env.Log.Info("sign-in with OpenID Connect failed", "err", err)
		location += "?failed=" + strconv.Itoa(statusOf(err))
	}
	http.Redirect(w, r, location, http.StatusSeeOther)
}

// signIn starts a session if verify accepts the credentials.
func (s *Server) signIn(ctx context.Context, r *request, c bridge.Credentials, verify func() (bridge.Principal, error)) error {
	issued := time.Now()
	p, err := s.limitLogin(c, verify)
	if err != nil {
		return err
	}
	if !mayHost(p) {
		return bridge.Errorf(bridge.Forbidden, "cannot sign in: your account may not moderate meetings")
	}
	r.user.SignIn = gate.NewSignIn(p.User, issued, s.cfg.LoginLife)
	r.user.setProfile(p, c.User)
	// Sign-ins count separately, so that a user who has used the budget can still clean up.
	if err := s.cfg.Budget.Take(bridge.Creator{User: "sign-in " + p.User}); err != nil {
		return err
	}
	if _, err := s.env.Store.Accounts().LogIn(ctx, s.accountOf(r.user, p, c.User != "")); err != nil {
		return err
	}
	if err := s.enroll(ctx, r, c); err != nil {
		return err
	}
	payload, err := json.Marshal(r.user)
	if err != nil {
		return err
	}
	s.setCookie(r, sessionCookie, s.signPayload(payload), s.cfg.LoginLife)
	s.Counts.SignIns.Add(1)
	s.env.Log.Info("signed in", "remote", c.Remote.String(), "user", string(p.User))
	return nil
}

// limitLogin applies the login rate limit to verify.
func (s *Server) limitLogin(c bridge.Credentials, verify func() (bridge.Principal, error)) (bridge.Principal, error) {
	if s.cfg.Limiter == nil {
		return verify()
	}
	c.Dialect = dialectName
	if err := s.cfg.Limiter.Try(c); err != nil {
		return bridge.Principal{}, err
	}
	p, err := verify()
	if bridge.CodeOf(err) == bridge.Unauthenticated {
		s.cfg.Limiter.Failed(c)
	} else if err == nil && c.User != "" { // an authorization code is valid only once
		s.cfg.Limiter.Opened(c)
	}
	return p, err
}

// accountOf returns the account to store. If there is an identity provider, only its accounts have verified addresses:
// k3k invites the account that has an address, and its users cannot log in to any other.
func (s *Server) accountOf(u session, p bridge.Principal, byPassword bool) persist.Account {
	a := persist.Account{User: u.User, Name: u.Name, Until: p.Expires}
	if byPassword {
		_, issuer := s.env.Login.Issuer()
		a.Mail, a.MailVerified = u.Mail, u.Mail != "" && issuer == ""
		return a
	}
	a.Profile = *p.Profile
	a.First, a.Last, a.Nickname = bridge.SingleLine(a.First), bridge.SingleLine(a.Last), bridge.SingleLine(a.Nickname)
	return a
}
