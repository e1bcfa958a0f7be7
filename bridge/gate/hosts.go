package gate

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"golang.org/x/oauth2"

	"dragoman/bridge"
)

// A HostRule selects the accounts of an identity provider that may create rooms and meetings. The zero value permits all.
type HostRule struct {
	issuer *OIDC
	id     string      // changes with the claim and its values
	logins TicketStore // see WithLogins; may be nil
}

// A HostVerdict is the result of a HostRule for one login. The JSON form is part of cookies and tokens.
type HostVerdict struct {
	Rule    string `json:"rule"`
	Allowed bool   `json:"allowed,omitempty"`
	Checked int64  `json:"checked,omitempty"` // Unix seconds; 0: the claim could not be read
	// NeedsIDToken reports that the account may host, and that no other source is known to have the claim.
	NeedsIDToken bool `json:"needs_id_token,omitempty"`
	// UserInfo is the result of the latest request to that endpoint, so that a recheck can omit the request.
	UserInfo userInfoResult `json:"user_info,omitzero"`

	// withoutIDToken is set if a refresh has returned neither an ID token nor the claim. It has not been logged.
	withoutIDToken *claimFinding
}

type userInfoResult struct {
	Known bool      `json:"known"`
	Form  claimForm `json:"form,omitempty"`
}

// updateVerdict returns the verdict after another check. A failed check changes nothing for MaxUnconfirmed. A refresh may
// omit the ID token (OpenID Connect Core 1.0, 12.2), and then proves nothing about a claim that only that token has.
func (h HostRule) updateVerdict(user bridge.UserID, was, next HostVerdict) HostVerdict {
	lacksSource := next.withoutIDToken != nil && was.NeedsIDToken
	isBriefOutage := next.Checked == 0 && time.Since(time.Unix(was.Checked, 0)) < MaxUnconfirmed
	if was.Rule == next.Rule && (lacksSource || isBriefOutage) {
		return was
	}
	if next.withoutIDToken != nil && h.Excludes(next) {
		h.logExclusion(user, *next.withoutIDToken)
	}
	return next
}

func newHostRule(o *OIDC) HostRule {
	if o.cfg.HostClaim == "" {
		return HostRule{}
	}
	sum := sha256.Sum256(fmt.Appendf(nil, "%q %q", o.cfg.HostClaim, slices.Sorted(slices.Values(o.cfg.HostValues))))
	return HostRule{issuer: o, id: fmt.Sprintf("%x", sum[:8])}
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
		return bridge.Errorf(bridge.Forbidden, "your account can join meetings, but cannot create them").WithReason("refusal.attendsOnly")
	}
	return bridge.Errorf(bridge.Forbidden, "could not check whether your account may create meetings: sign out, and sign in again").
		WithReason("refusal.hostUnchecked")
}

// EvaluateIDToken returns the verdict for an ID token that the caller has verified.
func (h HostRule) EvaluateIDToken(user bridge.UserID, token bridge.Secret) HostVerdict {
	if !h.appliesTo(user) {
		return HostVerdict{}
	}
	return h.decide(user, h.findClaim(sourceIDToken, readClaimSet(string(token))))
}

// CheckAccessToken is Check for an access token that the caller has verified. It returns Unavailable during an outage
// of the issuer, unless the token itself has the claim.
func (h HostRule) CheckAccessToken(ctx context.Context, user bridge.UserID, token bridge.Secret) error {
	if !h.appliesTo(user) {
		return nil
	}
	login := h.loadLogin(ctx, user)
	key := bridge.Secret(fmt.Sprintf("host %d %t ", login.Issued, login.Found.Allowed)) + token
	_, err := h.issuer.loadCached(key, func() (bridge.Principal, error) {
		found, err := h.searchAccessToken(context.WithoutCancel(ctx), user, token, login) // the HTTP client has a timeout
		if err != nil {
			return bridge.Principal{}, err
		}
		return bridge.Principal{}, h.Check(user, h.decide(user, found))
	})
	return err
}

