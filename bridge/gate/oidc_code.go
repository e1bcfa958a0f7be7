package gate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/oauth2"

	"dragoman/bridge"
)

// A CodeClient authenticates a browser's user with the authorization code flow and PKCE (OpenID Connect Core 1.0, 3.1;
// RFC 7636). It stores nothing: the state and the nonce derive from the code verifier, which the browser holds.
type CodeClient struct {
	Issuer *OIDC
	ID     string        // one of OIDCConfig.ClientIDs
	Secret bridge.Secret // empty for a public client
	Scopes []string      // requested in addition to those of the profile
}

// An AuthRequest is an authorization request.
type AuthRequest struct {
	Verifier bridge.Secret // from NewVerifier
	Offline  bool          // request a refresh token
	Consent  bool          // show the consent screen, without which some issuers ignore Offline (Core 11)
	Login    bool          // authenticate the user even if the issuer has a session
}

// NewVerifier returns a random code verifier.
func NewVerifier() bridge.Secret { return bridge.Secret(oauth2.GenerateVerifier()) }

// State returns the parameter state, which the response repeats.
func (q AuthRequest) State() string { return q.deriveParameter("state") }

func (q AuthRequest) deriveParameter(name string) string {
	return oauth2.S256ChallengeFromVerifier(name + " " + string(q.Verifier))
}

// An AuthResult is the outcome of a successful AuthRequest.
type AuthResult struct {
	bridge.Principal
	RefreshToken bridge.Secret // may be empty
	Host         HostVerdict
	// NeedsConsent reports that the issuer supports refresh tokens, but has issued none without AuthRequest.Consent.
	NeedsConsent bool
	// Partial reports that UserInfo has failed, so that the profile is only that of the ID token.
	Partial bool
}

// CompleteWith completes a Partial result with the stored account, so that an outage of UserInfo erases neither the
// address nor its verification.
func (r *AuthResult) CompleteWith(name string, stored bridge.Profile) {
	lacksVerification := stored.MailVerified && !r.Profile.MailVerified && strings.EqualFold(r.Profile.Mail, stored.Mail)
	if r.Profile.Mail == "" || lacksVerification {
		r.Name, r.Profile = name, &stored
	}
}

// ErrScopeRefused is the cause of a failure that a request without Offline may avoid.
var ErrScopeRefused = errors.New("a scope is not allowed")

// isScopeError includes Keycloak's error for a user without the role offline_access.
func isScopeError(code string) bool { return code == "invalid_scope" || code == "not_allowed" }

// googleIssuer has no prompt=login.
const googleIssuer = "https://accounts.google.com"

func (c CodeClient) config(d *discovered, redirectURI string) *oauth2.Config {
	return &oauth2.Config{
		ClientID: c.ID, ClientSecret: string(c.Secret), Endpoint: d.provider.Endpoint(), RedirectURL: redirectURI,
		Scopes: append([]string{oidc.ScopeOpenID, "profile", "email"}, c.Scopes...),
	}
}

// Start returns the URL of an authorization request.
func (c CodeClient) Start(ctx context.Context, redirectURI string, q AuthRequest) (string, error) {
	d, err := c.Issuer.provider(ctx)
	if err != nil {
		return "", err
	}
	cfg := c.config(d, redirectURI)
	options := []oauth2.AuthCodeOption{oidc.Nonce(q.deriveParameter("nonce")), oauth2.S256ChallengeOption(string(q.Verifier))}
	if q.Offline && d.offlineScope {
		cfg.Scopes = append(cfg.Scopes, oidc.ScopeOfflineAccess)
	} else if q.Offline { // Google's form; other issuers ignore an unknown parameter (RFC 6749 3.1)
		options = append(options, oauth2.AccessTypeOffline)
	}
	var prompts []string
	if q.Login && c.Issuer.cfg.Issuer == googleIssuer {
		prompts = append(prompts, "select_account")
	} else if q.Login {
		prompts = append(prompts, "login")
	}
	if q.Consent {
		prompts = append(prompts, "consent")
	}
	if len(prompts) > 0 {
		options = append(options, oauth2.SetAuthURLParam("prompt", strings.Join(prompts, " ")))
	}
	return cfg.AuthCodeURL(q.State(), options...), nil
}

// Finish redeems the code of an authorization response. The errors are those of bridge.Identity.
func (c CodeClient) Finish(ctx context.Context, redirectURI string, q AuthRequest, response url.Values) (AuthResult, error) {
	o, code := c.Issuer, response.Get("code")
	if q.Verifier == "" || response.Get("state") != q.State() {
		return AuthResult{}, bridge.Errorf(bridge.Unauthenticated, "this browser has not started the sign-in, or has taken too long")
	}
	if reason := response.Get("error"); reason != "" || code == "" {
		return AuthResult{}, c.refuseSignIn(reason, fmt.Errorf("error %.64q: %.200q", reason, response.Get("error_description")))
	}
	d, err := o.provider(ctx)
	if err != nil {
		return AuthResult{}, err
	}
	cfg := c.config(d, redirectURI)
	tokens, refusal, err := requestTokens(cfg, func() (*oauth2.Token, error) {
		return cfg.Exchange(oidc.ClientContext(ctx, o.client), code, oauth2.VerifierOption(string(q.Verifier)))
	})
	switch {
	case refusal != nil:
		return AuthResult{}, c.refuseSignIn(refusal.ErrorCode, err)
	case err != nil:
		return AuthResult{}, o.reportUnavailable(ctx, err)
	}
	return c.readTokens(ctx, d, q, tokens)
}

