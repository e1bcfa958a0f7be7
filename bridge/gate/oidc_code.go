package gate

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"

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
	// Offline requests the scope offline_access if the issuer supports it. Many issue no refresh token otherwise.
	Offline bool
}

func deriveParameter(name string, verifier bridge.Secret) string {
	return oauth2.S256ChallengeFromVerifier(name + " " + string(verifier))
}

func (c CodeClient) config(ctx context.Context, redirectURI string) (*oauth2.Config, error) {
	d, err := c.Issuer.provider(ctx)
	if err != nil {
		return nil, err
	}
	cfg := &oauth2.Config{
		ClientID: c.ID, ClientSecret: string(c.Secret), Endpoint: d.endpoint, RedirectURL: redirectURI,
		Scopes: []string{oidc.ScopeOpenID, "profile", "email"},
	}
	if c.Offline && slices.Contains(d.scopes, oidc.ScopeOfflineAccess) {
		cfg.Scopes = append(cfg.Scopes, oidc.ScopeOfflineAccess)
	}
	if c.Secret == "" {
		cfg.Endpoint.AuthStyle = oauth2.AuthStyleInParams
	}
	return cfg, nil
}

// Start returns the URL of the authorization request, and the code verifier for Finish.
func (c CodeClient) Start(ctx context.Context, redirectURI string) (location string, verifier bridge.Secret, err error) {
	cfg, err := c.config(ctx, redirectURI)
	if err != nil {
		return "", "", err
	}
	verifier = bridge.Secret(oauth2.GenerateVerifier())
	nonce := oidc.Nonce(deriveParameter("nonce", verifier))
	return cfg.AuthCodeURL(deriveParameter("state", verifier), nonce, oauth2.S256ChallengeOption(string(verifier))), verifier, nil
}

// Finish redeems the code of an authorization response. The refresh token may be empty. The errors are those of bridge.Identity.
func (c CodeClient) Finish(ctx context.Context, redirectURI, state string, code, verifier bridge.Secret) (p bridge.Principal, refreshToken bridge.Secret, err error) {
	o := c.Issuer
	if verifier == "" || code == "" || state != deriveParameter("state", verifier) {
		return p, "", o.refuse(errors.New("the authorization response has no code, or this browser has not requested it"))
	}
	cfg, err := c.config(ctx, redirectURI)
	if err != nil {
		return p, "", err
	}
	tokens, err := cfg.Exchange(oidc.ClientContext(ctx, o.client), string(code), oauth2.VerifierOption(string(verifier)))
	if e, ok := errors.AsType[*oauth2.RetrieveError](err); ok {
		err = redactTokenError(e)
		if e.Response.StatusCode < http.StatusInternalServerError {
			return p, "", o.refuse(err)
		}
	}
	if err != nil {
		return p, "", o.reportUnavailable(ctx, err)
	}
	token, _ := tokens.Extra("id_token").(string)
	if claims := parseUnverified(token); claims == nil || claims.Nonce != deriveParameter("nonce", verifier) {
		return p, "", o.refuse(errors.New("the ID token is missing or has another nonce"))
	}
	p, err = o.ByIDToken(ctx, bridge.Secret(token))
	return p, bridge.Secret(tokens.RefreshToken), err
}

// Refresh redeems a refresh token (RFC 6749 6) and returns the next one. Only invalid_grant results in Unauthenticated:
// the other errors concern this client or the issuer, not the account.
func (c CodeClient) Refresh(ctx context.Context, token bridge.Secret) (bridge.Secret, error) {
	cfg, err := c.config(ctx, "")
	if err != nil {
		return "", err
	}
	// The library's detection of the style would hide invalid_grant behind the error of its second attempt.
	styles := []oauth2.AuthStyle{oauth2.AuthStyleInHeader, oauth2.AuthStyleInParams}
	if c.Secret == "" {
		styles = styles[1:]
	}
	for _, style := range styles {
		cfg.Endpoint.AuthStyle = style
		var next *oauth2.Token
		if next, err = cfg.TokenSource(oidc.ClientContext(ctx, c.Issuer.client), &oauth2.Token{RefreshToken: string(token)}).Token(); err == nil {
			return bridge.Secret(next.RefreshToken), nil
		}
		e, ok := errors.AsType[*oauth2.RetrieveError](err)
		if !ok {
			break
		}
		if err = redactTokenError(e); e.Response.StatusCode >= http.StatusInternalServerError {
			break
		}
		if e.ErrorCode == "invalid_grant" {
			return "", c.Issuer.refuse(err)
		}
	}
	return "", unavailable(err)
}

// redactTokenError omits the response's body, which may quote the code or the token.
func redactTokenError(e *oauth2.RetrieveError) error {
	return fmt.Errorf("the token endpoint responded with status %d and error %q", e.Response.StatusCode, e.ErrorCode)
}
