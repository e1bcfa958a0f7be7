package gate

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"hash/fnv"
	"strings"

	"dragoman/bridge"
)

// DevIdentity accepts every token without verification. It is for development, where only localhost can connect.
// If the token is a JWT, the user is taken from its claims, otherwise from its text. Profile fields that clients
// need and the token lacks are generated. It implements bridge.Identity.
type DevIdentity struct{}

var _ bridge.Identity = DevIdentity{}

// Issuer implements bridge.Identity.
func (DevIdentity) Issuer() (name, url string) { return "development", "" }

// ByIDToken implements bridge.Identity. It returns Unauthenticated for an empty token.
func (DevIdentity) ByIDToken(ctx context.Context, token bridge.Secret) (bridge.Principal, error) {
	if err := ctx.Err(); err != nil {
		return bridge.Principal{}, unavailable(err)
	}
	text := strings.TrimSpace(string(token))
	if text == "" || len(text) > maxToken {
		return bridge.Principal{}, bridge.Errorf(bridge.Unauthenticated, "the token is empty, or too long")
	}
	c := parseUnverified(text)
	if c == nil {
		c = &claims{Subject: text}
	}
	name := truncateName(cmp.Or(c.Nickname, c.Name, strings.TrimSpace(c.Given+" "+c.Family), c.Username, c.Mail, c.Subject))
	first, last, _ := strings.Cut(name, " ")
	c.Nickname = name
	c.Given, c.Family = cmp.Or(c.Given, first), cmp.Or(c.Family, last, "Developer")
	c.Mail, c.Verified = cmp.Or(c.Mail, fakeAddress(c.Subject)), true
	return c.grant(bridge.UserID("open:" + shortenID(c.Subject))), nil
}

// ByAccessToken implements bridge.Identity.
func (d DevIdentity) ByAccessToken(ctx context.Context, token bridge.Secret) (bridge.Principal, error) {
	g, err := d.ByIDToken(ctx, token)
	g.Complete = err == nil
	return g, err
}

// parseUnverified returns the claims of a JWT without checking its signature. It returns nil if the token is not a
// JWT or names no user.
func parseUnverified(token string) *claims {
	parts := strings.Split(token, ".")
	if len(parts) != 3 {
		return nil
	}
	raw, err := base64.RawURLEncoding.DecodeString(strings.TrimRight(parts[1], "="))
	var c claims
	if err != nil || json.Unmarshal(raw, &c) != nil {
		return nil
	}
	if c.Subject = cmp.Or(c.Subject, c.Username, c.Mail, c.Name); c.Subject == "" {
		return nil
	}
	return &c
}

// shortenID removes control characters from an id. If it is longer than 100 bytes, its end is replaced by a hash.
func shortenID(s string) string {
	s = strings.ToValidUTF8(strings.Map(func(r rune) rune {
		if r < ' ' || r == 0x7f {
			return -1
		}
		return r
	}, s), "")
	if len(s) <= 100 {
		return s
	}
	h := fnv.New64a()
	h.Write([]byte(s))
	return strings.ToValidUTF8(s[:80], "") + fmt.Sprintf("-%016x", h.Sum64())
}

// fakeAddress generates an email address that clients accept as valid.
func fakeAddress(subject string) string {
	local := strings.Map(func(r rune) rune {
		if r >= 'a' && r <= 'z' || r >= '0' && r <= '9' {
			return r
		}
		return '.'
	}, strings.ToLower(shortenID(subject)))
	if local = strings.Trim(local, "."); len(local) > 60 {
		local = local[:60]
	}
	return cmp.Or(local, "somebody") + "@development.example"
}
