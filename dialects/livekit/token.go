package livekit

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"strings"
	"time"

	"github.com/golang-jwt/jwt/v5"
	"github.com/livekit/protocol/auth"

	"dragoman/bridge"
	"dragoman/dialects"
	"dragoman/dialects/livekit/egress"
)

// accessToken is a verified LiveKit access token.
type accessToken struct {
	*auth.ClaimGrants
	key       Key
	expires   time.Time
	refreshed bool      // this server has signed it for a reconnect
	joined    time.Time // of the membership for which it was refreshed; may be zero
	origin    string    // a hash of the first token of this chain of refreshes
	stored    storedClaim

	issued       time.Time // issue time of the application's token; a refresh keeps it
	claimedIssue time.Time // the same as the token states it; may be zero or in the future
	refreshUntil time.Time // see Config.LoginLife
}

// authenticate verifies the request's token, which is in the Authorization header or, from browsers, in the query
// (PROTOCOL.md 3). A bad signature is reported as a failed login; an expired token is not.
func (srv *server) authenticate(ctx context.Context, r *http.Request) (accessToken, error) {
	token := tokenOf(r)
	tok, err := srv.verifyToken(token)
	who := bridge.Credentials{Dialect: Name, Remote: dialects.Remote(r), Secret: bridge.Secret(token), Unguessable: true}
	// The signature is verified before the times, so neither of these is a failed login.
	late, early := errors.Is(err, jwt.ErrTokenExpired), errors.Is(err, jwt.ErrTokenNotValidYet)
	switch e := bridge.VerifySecret(ctx, srv.env.Gate, who, err == nil || late || early); bridge.CodeOf(e) {
	case 0:
	case bridge.Unauthenticated:
		return tok, bridge.Errorf(bridge.Unauthenticated, "the request has no token")
	case bridge.WrongSecret:
		return tok, &bridge.Error{Code: bridge.Unauthenticated, Msg: "the token is not signed with a key of this server", Err: err}
	default:
		return tok, e
	}
	if late {
		return tok, bridge.Errorf(bridge.Unauthenticated, "the token has expired")
	}
	if early {
		return tok, bridge.Errorf(bridge.Unauthenticated, "the token is not valid yet: check its nbf claim and the clocks of its issuer and this server")
	}
	return srv.verifyLogin(ctx, tok)
}

func tokenOf(r *http.Request) string {
	if token, ok := strings.CutPrefix(r.Header.Get("Authorization"), "Bearer "); ok {
		return token
	}
	return r.FormValue("access_token")
}

// tokenClaims are the claims of an access token.
type tokenClaims struct {
	jwt.RegisteredClaims
	auth.ClaimGrants

	// An application may use the names of serverClaims for other types; see readServerClaims.
	Refreshed json.RawMessage `json:"refreshed"`
	Stored    json.RawMessage `json:"stored"`
}

// tokenParser has the rules of auth.APIKeyTokenVerifier, which decodes each token twice.
var tokenParser = jwt.NewParser(jwt.WithValidMethods([]string{jwt.SigningMethodHS256.Alg()}), jwt.WithLeeway(time.Minute), jwt.WithExpirationRequired())

// parseToken verifies a token with the key of its issuer.
func (srv *server) parseToken(token string) (claims *tokenClaims, key Key, err error) {
	claims = &tokenClaims{}
	_, err = tokenParser.ParseWithClaims(token, claims, func(*jwt.Token) (any, error) {
		var known bool
		if key, known = srv.keys.find(claims.Issuer); !known || key.Secret == "" {
			return nil, errors.New("unknown API key")
		}
		return []byte(key.Secret), nil
	})
	claims.Identity = cmp.Or(claims.Subject, claims.ID)
	return claims, key, err
}

// verifyToken checks a token's signature and validity period.
func (srv *server) verifyToken(token string) (tok accessToken, err error) {
	claims, key, err := srv.parseToken(token)
	if err != nil {
		return tok, err
	}
	registered := &claims.RegisteredClaims
	tok = accessToken{ClaimGrants: &claims.ClaimGrants, key: key, issued: issueTime(registered)}
	var own serverClaims
	if claims.Refreshed != nil || claims.Stored != nil {
		own = readServerClaims(token)
	}
	signed := token[:strings.LastIndexByte(token, '.')+1] // the signature has many valid spellings
	tok.refreshed, tok.stored, tok.origin = own.Refreshed, own.Stored, shortHash(signed+string(key.Secret))
	if own.Refreshed {
		tok.joined, tok.origin = own.Joined, cmp.Or(own.Origin, tok.origin)
	}
	if tok.refreshed && registered.NotBefore != nil && time.Since(registered.NotBefore.Time) > bridge.EndLife {
		return accessToken{}, jwt.ErrTokenExpired
	}
	if registered.ExpiresAt != nil {
		tok.expires = registered.ExpiresAt.Time
	}
	if tok.Video == nil {
		tok.Video = &auth.VideoGrant{}
	}
	return tok, nil
}

// refreshTime is the interval between token refreshes, and half the lifetime of a refreshed token (PROTOCOL.md 3).
const refreshTime = 5 * time.Minute

// currentGrants returns the participant's current name, metadata, attributes and grants, and the original room
// configuration.
func (tok accessToken) currentGrants(m *member, grant *auth.VideoGrant, federates bool) *auth.ClaimGrants {
	who := m.view()
	attributes := who.attributes()
	if !federates {
		delete(attributes, attrCluster) // the client may have set this attribute itself; it must not be signed
	}
	return auth.NewAccessToken(tok.key.Key, string(tok.key.Secret)).SetIdentity(tok.Identity).SetName(who.name).SetMetadata(who.metadata).
		SetAttributes(attributes).SetKind(tok.GetParticipantKind()).SetVideoGrant(grant).
		SetRoomConfig(egress.WithoutStreamKeys(tok.GetRoomConfiguration())).GetGrants()
}

// roleOf maps a token's grants to a room role (PROTOCOL.md 18.1).
func roleOf(g *auth.VideoGrant) bridge.Role {
	switch {
	case g.RoomAdmin:
		return bridge.Moderator
	case tokenPermission(g).GetCanPublish():
		return bridge.Speaker
	}
	return bridge.Listener
}
