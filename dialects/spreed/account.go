package spreed

import (
	"context"
	"time"

	"dragoman/bridge"
	"dragoman/dialects/spreed/wire"
)

// userPrefix distinguishes this dialect's user ids from those of other dialects.
const userPrefix = "spreed:"

// userID returns the ID of the user's login, or "" for an anonymous session.
func (h *connHandler) userID() bridge.UserID {
	if h.user == "" {
		return ""
	}
	return bridge.UserID(userPrefix + h.user)
}

// onAuthentication authenticates the session as a user (PROTOCOL.md 5.9). It cannot be undone.
func (h *connHandler) onAuthentication(ctx context.Context, r wire.Request) error {
	switch {
	case r.Authentication == nil || r.Authentication.Authentication == nil:
		return h.reply(r.Iid, newError(codeBadRequest, "the request has no Userid and Nonce"))
	case h.user != "":
		return h.reply(r.Iid, newError(codeAuthenticated, "this session is already authenticated"))
	}
	p := r.Authentication.Authentication
	if p.Userid == "" || !h.nonce.matches(p.Nonce, p.Userid, time.Now()) {
		return h.reply(r.Iid, newError(codeBadSession, "the nonce is invalid or has expired"))
	}
	if err := h.verifyLogin(ctx, p.Userid, h.nonce.made); err != nil {
		return h.reply(r.Iid, newError(codeBadSession, bridge.MessageOf(err)))
	}
	h.user, h.loggedIn, h.nonce = p.Userid, h.nonce.made, nonce{}
	h.watchLogin()
	h.rev++
	h.broadcastRev = h.rev
	h.counts.users.Add(1)
	h.joinUserIndex(ctx)
	if err := h.reply(r.Iid, h.selfDocument()); err != nil {
		return err
	}
	return h.shareStatus(ctx)
}
