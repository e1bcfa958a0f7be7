package gate

import (
	"context"
	"errors"
	"fmt"
	"net/http"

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

// Finish redeems the code of an authorization response. Its errors are those of bridge.Identity.
func (c CodeClient) Finish(ctx context.Context, redirectURI, state string, code, verifier bridge.Secret) (bridge.Principal, error) {
	o := c.Issuer
	if verifier == "" || code == "" || state != deriveParameter("state", verifier) {
		return bridge.Principal{}, o.refuse(errors.New("the authorization response has no code, or this browser has not requested it"))
	}
	cfg, err := c.config(ctx, redirectURI)
	if err != nil {
		return bridge.Principal{}, err
	}
	tokens, err := cfg.Exchange(oidc.ClientContext(ctx, o.client), string(code), oauth2.VerifierOption(string(verifier)))
	if e, ok := errors.AsType[*oauth2.RetrieveError](err); ok {
		err = fmt.Errorf("the token endpoint responded with status %d and error %q", e.Response.StatusCode, e.ErrorCode) // the body may quote the code
		if e.Response.StatusCode < http.StatusInternalServerError {
			return bridge.Principal{}, o.refuse(err)
		}
	}
	if err != nil {
		return bridge.Principal{}, o.reportUnavailable(ctx, err)
	}
	token, _ := tokens.Extra("id_token").(string)
	if claims := parseUnverified(token); claims == nil || claims.Nonce != deriveParameter("nonce", verifier) {
		return bridge.Principal{}, o.refuse(errors.New("the ID token is missing or has another nonce"))
	}
	return o.ByIDToken(ctx, bridge.Secret(token))
}
