package gate

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"strings"
	"time"

	"dragoman/bridge"
)

// Size limits of tokens, in bytes.
const (
	maxToken   = 32 << 10
	maxSubject = 255 // OpenID Connect Core 1.0, 2
)

// claims holds the claims of a token or an introspection response (OpenID Connect Core 1.0, 5.1; RFC 9068; RFC
// 7662; the x_grp, tenant_id and tariff_id of dialects/k3k/PROTOCOL.md 4.2).
type claims struct {
	Issuer   string     `json:"iss"`
	Subject  string     `json:"sub"`
	Audience stringList `json:"aud"`
	Expires  float64    `json:"exp"`
	Issued   float64    `json:"iat"`
	Party    string     `json:"azp"`
	Client   string     `json:"client_id"`
	Type     string     `json:"typ"` // set by Keycloak: "ID", "Bearer"
	Nonce    string     `json:"nonce"`
	Hash     string     `json:"at_hash"`

	Mail     string      `json:"email"`
	Verified looseBool   `json:"email_verified"`
	Given    string      `json:"given_name"`
	Family   string      `json:"family_name"`
	Name     string      `json:"name"`
	Nickname string      `json:"nickname"`
	Username string      `json:"preferred_username"`
	Phone    string      `json:"phone_number"`
	Groups   stringList  `json:"x_grp"`
	Groups2  stringList  `json:"groups"`
	Tenant   string      `json:"tenant_id"`
	Tariff   string      `json:"tariff_id"`
	Realm    realmAccess `json:"realm_access"`

	kind    string // typ of the JWT header: "JWT", "at+jwt"
	expires time.Time
	all     claimSet // only of UserInfo and introspection
}

// stringList is a JSON string or an array of strings. Any other value is treated as absent, because issuers put
// arbitrary data into claims that this server does not require.
type stringList []string

// UnmarshalJSON implements json.Unmarshaler.
func (s *stringList) UnmarshalJSON(data []byte) error {
	var one string
	var many []string
	if json.Unmarshal(data, &one) == nil && one != "" {
		*s = stringList{one}
	} else if json.Unmarshal(data, &many) == nil {
		*s = many
	}
	return nil
}

// realmAccess is Keycloak's claim realm_access. A value of another form is treated as absent.
type realmAccess struct{ roles stringList }

// UnmarshalJSON implements json.Unmarshaler.
func (r *realmAccess) UnmarshalJSON(data []byte) error {
	var v struct{ Roles stringList }
	if json.Unmarshal(data, &v) == nil {
		r.roles = v.Roles
	}
	return nil
}

// looseBool is true for the JSON values true and "true".
type looseBool bool

// UnmarshalJSON implements json.Unmarshaler.
func (b *looseBool) UnmarshalJSON(data []byte) error {
	*b = strings.Trim(string(data), `"`) == "true"
	return nil
}

// kindOf returns the typ of a JWT's header in lower case, and whether the token is a signed JWT.
func kindOf(token bridge.Secret) (kind string, is bool) {
	head, rest, _ := strings.Cut(string(token), ".")
	var h struct {
		Type string `json:"typ"`
		Alg  string `json:"alg"`
	}
	raw, err := base64.RawURLEncoding.DecodeString(head)
	if err != nil || strings.Count(rest, ".") != 1 || json.Unmarshal(raw, &h) != nil {
		return "", false
	}
	return strings.TrimPrefix(strings.ToLower(h.Type), "application/"), h.Alg != ""
}

// accessKind is the type of access tokens (RFC 9068 2.1).
const accessKind = "at+jwt"

// isAccess reports whether a token declares itself an access token.
func (c *claims) isAccess() bool { return c.kind == accessKind || strings.EqualFold(c.Type, "Bearer") }

// isID reports whether a token declares itself an ID token or has claims that only ID tokens have. If an issuer
// omits all of them, only the audience distinguishes the two kinds.
func (c *claims) isID() bool {
	return !c.isAccess() && (strings.EqualFold(c.Type, "ID") || c.Nonce != "" || c.Hash != "")
}

// has reports whether a claim from Claims is present.
func (c *claims) has(name string) bool {
	switch name {
	case "sub":
		return c.Subject != ""
	case "email":
		return c.Mail != ""
	case "given_name":
		return c.Given != ""
	case "family_name":
		return c.Family != ""
	case "nickname":
		return c.Nickname != ""
	case "name":
		return c.Name != ""
	case "preferred_username":
		return c.Username != ""
	case "phone_number":
		return c.Phone != ""
	case "x_grp", "groups":
		return c.Groups != nil || c.Groups2 != nil
	case "tenant_id":
		return c.Tenant != ""
	}
	return false
}

// findMissing returns the first of some claims that is absent, or "".
func (c *claims) findMissing(names []string) string {
	for _, name := range names {
		if !c.has(name) {
			return name
		}
	}
	return ""
}

// profileClaims returns the claims of a complete profile.
func profileClaims() []string { return []string{"email", "given_name", "family_name"} }

// Claims returns the claim names that OIDCConfig.Required may contain.
func Claims() []string {
	return []string{
		"sub", "email", "given_name", "family_name", "nickname", "name", "preferred_username", "phone_number", "x_grp", "groups", "tenant_id",
	}
}

// grant converts the claims to a Principal.
func (c *claims) grant(user bridge.UserID) bridge.Principal {
	groups := c.Groups
	if groups == nil {
		groups = c.Groups2
	}
	both := strings.TrimSpace(c.Given + " " + c.Family)
	var issued time.Time
	if c.Issued > 0 {
		issued = time.Unix(int64(c.Issued), 0)
	}
	return bridge.Principal{
		User: user, Issued: issued, Name: truncateName(cmp.Or(c.Nickname, c.Name, both, c.Username, c.Mail)), Expires: c.expires,
		Roles: c.Realm.roles,
		Profile: &bridge.Profile{
			Mail: c.Mail, MailVerified: bool(c.Verified), First: c.Given, Last: c.Family, Nickname: c.Nickname, FullName: truncateName(c.Name),
			Phone: c.Phone, Tenant: c.Tenant, Tariff: c.Tariff, Groups: groups,
		},
	}
}

// FixedName returns the name under which an account that may not host attends. A nickname is often the login, so it comes
// last. The profile may be nil.
func FixedName(p *bridge.Profile, fallback string) string {
	if p != nil {
		for _, name := range []string{p.FullName, p.First + " " + p.Last, p.Nickname} {
			if name = strings.TrimSpace(bridge.SingleLine(name)); name != "" {
				return truncateName(name)
			}
		}
	}
	return truncateName(fallback)
}

// truncateName makes a name valid UTF-8 of at most bridge.MaxName bytes.
func truncateName(name string) string {
	return bridge.Truncate(strings.ToValidUTF8(name, ""), bridge.MaxName)
}
