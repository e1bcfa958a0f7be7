package home

import (
	"context"
	"net/http"
	"strings"

	"dragoman/bridge"
	"dragoman/bridge/gate"
)

func isOIDCUser(user bridge.UserID) bool { return strings.HasPrefix(string(user), "oidc:") }

// checkedSignIn returns the sign-in for the Rechecker. Only a refresh token is checked, and never a stored
// callback password.
func (u *session) checkedSignIn() gate.SignIn {
	in := u.SignIn
	if !isOIDCUser(u.User) {
		in.Key = ""
	}
	return in
}

// erasePassword deletes a callback password that is stored for a session, and its key in the cookie.
func (s *Server) erasePassword(ctx context.Context, r *request, u session) {
	if u.Key == "" || isOIDCUser(u.User) {
		return
	}
	_ = s.cfg.Recheck.DeleteCredential(ctx, u.SignIn) // without the key it is unreadable, and it expires
	u.Key = ""
	_ = s.setSession(r, u) // it was decoded from JSON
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
		s.cfg.Recheck.Watch(ctx, u.checkedSignIn())
	}()
	return func() {
		cancel()
		<-done
	}
}
