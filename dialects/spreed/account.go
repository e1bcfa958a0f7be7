package spreed

import (
	"context"
	"time"

	"dragoman/bridge"
	"dragoman/dialects/spreed/wire"
)

// userPrefix distinguishes this dialect's user ids from those of other dialects.
const userPrefix = "spreed:"

// userID returns the user's id in the room model, or "" for an anonymous session.
func (s *connHandler) userID() bridge.UserID {
	if s.user == "" {
		return ""
	}
	return bridge.UserID(userPrefix + s.user)
}

// onAuthentication authenticates the session as a user (PROTOCOL.md 5.9). It cannot be undone.
func (s *connHandler) onAuthentication(ctx context.Context, r wire.Request) error {
	switch {
	case r.Authentication == nil || r.Authentication.Authentication == nil:
		return s.reply(r.Iid, newError(codeBadRequest, "the request has no Userid and Nonce"))
	case s.user != "":
		return s.reply(r.Iid, newError(codeAuthenticated, "this session is already authenticated"))
	}
	p := r.Authentication.Authentication
	if p.Userid == "" || !s.nonce.matches(p.Nonce, p.Userid, time.Now()) {
		return s.reply(r.Iid, newError(codeBadSession, "the nonce is invalid or has expired"))
	}
	if err := s.verifyLogin(ctx, p.Userid, s.nonce.made); err != nil {
		return s.reply(r.Iid, newError(codeBadSession, bridge.MessageOf(err)))
	}
	s.user, s.loggedIn, s.nonce = p.Userid, s.nonce.made, nonce{}
	s.watchLogin()
	s.rev++
	s.broadcastRev = s.rev
	s.counts.users.Add(1)
	s.joinUserIndex(ctx)
	if err := s.reply(r.Iid, s.selfDocument()); err != nil {
		return err
	}
	return s.shareStatus(ctx)
}
