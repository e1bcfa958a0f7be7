package gate

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/oauth2"

	"dragoman/bridge"
)

// errNoUserInfo marks the failures of UserInfo that are no outage.
var errNoUserInfo = errors.New("UserInfo has no profile for the token")

// LoadProfile completes the Principal of an access token, which id has verified, from UserInfo. It returns BadRequest if a
// required claim is missing there too. Only an OIDC has UserInfo; with any other Identity, p stays unchanged.
func LoadProfile(ctx context.Context, id bridge.Identity, token bridge.Secret, p bridge.Principal) (bridge.Principal, error) {
	o, ok := unwrapOIDC(id)
	if !ok || p.Complete {
		return p, nil
	}
	complete, err := o.loadCached("profile "+token, func() (bridge.Principal, error) {
		return o.requestProfile(context.WithoutCancel(ctx), token, p) // the HTTP client has a timeout
	})
	return complete, withUserName(err, token)
}

func unwrapOIDC(id bridge.Identity) (*OIDC, bool) {
	if r, ok := id.(revocableIdentity); ok {
		id = r.Identity
	}
	o, ok := id.(*OIDC)
	return o, ok
}

// loadCached briefly caches the result of a lookup at the issuer.
func (o *OIDC) loadCached(key bridge.Secret, load func() (bridge.Principal, error)) (bridge.Principal, error) {
	hash := sha256.Sum256([]byte(key))
	entry, _ := o.profileRequests.LoadOrStore(hash, new(profileRequest))
	defer o.profileRequests.CompareAndDelete(hash, entry)
	request, _ := entry.(*profileRequest)
	request.Lock()
	defer request.Unlock()
	result, cached := o.profiles.get(hash, time.Now())
	if !cached {
		result.grant, result.err = load()
		result.until = time.Now().Add(validCacheTime)
		if bridge.CodeOf(result.err) == bridge.Unavailable {
			result.until = time.Now().Add(invalidCacheTime)
		}
		o.profiles.put(hash, result, time.Now())
	}
	return result.grant, result.err
}

// profileRequest serializes the lookups of one token, because a page sends its first requests concurrently.
type profileRequest struct{ sync.Mutex }

func (o *OIDC) requestProfile(ctx context.Context, token bridge.Secret, p bridge.Principal) (bridge.Principal, error) {
	d, err := o.provider(ctx)
	if err != nil {
		return p, err
	}
	has := p.Profile
	c := &claims{
		Subject: strings.TrimPrefix(string(p.User), o.userPrefix()),
		Mail:    has.Mail, Verified: looseBool(has.MailVerified), Given: has.First, Family: has.Last, Nickname: has.Nickname,
		Name: has.FullName, Phone: has.Phone, Groups: has.Groups, Tenant: has.Tenant, Tariff: has.Tariff,
	}
	err = o.completeProfile(ctx, d, c, &oauth2.Token{AccessToken: string(token)})
	missing := o.missingClaim(c)
	switch {
	case errors.Is(err, errNoUserInfo):
		return p, &bridge.Error{Code: bridge.BadRequest, Msg: "the access token has no " + missing, Err: truncateError(err)}
	case err != nil:
		return p, o.reportUnavailable(ctx, err)
	case missing != "":
		return p, bridge.Errorf(bridge.BadRequest, "neither the access token nor UserInfo has %s (oidc.required)", missing)
	}
	complete := o.grant(c, p.User)
	p.Name, p.Profile, p.Complete = complete.Name, complete.Profile, true
	return p, nil
}

// completeProfile requests the claims that a token lacks from UserInfo (OpenID Connect Core 1.0, 5.3).
func (o *OIDC) completeProfile(ctx context.Context, d *discovered, c *claims, tokens *oauth2.Token) error {
	verified := bool(c.Verified) || o.cfg.TrustMail
	complete := verified && c.findMissing(append(profileClaims(), o.cfg.Required...)) == ""
	if complete || d.provider.UserInfoEndpoint() == "" {
		return nil
	}
	more, err := o.requestUserInfo(ctx, d, c.Subject, tokens)
	if err != nil {
		return err
	}
	c.addMissing(more)
	return nil
}

func (o *OIDC) requestUserInfo(ctx context.Context, d *discovered, subject string, tokens *oauth2.Token) (*claims, error) {
	var more claims
	info, err := d.provider.UserInfo(oidc.ClientContext(ctx, o.client), oauth2.StaticTokenSource(tokens))
	if err == nil {
		err = errors.Join(info.Claims(&more), info.Claims(&more.all))
	}
	switch {
	case err != nil:
		text := strings.ReplaceAll(err.Error(), tokens.AccessToken, "redacted") // it quotes the status and the response
		if strings.HasPrefix(text, "401") || strings.HasPrefix(text, "403") {
			return nil, fmt.Errorf("%w: %s", errNoUserInfo, text)
		}
		return nil, errors.New("UserInfo: " + text)
	case more.Subject != subject:
		return nil, fmt.Errorf("%w: it describes another subject", errNoUserInfo)
	}
	return &more, nil
}

func (c *claims) addMissing(from *claims) {
	if c.Mail == "" || !bool(c.Verified) && strings.EqualFold(c.Mail, from.Mail) { // a verification applies to one address
		c.Mail, c.Verified = from.Mail, from.Verified
	}
	c.Given = cmp.Or(c.Given, from.Given)
	c.Family = cmp.Or(c.Family, from.Family)
	c.Name = cmp.Or(c.Name, from.Name)
	c.Nickname = cmp.Or(c.Nickname, from.Nickname)
	c.Username = cmp.Or(c.Username, from.Username)
	c.Phone = cmp.Or(c.Phone, from.Phone)
	c.Tenant = cmp.Or(c.Tenant, from.Tenant)
	c.Tariff = cmp.Or(c.Tariff, from.Tariff)
	if !c.has("groups") {
		c.Groups, c.Groups2 = from.Groups, from.Groups2
	}
}
