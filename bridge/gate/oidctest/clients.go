package oidctest

import (
	"slices"
	"time"

	"github.com/zitadel/oidc/v3/pkg/oidc"
	"github.com/zitadel/oidc/v3/pkg/op"
)

// The clients that every Issuer has.
const (
	Mustang  = "mustang"  // uses the password grant and refresh tokens
	Frontend = "Frontend" // a web page: authorization code with PKCE, and refresh tokens; redirects to any port of redirectURIs
	Stranger = "stranger" // a client that the server does not trust; may use all those grants
	Server   = "dragoman" // introspects tokens, with ServerSecret
)

// ServerSecret is the secret of the client Server.
const ServerSecret = "the server's word: 100 % & more"

// passwordGrant is the grant type that the library does not have.
const passwordGrant oidc.GrantType = "password"

// client is one of the issuer's clients. It implements op.Client.
type client struct {
	id, secret string
	grants     []oidc.GrantType
	settings   Settings
}

var _ op.HasRedirectGlobs = client{}

// client returns the client with the given id.
func (i *Issuer) client(id string) (client, error) {
	c := client{id: id, settings: i.currentSettings()}
	switch id {
	case Mustang:
		c.grants = []oidc.GrantType{passwordGrant, oidc.GrantTypeRefreshToken}
	case Frontend:
		c.grants = []oidc.GrantType{oidc.GrantTypeCode, oidc.GrantTypeRefreshToken}
	case Stranger:
		c.grants = []oidc.GrantType{passwordGrant, oidc.GrantTypeCode, oidc.GrantTypeRefreshToken}
	case Server:
		c.secret = ServerSecret
	default:
		return client{}, errUnknown
	}
	return c, nil
}

func (c client) GetID() string                    { return c.id }
func (c client) RedirectURIs() []string           { return redirectURIs() }
func (c client) RedirectURIGlobs() []string       { return nil }
func (c client) PostLogoutRedirectURIs() []string { return nil }
func (c client) PostLogoutRedirectURIGlobs() []string {
	return []string{"http://127.0.0.1:*/*", "http://127.0.0.1:*"}
}
func (c client) ApplicationType() op.ApplicationType { return op.ApplicationTypeNative }
func (c client) GrantTypes() []oidc.GrantType        { return c.grants }
func (c client) LoginURL(id string) string           { return login + "?id=" + id }
func (c client) DevMode() bool                       { return false }
func (c client) IsScopeAllowed(string) bool          { return false }

func (c client) IDTokenUserinfoClaimsAssertion() bool { return true }

func (c client) AuthMethod() oidc.AuthMethod {
	if c.secret != "" {
		return oidc.AuthMethodBasic
	}
	return oidc.AuthMethodNone
}

func (c client) ResponseTypes() []oidc.ResponseType {
	if slices.Contains(c.grants, oidc.GrantTypeCode) {
		return []oidc.ResponseType{oidc.ResponseTypeCode}
	}
	return nil
}

func (c client) AccessTokenType() op.AccessTokenType {
	if c.settings.Opaque {
		return op.AccessTokenTypeBearer
	}
	return op.AccessTokenTypeJWT
}

// ClockSkew simulates a wrong issuer clock. The library moves the issue time back and the expiry forward by this
// amount.
func (c client) ClockSkew() time.Duration { return -c.settings.Ahead }

func (c client) IDTokenLifetime() time.Duration { return c.settings.IDTokens + 2*c.settings.Ahead }

//nolint:revive // the library spells it so
func (c client) RestrictAdditionalIdTokenScopes() func([]string) []string { return all }

func (c client) RestrictAdditionalAccessTokenScopes() func([]string) []string { return all }

func redirectURIs() []string {
	return []string{"http://127.0.0.1/auth/callback", "http://127.0.0.1/lobby/home/oidc/callback", "https://meet.example.org/lobby/home/oidc/callback"}
}

func all(scopes []string) []string { return scopes }