// searchAccessToken uses the login last, because it is the oldest source.
func (h HostRule) searchAccessToken(ctx context.Context, user bridge.UserID, token bridge.Secret, login storedLogin) (claimFinding, error) {
	o := h.issuer
	d, err := o.provider(ctx)
	if err != nil {
		return claimFinding{}, err
	}
	set := readClaimSet(string(token))
	found, issued := h.findClaim(sourceAccessToken, set), readIssueTime(set)
	if o.cfg.IntrospectID != "" && found.Form != claimPlain {
		o.stats.introspections.Add(1)
		c, _, err := o.postIntrospection(ctx, d.introspect, token)
		if err != nil {
			return claimFinding{}, o.reportUnavailable(ctx, err)
		}
		found = found.combine(h.findClaim(sourceIntrospection, c.all))
		issued = max(issued, int64(c.Issued))
	}
	if found.Form != claimPlain {
		info, err := h.searchUserInfo(ctx, d, user, &oauth2.Token{AccessToken: string(token)})
		if err != nil {
			return claimFinding{}, err
		}
		found = found.combine(info)
	}
	needsLogin := found.Form == claimAbsent || found.Form < login.Found.Form
	if needsLogin && login.coversToken(issued) {
		found = found.combine(login.Found)
	}
	return found, nil
}

// evaluateResponse returns the verdict for a response of the token endpoint. Its tokens come directly from the issuer, so
// their signatures need no check (OpenID Connect Core 1.0, 3.1.3.7). By default, Keycloak has roles only in the access token.
// was is the previous verdict of a refresh, and nil for a sign-in.
func (h HostRule) evaluateResponse(ctx context.Context, d *discovered, user bridge.UserID, tokens *oauth2.Token, was *HostVerdict) HostVerdict {
	if !h.appliesTo(user) {
		return HostVerdict{}
	}
	idToken, _ := tokens.Extra("id_token").(string)
	access := h.findClaim(sourceAccessToken, readClaimSet(tokens.AccessToken))
	found := h.findClaim(sourceIDToken, readClaimSet(idToken)).combine(access)
	mayNeedIDToken := found.Allowed && access.Form == claimAbsent
	v := HostVerdict{Rule: h.id}
	if was != nil && was.Rule == h.id {
		v.UserInfo = was.UserInfo
	}
	switch {
	case !found.isFinal(v.UserInfo):
		info, outage := h.searchUserInfo(ctx, d, user, tokens)
		if outage != nil { // it is logged, and the user can still attend
			return h.completeVerdict(v, user, found, idToken)
		}
		found, v.UserInfo = found.combine(info), userInfoResult{true, info.Form}
	case was == nil && mayNeedIDToken:
		v.UserInfo = h.probeUserInfo(ctx, d, user, tokens)
	}
	v.Allowed, v.Checked = found.Allowed, time.Now().Unix()
	v.NeedsIDToken = mayNeedIDToken && v.UserInfo.Form == claimAbsent
	return h.completeVerdict(v, user, found, idToken)
}

// completeVerdict logs an exclusion, or leaves that to updateVerdict.
func (h HostRule) completeVerdict(v HostVerdict, user bridge.UserID, found claimFinding, idToken string) HostVerdict {
	if idToken == "" && found.Form == claimAbsent {
		v.withoutIDToken = &found
	} else if h.Excludes(v) {
		h.logExclusion(user, found)
	}
	return v
}

// probeUserInfo determines whether UserInfo has a claim that the ID token has already decided. A failure harms no user.
func (h HostRule) probeUserInfo(ctx context.Context, d *discovered, user bridge.UserID, tokens *oauth2.Token) userInfoResult {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	info, err := h.issuer.requestUserInfo(ctx, d, strings.TrimPrefix(string(user), h.issuer.userPrefix()), tokens)
	if err != nil {
		return userInfoResult{}
	}
	return userInfoResult{true, h.findClaim(sourceUserInfo, info.all).Form}
}

// searchUserInfo returns an error only for an outage.
func (h HostRule) searchUserInfo(ctx context.Context, d *discovered, user bridge.UserID, tokens *oauth2.Token) (claimFinding, error) {
	if d.provider.UserInfoEndpoint() == "" {
		return claimFinding{}, nil
	}
	o := h.issuer
	info, err := o.requestUserInfo(ctx, d, strings.TrimPrefix(string(user), o.userPrefix()), tokens)
	if err == nil {
		return h.findClaim(sourceUserInfo, info.all), nil
	}
	outage := o.reportUnavailable(ctx, err)
	if errors.Is(err, errNoUserInfo) {
		return claimFinding{}, nil
	}
	return claimFinding{}, outage
}

// decide returns the verdict for a finding, and logs an exclusion.
func (h HostRule) decide(user bridge.UserID, found claimFinding) HostVerdict {
	if !found.Allowed {
		h.logExclusion(user, found)
	}
	return HostVerdict{Rule: h.id, Allowed: found.Allowed, Checked: time.Now().Unix()}
}
