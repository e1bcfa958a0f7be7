package oidctest

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"

	"golang.org/x/oauth2"
)

// Client logs in at an issuer as real applications do, only through HTTP. It finds the endpoints by discovery.
type Client struct {
	ID       string
	Redirect string // redirect URI for Code

	http   *http.Client
	issuer string
}

// Tokens are the result of a login.
type Tokens struct{ ID, Access, Refresh string }

// Client returns a client of an issuer.
func (i *Issuer) Client(id string) *Client {
	c := NewClient(i.url, id)
	if !i.listens {
		c.http.Transport = i
	}
	return c
}

// NewClient returns a client of the issuer at a URL.
func NewClient(issuer, id string) *Client {
	stay := func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	return &Client{
		ID: id, Redirect: "http://127.0.0.1:9/auth/callback", issuer: issuer, http: &http.Client{CheckRedirect: stay},
	}
}

// endpoints is the part of the discovery document that a client needs.
type endpoints struct {
	Authorization string `json:"authorization_endpoint"`
	Token         string `json:"token_endpoint"`
	Revocation    string `json:"revocation_endpoint"`
	EndSession    string `json:"end_session_endpoint"`
}

func (c *Client) discover(ctx context.Context) (p endpoints, err error) {
	resp, err := c.do(ctx, http.MethodGet, c.issuer+Discovery, nil)
	if err != nil {
		return p, err
	}
	defer resp.Body.Close()
	return p, json.NewDecoder(resp.Body).Decode(&p)
}

// do sends a request, and returns an error for a status of 400 or above.
func (c *Client) do(ctx context.Context, method, to string, form url.Values) (*http.Response, error) {
	r, err := http.NewRequestWithContext(ctx, method, to, strings.NewReader(form.Encode()))
	if err != nil {
		return nil, err
	}
	if form != nil {
		r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	}
	resp, err := c.http.Do(r)
	if err != nil {
		return nil, err
	}
	if resp.StatusCode >= http.StatusBadRequest {
		text, err := io.ReadAll(resp.Body)
		return nil, errors.Join(fmt.Errorf("%s %s: %s: %s", method, to, resp.Status, text), err, resp.Body.Close())
	}
	return resp, nil
}

// follow sends a request and returns the response's redirect location.
func (c *Client) follow(ctx context.Context, method, to string, form url.Values) (*url.URL, error) {
	resp, err := c.do(ctx, method, to, form)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	return resp.Location()
}

// oauth returns the client of the OAuth 2.0 library, and a context for its methods.
func (c *Client) oauth(ctx context.Context) (*oauth2.Config, context.Context, error) {
	p, err := c.discover(ctx)
	return &oauth2.Config{
		ClientID: c.ID, RedirectURL: c.Redirect, Scopes: []string{"openid", "phone", "profile", "email"},
		Endpoint: oauth2.Endpoint{AuthURL: p.Authorization, TokenURL: p.Token, AuthStyle: oauth2.AuthStyleInParams},
	}, context.WithValue(ctx, oauth2.HTTPClient, c.http), err
}

func tokensOf(t *oauth2.Token, err error) (Tokens, error) {
	if err != nil {
		return Tokens{}, err
	}
	id, _ := t.Extra("id_token").(string)
	return Tokens{ID: id, Access: t.AccessToken, Refresh: t.RefreshToken}, nil
}

// Password logs in with a password (RFC 6749 4.3).
func (c *Client) Password(ctx context.Context, user, password string) (Tokens, error) {
	o, ctx, err := c.oauth(ctx)
	if err != nil {
		return Tokens{}, err
	}
	return tokensOf(o.PasswordCredentialsToken(ctx, user, password))
}

// Refresh gets new tokens for a refresh token (RFC 6749 6).
func (c *Client) Refresh(ctx context.Context, old Tokens) (Tokens, error) {
	o, ctx, err := c.oauth(ctx)
	if err != nil {
		return Tokens{}, err
	}
	return tokensOf(o.TokenSource(ctx, &oauth2.Token{RefreshToken: old.Refresh}).Token())
}

// Code logs in with the authorization code flow and PKCE, by submitting the issuer's login form (RFC 6749 4.1, RFC
// 7636).
func (c *Client) Code(ctx context.Context, user, password string) (Tokens, error) {
	o, ctx, err := c.oauth(ctx)
	if err != nil {
		return Tokens{}, err
	}
	state, verifier := oauth2.GenerateVerifier(), oauth2.GenerateVerifier()
	at, err := c.follow(ctx, http.MethodGet, o.AuthCodeURL(state, oauth2.S256ChallengeOption(verifier)), nil)
	if err != nil {
		return Tokens{}, err
	}
	back, err := c.follow(ctx, http.MethodPost, at.String(), url.Values{"username": {user}, "password": {password}})
	if err != nil {
		return Tokens{}, err
	}
	if back, err = c.follow(ctx, http.MethodGet, back.String(), nil); err != nil {
		return Tokens{}, err
	}
	q := back.Query()
	if !strings.HasPrefix(back.String(), c.Redirect+"?") || q.Get("state") != state {
		return Tokens{}, fmt.Errorf("unexpected redirect to %s", back)
	}
	return tokensOf(o.Exchange(ctx, q.Get("code"), oauth2.VerifierOption(verifier)))
}

// Logout ends the session and returns the redirect location (OpenID Connect RP-Initiated Logout 1.0).
func (c *Client) Logout(ctx context.Context, t Tokens, then string) (string, error) {
	p, err := c.discover(ctx)
	if err != nil {
		return "", err
	}
	at, err := c.follow(ctx, http.MethodGet, p.EndSession+"?"+
		url.Values{"id_token_hint": {t.ID}, "post_logout_redirect_uri": {then}}.Encode(), nil)
	if err != nil {
		return "", err
	}
	return at.String(), nil
}

// Revoke revokes an access token (RFC 7009).
func (c *Client) Revoke(ctx context.Context, t Tokens) error {
	p, err := c.discover(ctx)
	if err != nil {
		return err
	}
	resp, err := c.do(ctx, http.MethodPost, p.Revocation, url.Values{"token": {t.Access}, "client_id": {c.ID}})
	if err != nil {
		return err
	}
	return resp.Body.Close()
}
