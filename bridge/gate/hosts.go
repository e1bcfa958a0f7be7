package gate

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"golang.org/x/oauth2"

	"dragoman/bridge"
)

// hostLogInterval is the minimum time between identical log lines about an account that may not host.
const hostLogInterval = 10 * time.Minute

// A HostRule selects the accounts of an identity provider that may create rooms and meetings. The zero value permits all.
type HostRule struct {
	issuer *OIDC
	id     string // changes with the claim and its values
}

// A HostVerdict is the result of a HostRule for one login. The JSON form is part of cookies and tokens.
type HostVerdict struct {
	Rule    string `json:"rule"`
	Allowed bool   `json:"allowed,omitempty"`
	Checked int64  `json:"checked,omitempty"` // Unix seconds; 0: the claim could not be read
}

// updatedBy returns the verdict after another check. A failed check changes nothing for MaxUnconfirmed.
func (v HostVerdict) updatedBy(next HostVerdict) HostVerdict {
	isUsable := v.Rule == next.Rule && time.Since(time.Unix(v.Checked, 0)) < MaxUnconfirmed
	if next.Checked == 0 && isUsable {
		return v
	}
	return next
}

func newHostRule(o *OIDC) HostRule {
	if o.cfg.HostClaim == "" {
		return HostRule{}
	}
	sum := sha256.Sum256(fmt.Appendf(nil, "%q %q", o.cfg.HostClaim, slices.Sorted(slices.Values(o.cfg.HostValues))))
	return HostRule{o, fmt.Sprintf("%x", sum[:8])}
}

// HostRuleOf returns the rule of an identity provider, which may be nil.
func HostRuleOf(id bridge.Identity) HostRule {
	if o, ok := unwrapOIDC(id); ok {
		return o.hosts
	}
	return HostRule{}
}

func (h HostRule) appliesTo(user bridge.UserID) bool {
	return h.id != "" && strings.HasPrefix(string(user), "oidc:")
}

// Excludes reports whether a verdict shows that the account lacks the role.
func (h HostRule) Excludes(v HostVerdict) bool { return v.Rule == h.id && v.Checked != 0 && !v.Allowed }

// Check returns Forbidden unless the user of a login may host. The verdict of another rule permits nothing.
func (h HostRule) Check(user bridge.UserID, v HostVerdict) error {
	switch {
	case !h.appliesTo(user), v.Rule == h.id && v.Allowed:
		return nil
	case h.Excludes(v):
		return bridge.Errorf(bridge.Forbidden, "your account can join meetings, but cannot create them")
	}
	return bridge.Errorf(bridge.Forbidden, "could not check whether your account may create meetings: sign out, and sign in again")
}

// EvaluateIDToken returns the verdict for an ID token that the caller has verified.
func (h HostRule) EvaluateIDToken(user bridge.UserID, token bridge.Secret) HostVerdict {
	if !h.appliesTo(user) {
		return HostVerdict{}
	}
	return h.evaluate(user, readClaimSet(string(token)))
}

// CheckAccessToken is Check for an access token that the caller has verified. It returns Unavailable during an outage
// of the issuer, unless the token itself has the claim.
func (h HostRule) CheckAccessToken(ctx context.Context, user bridge.UserID, token bridge.Secret) error {
	if !h.appliesTo(user) {
		return nil
	}
	_, err := h.issuer.loadCached("host "+token, func() (bridge.Principal, error) {
		v, err := h.evaluateAccessToken(context.WithoutCancel(ctx), user, token) // the HTTP client has a timeout
		if err != nil {
			return bridge.Principal{}, err
		}
		return bridge.Principal{}, h.Check(user, v)
	})
	return err
}

func (h HostRule) evaluateAccessToken(ctx context.Context, user bridge.UserID, token bridge.Secret) (HostVerdict, error) {
	o := h.issuer
	d, err := o.provider(ctx)
	if err != nil {
		return HostVerdict{}, err
	}
	set := readClaimSet(string(token))
	if o.cfg.IntrospectID != "" && !h.hasClaim(set) {
		o.stats.introspections.Add(1)
		c, _, err := o.postIntrospection(ctx, d.introspect, token)
		if err != nil {
			return HostVerdict{}, o.reportUnavailable(ctx, err)
		}
		set = c.all
	}
	return h.evaluateWithUserInfo(ctx, d, user, &oauth2.Token{AccessToken: string(token)}, set)
}

// evaluateResponse returns the verdict for a response of the token endpoint. Its tokens come directly from the issuer, so
// their signatures need no check (OpenID Connect Core 1.0, 3.1.3.7). By default, Keycloak has roles only in the access token.
func (h HostRule) evaluateResponse(ctx context.Context, d *discovered, user bridge.UserID, tokens *oauth2.Token) HostVerdict {
	if !h.appliesTo(user) {
		return HostVerdict{}
	}
	idToken, _ := tokens.Extra("id_token").(string)
	v, err := h.evaluateWithUserInfo(ctx, d, user, tokens, readClaimSet(idToken), readClaimSet(tokens.AccessToken))
	if err != nil { // it is logged, and the user can still attend
		return HostVerdict{Rule: h.id}
	}
	return v
}

// evaluateWithUserInfo requests UserInfo if none of the sets has the claim.
func (h HostRule) evaluateWithUserInfo(ctx context.Context, d *discovered, user bridge.UserID, tokens *oauth2.Token, sets ...claimSet) (HostVerdict, error) {
	if slices.ContainsFunc(sets, h.hasClaim) || d.provider.UserInfoEndpoint() == "" {
		return h.evaluate(user, sets...), nil
	}
	o := h.issuer
	info, err := o.requestUserInfo(ctx, d, strings.TrimPrefix(string(user), o.userPrefix()), tokens)
	if err == nil {
		return h.evaluate(user, append(sets, info.all)...), nil
	}
	outage := o.reportUnavailable(ctx, err)
	if errors.Is(err, errNoUserInfo) {
		return h.evaluate(user, sets...), nil
	}
	return HostVerdict{}, outage
}

func (h HostRule) hasClaim(set claimSet) bool { return set[h.issuer.cfg.HostClaim] != nil }

// evaluate logs what an excluded account has instead, which reveals a typo in the configuration.
func (h HostRule) evaluate(user bridge.UserID, sets ...claimSet) HostVerdict {
	cfg := &h.issuer.cfg
	var names, values []string
	for _, set := range sets {
		names = slices.AppendSeq(names, maps.Keys(set))
		values = append(values, set[cfg.HostClaim]...)
	}
	allowed := slices.ContainsFunc(values, func(v string) bool { return slices.Contains(cfg.HostValues, v) })
	switch {
	case allowed:
	case slices.ContainsFunc(sets, h.hasClaim):
		h.logExclusion("account may not host: the claim has none of oidc.host_values", user, values)
	default:
		h.logExclusion("account may not host: the identity provider has not sent oidc.host_claim", user, names)
	}
	return HostVerdict{Rule: h.id, Allowed: allowed, Checked: time.Now().Unix()}
}

func (h HostRule) logExclusion(message string, user bridge.UserID, received []string) {
	o, now := h.issuer, time.Now()
	slices.Sort(received)
	list := bridge.Truncate(strings.Join(slices.Compact(received), ", "), 2*maxCause)
	key := sha256.Sum256([]byte(string(user) + "\n" + list))
	if _, logged := o.exclusions.get(key, now); logged {
		return
	}
	o.exclusions.put(key, introspectionResult{until: now.Add(hostLogInterval)}, now)
	o.cfg.Log.Info(message, "user", string(user), "claim", o.cfg.HostClaim, "received", list)
}
