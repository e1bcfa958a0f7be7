package livekit

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/golang-jwt/jwt/v5"
	"github.com/livekit/protocol/auth"
	"github.com/livekit/protocol/livekit"

	"dragoman/bridge"
	"dragoman/bridge/gate"
	"dragoman/bridge/persist"
)

// issueTime returns a token's "iat", or else its "nbf". It is zero if the token has neither; some
// SDKs write 0.
func issueTime(c *jwt.RegisteredClaims) time.Time {
	for _, t := range []*jwt.NumericDate{c.IssuedAt, c.NotBefore} {
		if t != nil && t.Unix() > 0 {
			return t.Time
		}
	}
	return time.Time{}
}

// login returns the login that the token represents. A token without an identity has no user.
func (tok accessToken) login() gate.Login {
	if tok.Identity == "" {
		return gate.Login{}
	}
	return gate.Login{User: bridge.UserID("livekit:" + tok.Identity), Issued: tok.issued}
}

// roomGrant returns the grant that the token yields. All tokens of an identity have the same id, so that a participant
// keeps its attendance with a refreshed token or a rotated key. A token's expiry is checked with its signature.
func (tok accessToken) roomGrant(room bridge.RoomID, private bool) bridge.Grant {
	return bridge.Grant{
		ID: tokenGrantID(tok.Identity), Kind: bridge.GrantToken, Holder: tok.Identity,
		Issuer: bridge.KeyIssuer(tok.key.Key), Issued: tok.issued, Room: room, Private: private, Role: roleOf(tok.Video),
	}
}

func tokenGrantID(identity string) bridge.GrantID {
	return persist.GrantIDOf(bridge.GrantToken, bridge.Secret(identity))
}

// maxRevokeAhead bounds revoke_token_ts. A revocation cannot be undone, so a value in milliseconds would otherwise lock
// the identity out forever.
const maxRevokeAhead = 24 * time.Hour

// revokeTokens revokes an identity's tokens for a room that were issued before a Unix time.
func (srv *server) revokeTokens(ctx context.Context, room bridge.RoomID, identity string, before int64) error {
	if err := srv.rooms.CheckScope(ctx, room); err != nil {
		return err
	}
	before = min(before, time.Now().Add(maxRevokeAhead).Unix())
	return srv.env.Revocations.RevokeInRoom(ctx, bridge.Grant{ID: tokenGrantID(identity), Room: room}, time.Unix(before, 0))
}

// checkRevoked applies revokeTokens to a connect request. The room's own check sees neither the token of a resuming
// client, nor that a token has no issue time, nor the identity of a publish-only connection.
func (srv *server) checkRevoked(ctx context.Context, p connectParams) error {
	for _, identity := range slices.Compact([]string{p.Identity, p.roomIdentity()}) {
		id := gate.IDInRoom(bridge.Grant{ID: tokenGrantID(identity), Room: p.room})
		if err := srv.env.Revocations.CheckGrant(ctx, bridge.Grant{ID: id, Issued: p.claimedIssue}); err != nil {
			return err
		}
	}
	return nil
}

// issuerKey is the context key of the bridge.Grant.Issuer of the grants that a service call creates.
type issuerKey struct{}

func issuerOf(ctx context.Context) string {
	issuer, _ := ctx.Value(issuerKey{}).(string)
	return issuer
}

// verifyLogin refuses a revoked token, and sets how long a valid one may be refreshed.
func (srv *server) verifyLogin(ctx context.Context, tok accessToken) (accessToken, error) {
	l, err := srv.env.VerifyLogin(ctx, tok.login())
	tok.claimedIssue, tok.issued, tok.refreshUntil = tok.issued, l.Issued, l.Issued.Add(srv.cfg.LoginLife)
	return tok, err
}

// refreshedExpiry returns when a successor of the token expires, if it is signed now.
func (tok accessToken) refreshedExpiry() time.Time {
	expires := time.Now().Add(2 * refreshTime)
	if !tok.expires.IsZero() && expires.After(tok.refreshUntil) {
		expires = tok.refreshUntil
	}
	if tok.expires.After(expires) {
		expires = tok.expires
	}
	return expires
}

// serverClaims are the claims that this server adds to the tokens that it signs.
type serverClaims struct {
	Refreshed bool        `json:"refreshed,omitempty"`
	Joined    time.Time   `json:"joined,omitzero"`
	Origin    string      `json:"origin,omitempty"`
	Stored    storedClaim `json:"stored,omitzero"`
}

// signRefreshed signs the successor of a token. It keeps the original "iat", so that a refresh
// neither escapes a revocation nor extends Config.LoginLife.
func (tok accessToken) signRefreshed(grants *auth.ClaimGrants, expires time.Time) (string, error) {
	return tok.sign(grants, serverClaims{Refreshed: true, Joined: tok.joined.UTC(), Origin: tok.origin, Stored: tok.stored}, expires)
}

// sign signs a token that has the key, the identity and the issue time of tok.
func (tok accessToken) sign(grants *auth.ClaimGrants, own serverClaims, expires time.Time) (string, error) {
	claims := struct {
		jwt.RegisteredClaims
		*auth.ClaimGrants
		serverClaims
	}{jwt.RegisteredClaims{
		Issuer: tok.key.Key, Subject: tok.Identity,
		IssuedAt: jwt.NewNumericDate(tok.issued), NotBefore: jwt.NewNumericDate(time.Now()), ExpiresAt: jwt.NewNumericDate(expires),
	}, grants, own}
	return jwt.NewWithClaims(jwt.SigningMethodHS256, claims).SignedString([]byte(tok.key.Secret))
}

// readServerClaims reads a verified token. The result is zero if an application has used one of the names for another type.
func readServerClaims(token string) serverClaims {
	var claims struct {
		jwt.RegisteredClaims
		serverClaims
	}
	if _, _, err := jwt.NewParser().ParseUnverified(token, &claims); err != nil {
		return serverClaims{}
	}
	return claims.serverClaims
}

// watchLogin disconnects the client permanently when its token is revoked.
func (h *connHandler) watchLogin() {
	login := h.login()
	login.User = cmp.Or(h.person(), login.User)
	h.conn.WatchLogin(login, func(context.Context) error {
		return h.disconnect(livekit.DisconnectReason_PARTICIPANT_REMOVED, livekit.LeaveRequest_DISCONNECT)
	})
}
