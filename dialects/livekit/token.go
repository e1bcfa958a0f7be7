package livekit

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/golang-jwt/jwt/v5"
	"github.com/livekit/protocol/auth"
	"github.com/livekit/protocol/livekit"

	"dragoman/bridge"
	"dragoman/dialects"
)

// pass is a token that holds.
type pass struct {
	*auth.ClaimGrants
	key     Key
	expires time.Time

	issued       time.Time // of the application's token, which a refresh keeps
	refreshUntil time.Time // see Config.LoginLife
}

// pass reads the token of a request, which is in the header or, from browsers, in the query
// (PROTOCOL.md 3). Who guesses is braked; who comes too late is not.
func (d *server) pass(ctx context.Context, r *http.Request) (pass, error) {
	token, ok := strings.CutPrefix(r.Header.Get("Authorization"), "Bearer ")
	if !ok {
		token = r.FormValue("access_token")
	}
	p, err := d.open(token)
	who := bridge.Credentials{Dialect: Name, Remote: dialects.Remote(r), Secret: bridge.Secret(token)}
	// The signature is verified before the times, so neither of these is a failed login.
	late, early := errors.Is(err, jwt.ErrTokenExpired), errors.Is(err, jwt.ErrTokenNotValidYet)
	switch e := bridge.VerifySecret(ctx, d.env.Gate, who, err == nil || late || early); bridge.CodeOf(e) {
	case 0:
	case bridge.Unauthenticated:
		return p, bridge.Errorf(bridge.Unauthenticated, "there is no token")
	case bridge.WrongSecret:
		return p, &bridge.Error{Code: bridge.Unauthenticated, Msg: "the token is not signed with a key of this server", Err: err}
	default:
		return p, e
	}
	if late {
		return p, bridge.Errorf(bridge.Unauthenticated, "the token has expired")
	}
	if early {
		return p, bridge.Errorf(bridge.Unauthenticated, "the token is not valid yet: check its nbf claim and the clocks of its issuer and this server")
	}
	return d.verifyLogin(ctx, p)
}

// open verifies a token.
func (d *server) open(token string) (p pass, err error) {
	t, err := auth.ParseAPIToken(token)
	if err != nil {
		return p, err
	}
	i := slices.IndexFunc(d.cfg.Keys, func(k Key) bool { return k.Key == t.APIKey() })
	if i < 0 {
		return p, errors.New("unknown API key")
	}
	registered, claims, err := t.Verify(string(d.cfg.Keys[i].Secret))
	if err != nil {
		return p, err
	}
	p = pass{ClaimGrants: claims, key: d.cfg.Keys[i], issued: issueTime(registered)}
	if registered.ExpiresAt != nil {
		p.expires = registered.ExpiresAt.Time
	}
	if p.Video == nil {
		p.Video = &auth.VideoGrant{}
	}
	return p, nil
}

// refreshTime is how often a client gets a new token, and half of how long that is good
// (PROTOCOL.md 3).
const refreshTime = 5 * time.Minute

// renew signs a token with which a client comes back as what it is now.
func (p pass) renew(m *member, grant *auth.VideoGrant, federates bool) (string, error) {
	who := m.who()
	attributes := who.attributes()
	if !federates {
		delete(attributes, attrCluster) // a client must not get its own claim signed
	}
	return p.signRefreshed(auth.NewAccessToken(p.key.Key, string(p.key.Secret)).SetIdentity(p.Identity).SetName(who.name).SetMetadata(who.metadata).
		SetAttributes(attributes).SetKind(p.GetParticipantKind()).SetVideoGrant(grant).GetGrants())
}

// role is what the grants of a token make of somebody (PROTOCOL.md 18.1).
func role(g *auth.VideoGrant) bridge.Role {
	switch {
	case g.RoomAdmin:
		return bridge.Moderator
	case tokenPermission(g).GetCanPublish():
		return bridge.Speaker
	}
	return bridge.Listener
}

// kinds are what LiveKit calls sorts of participants, as the attribute has them that the
// federation with LiveKit servers sets, too.
func kindOf(p bridge.Participant) livekit.ParticipantInfo_Kind {
	return livekit.ParticipantInfo_Kind(livekit.ParticipantInfo_Kind_value[strings.ToUpper(cmp.Or(p.Attrs[attrKind], "standard"))])
}
