package asn

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"errors"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"

	"dragoman/bridge"
	"dragoman/bridge/gate"
	"dragoman/bridge/persist"
	"dragoman/bridge/schedule/mail"
	"dragoman/dialects"
)

// Claims is the content of a token: a user, and optionally a conference that the user moderates
// (PROTOCOL.md 3500).
type Claims struct {
	User       bridge.UserID `json:"sub"`
	Login      string        `json:"preferred_username,omitempty"`
	Name       string        `json:"name,omitempty"`
	Mail       string        `json:"email,omitempty"`
	Conference bridge.RoomID `json:"conference,omitempty"`   // empty: valid for all conferences that the user organizes or moderates
	Requested  bool          `json:"requested,omitempty"`    // the user, not the operator, has bound the token to Conference
	AuthTime   int64         `json:"auth_time_ms,omitempty"` // Unix milliseconds of the login; renewal keeps it. 0: same as Issued
	Issuer     string        `json:"iss"`
	Issued     int64         `json:"iat"` // seconds
	Expires    int64         `json:"exp"` // seconds

	Host  gate.HostVerdict `json:"host,omitzero"`   // of the login; renewal keeps it
	Stamp string           `json:"stamp,omitempty"` // see gate.Login.Stamp
}

// grant returns the grant of a token that the operator or the third party has bound to a conference. Any other token is
// only a login. The grant has no kind, because the token does not replace the passwords of other dialects' rooms.
func (c Claims) grant() bridge.Grant {
	if c.Conference == "" || c.Requested {
		return bridge.Grant{}
	}
	g := bridge.Grant{
		ID:     persist.GrantIDOf(bridge.GrantToken, bridge.Secret(marshal(c))), // a bearer can change the token's encoding
		Holder: string(c.User), Issuer: Name + ":" + c.Issuer, Room: c.Conference, Expires: time.Unix(c.Expires, 0),
	}
	if at := c.account().AuthTime; at != 0 {
		g.Issued = time.UnixMilli(at)
	}
	if c.isThirdParty() {
		g.Expires = g.Expires.Add(gate.DefaultSkew)
	}
	return g
}

// errExpired marks a token that is authentic but has expired.
var errExpired = errors.New("expired")

// issuer is the iss claim of every token, so that other data signed with the key is not accepted as a token.
const issuer = "dragoman/asn"

// tokenKey returns the signing key of tokens. It is the same on all nodes of a cluster.
func tokenKey(ids dialects.IDs) []byte { return ids.Key("asn-token") }

// MakeToken returns a JWT (RFC 7519) signed with HMAC-SHA256 that expires after life. Its bearer has the user's
// rights. If Mail is empty and Login is a mail address, Login is used, as for password logins.
func MakeToken(ids dialects.IDs, c Claims, life time.Duration) (bridge.Secret, error) {
	if c.Mail == "" && mail.IsAddress(c.Login) {
		c.Mail = c.Login
	}
	s, err := jose.NewSigner(jose.SigningKey{Algorithm: jose.HS256, Key: tokenKey(ids)}, (&jose.SignerOptions{}).WithType("JWT"))
	if err != nil {
		return "", err
	}
	now := time.Now()
	c.Issuer, c.Issued, c.Expires = issuer, now.Unix(), now.Add(life).Unix()
	c.AuthTime = cmp.Or(c.AuthTime, now.UnixMilli())
	text, err := jwt.Signed(s).Claims(c).Serialize()
	return bridge.Secret(text), err
}

// readToken verifies a token and returns its claims. It returns Unauthenticated if the token is invalid or has
// expired.
func readToken(ids dialects.IDs, token bridge.Secret) (c Claims, err error) {
	bad := bridge.Errorf(bridge.Unauthenticated, "the token is invalid")
	t, err := jwt.ParseSigned(string(token), []jose.SignatureAlgorithm{jose.HS256})
	if err != nil {
		return c, bad
	}
	var raw json.RawMessage
	if err := t.Claims(tokenKey(ids), &raw); err != nil {
		return c, bad
	}
	if err := json.Unmarshal(raw, &c); err != nil || c.Issuer != issuer || c.User == "" {
		return Claims{}, bad
	}
	if time.Now().Unix() >= c.Expires {
		return Claims{}, &bridge.Error{Code: bridge.Unauthenticated, Msg: "the token has expired", Err: errExpired}
	}
	return c, nil
}

// sessionScope separates session tokens from other encrypted IDs.
const sessionScope = "asn-session"

// sessionToken encrypts a party's ID into the token that authorizes its calls. The token does not show whether the
// party still exists; that takes a call over the bus.
func (srv *server) sessionToken(id bridge.ParticipantID) bridge.Secret {
	sealed := srv.env.IDs.Seal(id.Array(), sessionScope)
	return bridge.Secret(base64.RawURLEncoding.EncodeToString(sealed[:]))
}

// partyOf is the inverse of sessionToken. It returns false if the token was not issued with this cluster's key.
func (srv *server) partyOf(token bridge.Secret) (id bridge.ParticipantID, ok bool) {
	sealed, err := base64.RawURLEncoding.DecodeString(string(token))
	if err != nil {
		return id, false
	}
	raw, ok := srv.env.IDs.Open(sealed, sessionScope)
	if !ok {
		return id, false
	}
	return bridge.ParticipantIDFrom(raw[:])
}
