package gate

import (
	"cmp"
	"context"
	"errors"
	"strings"

	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/oauth2"
)

// completeProfile requests the claims that an ID token lacks from UserInfo (OpenID Connect Core 1.0, 5.3).
func (o *OIDC) completeProfile(ctx context.Context, d *discovered, c *claims, tokens *oauth2.Token) error {
	verified := bool(c.Verified) || o.cfg.TrustMail
	complete := verified && c.findMissing(append(profileClaims(), o.cfg.Required...)) == ""
	if complete || d.provider.UserInfoEndpoint() == "" {
		return nil
	}
	var more claims
	info, err := d.provider.UserInfo(oidc.ClientContext(ctx, o.client), oauth2.StaticTokenSource(tokens))
	if err == nil {
		err = info.Claims(&more)
	}
	switch {
	case err != nil: // it quotes the response
		return errors.New("UserInfo: " + strings.ReplaceAll(err.Error(), tokens.AccessToken, "redacted"))
	case more.Subject != c.Subject:
		return errors.New("UserInfo describes another subject than the ID token")
	}
	c.addMissing(&more)
	return nil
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
