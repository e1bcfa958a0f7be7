package spreed

import (
	"context"
	"strconv"
	"strings"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/gate"
	"dragoman/dialects"
)

// verifyLogin checks that a user's login is not revoked. issued is zero if it is unknown.
func (s *server) verifyLogin(ctx context.Context, user string, issued time.Time) error {
	_, err := s.env.VerifyLogin(ctx, gate.Login{User: bridge.UserID(userPrefix + user), Issued: issued})
	return err
}

// resumeClaim reads the request's resume token. A user's token counts as unknown when its login
// is no longer valid: the client then gets a new session and authenticates again.
func (h *connHandler) resumeClaim(ctx context.Context) (who resumeClaims, known bool, err error) {
	who, known = h.tokens.openClaim(h.conn.Request.URL.Query().Get("t"), time.Now())
	if !known || who.user == "" {
		return who, known, nil
	}
	if user := h.handshakeUser(h.conn.Request); user != "" && user != who.user {
		return resumeClaims{}, false, nil
	}
	if !h.cfg.Users.Enabled || time.Since(who.issued) > h.cfg.Users.LoginLife {
		h.conn.Log.Info("resumption refused: users are disabled, or the login is older than dialects.spreed.users.login_life")
		return resumeClaims{}, false, nil
	}
	err = h.verifyLogin(ctx, who.user, who.issued)
	if bridge.CodeOf(err) == bridge.Unauthenticated {
		return resumeClaims{}, false, nil
	}
	return who, err == nil, err
}

// resumeToken returns a new resume token.
func (h *connHandler) resumeToken() string {
	if h.dated.IsZero() || h.meeting != nil {
		h.dated = time.Now()
	}
	c := h.claims()
	return h.tokens.sealClaim(c, c.issued)
}

// watchLogin closes the connection when the user's login is revoked.
func (h *connHandler) watchLogin() {
	h.conn.WatchLogin(gate.Login{User: h.userID(), Issued: h.loggedIn}, func(context.Context) error {
		return &dialects.Hangup{Reason: dialects.RevokedReason}
	})
}

// verifyProof checks that the credential in a login request is not revoked. A proxy's header and
// a client certificate authenticate the request itself; a useridcombo is a stored token.
func (s *server) verifyProof(ctx context.Context, user string, p sessionProof) error {
	if s.cfg.Users.Mode != modeSecret {
		return nil
	}
	return s.verifyLogin(ctx, user, s.comboIssued(user, p.Combo))
}

// originalComboLife is the comboLife of the original server, which is the longer one.
const originalComboLife = 372 * 24 * time.Hour

// comboIssued returns the earliest time at which a registration can have issued a useridcombo. It returns zero for one
// signed by an embedding web application, which has only an expiry time.
func (s *server) comboIssued(user, useridcombo string) time.Time {
	id, inRealm := strings.CutSuffix(user, "@"+s.cfg.Users.Realm)
	until, _, _ := strings.Cut(useridcombo, ":")
	expires, err := strconv.ParseInt(until, 10, 64)
	if err != nil || !inRealm || new(bridge.UUID).UnmarshalText([]byte(id)) != nil {
		return time.Time{}
	}
	return time.Unix(expires, 0).Add(-originalComboLife)
}