func (c CodeClient) refuseSignIn(code string, cause error) error {
	c.Issuer.stats.refused.Add(1)
	if isScopeError(code) {
		cause = fmt.Errorf("%w: %w", ErrScopeRefused, cause)
	}
	return &bridge.Error{Code: bridge.Unauthenticated, Msg: "the identity provider has refused the sign-in", Err: cause}
}

func (c CodeClient) readTokens(ctx context.Context, d *discovered, q AuthRequest, tokens *oauth2.Token) (res AuthResult, err error) {
	o := c.Issuer
	token, _ := tokens.Extra("id_token").(string)
	claims, user, err := o.verifyIDToken(ctx, bridge.Secret(token))
	if err != nil {
		return res, withUserName(err, bridge.Secret(token))
	}
	if claims.Nonce != q.deriveParameter("nonce") {
		return res, o.refuse(errors.New("the ID token has another nonce"))
	}
	if err = o.completeProfile(ctx, d, claims, tokens); err != nil {
		res.Partial = true
		err = o.reportUnavailable(ctx, err)
	}
	if name := claims.findMissing(o.cfg.Required); name != "" {
		return res, cmp.Or[error](err, bridge.Errorf(bridge.BadRequest, "neither the ID token nor UserInfo has %s (oidc.required)", name))
	}
	res.Principal = o.grant(claims, user)
	res.Name = cmp.Or(res.Name, claims.Subject)
	res.Host = o.hosts.evaluateResponse(ctx, d, user, tokens, nil)
	res.RefreshToken = bridge.Secret(tokens.RefreshToken)
	res.NeedsConsent = q.Offline && !q.Consent && res.RefreshToken == "" && (d.offlineScope || d.refreshGrant)
	return res, nil
}

// Refresh redeems a refresh token (RFC 6749 6) and returns the next one. Only invalid_grant results in Unauthenticated:
// the other errors concern this client or the issuer, not the account. It is a ConfirmFunc.
func (c CodeClient) Refresh(ctx context.Context, user bridge.UserID, token bridge.Secret, was HostVerdict) (bridge.Secret, HostVerdict, error) {
	d, err := c.Issuer.provider(ctx)
	if err != nil {
		return "", HostVerdict{}, err
	}
	cfg := c.config(d, "")
	next, refusal, err := requestTokens(cfg, func() (*oauth2.Token, error) {
		return cfg.TokenSource(oidc.ClientContext(ctx, c.Issuer.client), &oauth2.Token{RefreshToken: string(token)}).Token()
	})
	switch {
	case err == nil:
		return bridge.Secret(next.RefreshToken), c.Issuer.hosts.evaluateResponse(ctx, d, user, next, &was), nil
	case refusal == nil || refusal.ErrorCode != "invalid_grant":
		return "", HostVerdict{}, unavailable(err)
	case c.hasExpired(token, refusal):
		return "", HostVerdict{}, errSignInEnded(ErrSignInExpired)
	}
	return "", HostVerdict{}, c.Issuer.refuse(err)
}

// hasExpired reports whether a refresh token is known to be refused for its age. OAuth has the same error for a deleted
// account, but Keycloak's tokens are JWTs with an expiry, and Entra has codes of its own.
func (c CodeClient) hasExpired(token bridge.Secret, refusal *oauth2.RetrieveError) bool {
	if claims := parseUnverified(string(token)); claims != nil && claims.Expires > 0 {
		return time.Until(time.Unix(int64(claims.Expires), 0)) < c.Issuer.cfg.Skew
	}
	code, _, _ := strings.Cut(refusal.ErrorDescription, ":")
	return code == "AADSTS70008" || code == "AADSTS70043" || code == "AADSTS700082"
}

// requestTokens calls send with the client's secret in the header, and then in the body. The library's own detection would
// hide the first error behind the second. A refusal is an error response that is no outage. Its body may quote the code or
// the token, so err omits it.
func requestTokens(cfg *oauth2.Config, send func() (*oauth2.Token, error)) (tokens *oauth2.Token, refusal *oauth2.RetrieveError, err error) {
	styles := []oauth2.AuthStyle{oauth2.AuthStyleInHeader, oauth2.AuthStyleInParams}
	if cfg.ClientSecret == "" {
		styles = styles[1:]
	}
	for _, style := range styles {
		cfg.Endpoint.AuthStyle = style
		if tokens, err = send(); !errors.As(err, &refusal) {
			return tokens, nil, err
		}
		err = fmt.Errorf("the token endpoint responded with status %d and error %.64q", refusal.Response.StatusCode, refusal.ErrorCode)
		if refusal.Response.StatusCode >= http.StatusInternalServerError {
			return nil, nil, err
		}
		if refusal.ErrorCode == "invalid_grant" || isScopeError(refusal.ErrorCode) {
			break
		}
	}
	return nil, refusal, err
}
