package meeting

import (
	"context"

	"dragoman/bridge"
)

// A visit's identity is decided at its first join, and its receipt carries that decision. Afterwards, the browser's cookie
// can only confirm the account: it may be that of the previous user, or of a sign-in in another tab.

// Reasons for the end of a visit. A page receives endSignedOut as endRevoked with a flag, which released pages ignore.
const (
	endRevoked   = "revoked"
	endSignedOut = "signed_out"
)

// continueIdentity limits h.signIn to the account of a reconnecting visit. It returns false if the visit's sign-in has ended.
func (h *connHandler) continueIdentity(ctx context.Context, was receipt) bool {
	joined := was.SignIn
	switch {
	case joined.Holder == "":
		h.signIn = bridge.Grant{}
		return true
	case joined.Holder != h.signIn.Holder:
		return false
	}
	return joined.Issuer == h.signIn.Issuer || !h.server.isRevoked(ctx, joined)
}

// identify sets the user of a join, and the grant of a room's owner or invitee.
func (h *connHandler) identify(req *bridge.JoinRequest) (err error) {
	if isAnonymousVisit := !req.Reconnects.IsZero() && h.signIn.Holder == ""; isAnonymousVisit {
		return nil
	}
	if req.User, req.Grant, err = h.server.FindAccount(h.conn.Request, req.Room); err != nil {
		return err
	}
	mayBePreviousUser := h.signIn.Expired() && req.Reconnects.IsZero()
	if req.User == "" && h.signIn.Holder != "" && !mayBePreviousUser {
		req.User, req.AsGuest = bridge.UserID(h.signIn.Holder), true
	}
	return nil
}

// bindSignIn makes h.signIn describe the account of a session, whatever cookie the browser has.
func (h *connHandler) bindSignIn(s *bridge.Session) {
	self := s.At.Self
	if string(self.User) != h.signIn.Holder {
		h.signIn = bridge.Grant{Holder: string(self.User)}
	}
	if self.AsGuest {
		s.BindSignIn(h.signIn)
	}
}

func (srv *Server) isRevoked(ctx context.Context, g bridge.Grant) bool {
	return bridge.CodeOf(srv.Env.Revocations.CheckGrant(ctx, g)) == bridge.Forbidden
}
