package asn

import (
	"bytes"
	"context"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"

	"dragoman/bridge"
	"dragoman/bridge/gate"
	"dragoman/bridge/schedule/mail"
	"dragoman/config/textfile"
)

// TokenIssuer describes the third party, such as UC-Connect, whose JWTs are accepted as tokens.
type TokenIssuer struct {
	// Value of the iss claim of the issuer's tokens. Empty: no third-party tokens are accepted.
	Name string
	// File with the issuer's public keys: PEM keys or certificates, or a JSON Web Key Set. It is read at startup.
	KeyFile string
	// Shared key of at least 32 bytes for tokens that are signed with HMAC, instead of key_file.
	Secret bridge.Secret
	// Value that the aud claim must contain. Empty: tokens must have no aud claim.
	Audience string
	// Claim that identifies the user.
	UserClaim string
	// Claim with the ID of the conference that the user moderates. A token without it only identifies the user.
	ConferenceClaim string
	// Treat the email claim as verified, regardless of email_verified. The address gives access to meetings.
	TrustMail bool
}

// minSecret is the minimum length of an HMAC key, in bytes (RFC 7518, 3.2).
const minSecret = 32

func (i TokenIssuer) validate() error {
	switch {
	case i.Name == "" && i.KeyFile == "" && i.Secret == "":
		return nil
	case i.Name == "" || i.Name == issuer:
		return errors.New("token_issuer.name: must be the iss claim of the third party's tokens")
	case (i.KeyFile == "") == (i.Secret == ""):
		return errors.New("token_issuer: set either key_file or secret")
	case i.Secret != "" && len(i.Secret) < minSecret:
		return fmt.Errorf("token_issuer.secret: must have at least %d bytes", minSecret)
	case i.UserClaim == "":
		return errors.New("token_issuer.user_claim: must not be empty")
	}
	return nil
}

// thirdParty verifies the tokens of Config.TokenIssuer.
type thirdParty struct {
	TokenIssuer
	keys []any
	// algorithms are either all symmetric or all asymmetric, so that a public key is never an HMAC key (RFC 8725,
	// 3.1).
	algorithms []jose.SignatureAlgorithm
}

func hmacAlgorithms() []jose.SignatureAlgorithm {
	return []jose.SignatureAlgorithm{jose.HS256, jose.HS384, jose.HS512}
}

func publicKeyAlgorithms() []jose.SignatureAlgorithm {
	return []jose.SignatureAlgorithm{
		jose.RS256, jose.RS384, jose.RS512, jose.PS256, jose.PS384, jose.PS512, jose.ES256, jose.ES384, jose.ES512, jose.EdDSA,
	}
}

// newThirdParty loads the issuer's keys.
func newThirdParty(i TokenIssuer) (thirdParty, error) {
	if i.KeyFile == "" {
		return thirdParty{i, []any{[]byte(i.Secret)}, hmacAlgorithms()}, nil
	}
	data, err := textfile.ReadBytes(i.KeyFile, textfile.MaxSize)
	var keys []any
	if err == nil {
		keys, err = parsePublicKeys(bytes.TrimSpace(bytes.TrimPrefix(data, []byte("\ufeff"))))
	}
	if err == nil && len(keys) == 0 {
		err = errors.New("the file has no key; expected PEM or a JSON Web Key Set")
	}
	if err != nil {
		return thirdParty{}, fmt.Errorf("token_issuer.key_file: %w", err)
	}
	return thirdParty{i, keys, publicKeyAlgorithms()}, nil
}

// parsePublicKeys parses a JSON Web Key Set or PEM blocks.
func parsePublicKeys(data []byte) (keys []any, err error) {
	if bytes.HasPrefix(data, []byte("{")) {
		var set jose.JSONWebKeySet
		if err := json.Unmarshal(data, &set); err != nil {
			return nil, fmt.Errorf("invalid JSON Web Key Set: %w", err)
		}
		for _, k := range set.Keys {
			if !k.IsPublic() {
				return nil, errors.New("the key set must contain only public keys")
			}
			keys = append(keys, k.Key)
		}
		return keys, nil
	}
	for block, rest := pem.Decode(data); block != nil; block, rest = pem.Decode(rest) {
		key, err := parsePEMKey(block)
		if err != nil {
			return nil, err
		}
		keys = append(keys, key)
	}
	return keys, nil
}

func parsePEMKey(block *pem.Block) (any, error) {
	switch block.Type {
	case "PUBLIC KEY":
		return x509.ParsePKIXPublicKey(block.Bytes)
	case "RSA PUBLIC KEY":
		return x509.ParsePKCS1PublicKey(block.Bytes)
	case "CERTIFICATE":
		cert, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			return nil, err
		}
		return cert.PublicKey, nil
	}
	return nil, fmt.Errorf("expected a public key or a certificate, got a %s", block.Type)
}

// read verifies a token and returns its claims. Errors are Unauthenticated.
func (p thirdParty) read(token bridge.Secret) (Claims, error) {
	t, err := jwt.ParseSigned(string(token), p.algorithms)
	if err != nil {
		return Claims{}, bridge.Errorf(bridge.Unauthenticated, "the token's algorithm does not fit the key of dialects.asn.token_issuer")
	}
	for _, key := range p.keys {
		var registered jwt.Claims
		var all map[string]any
		if t.Claims(key, &registered, &all) != nil {
			continue
		}
		if err := p.checkRegistered(registered); err != nil {
			return Claims{}, err
		}
		return p.convert(registered, all)
	}
	return Claims{}, bridge.Errorf(bridge.Unauthenticated, "the token is invalid")
}

// checkRegistered checks the audience and the validity period.
func (p thirdParty) checkRegistered(c jwt.Claims) error {
	switch err := c.ValidateWithLeeway(jwt.Expected{Issuer: p.Name, Time: time.Now()}, gate.DefaultSkew); {
	case c.Expiry == nil:
		return bridge.Errorf(bridge.Unauthenticated, "the token has no exp claim")
	case errors.Is(err, jwt.ErrExpired):
		return &bridge.Error{Code: bridge.Unauthenticated, Msg: "the token has expired", Err: errExpired}
	case err != nil:
		return bridge.Errorf(bridge.Unauthenticated, "the token is not valid yet: check the clocks of its issuer and this server")
	case (p.Audience != "" || len(c.Audience) > 0) && !c.Audience.Contains(p.Audience):
		return bridge.Errorf(bridge.Unauthenticated, "the token is for another audience (dialects.asn.token_issuer.audience)")
	}
	return nil
}

// convert returns the Claims of a verified token.
func (p thirdParty) convert(registered jwt.Claims, all map[string]any) (c Claims, err error) {
	text := func(claim string) string {
		s, _ := all[claim].(string)
		return s
	}
	user := text(p.UserClaim)
	if user == "" || len(user) > bridge.MaxName || sanitizeLine(user) != user {
		return c, bridge.Errorf(bridge.Unauthenticated, "the token has no valid %s claim (dialects.asn.token_issuer.user_claim)", p.UserClaim)
	}
	// Login stays empty, because a login name that is a mail address counts as a trusted address.
	c = Claims{
		User: bridge.UserID("issuer:" + user), Name: bridge.Truncate(sanitizeLine(text("name")), bridge.MaxName),
		Issuer: p.Name, Expires: registered.Expiry.Time().Unix(),
	}
	if strings.TrimSpace(c.Name) == "" {
		c.Name = user
	}
	if registered.IssuedAt != nil {
		c.Issued = registered.IssuedAt.Time().Unix()
	}
	if address := text("email"); (p.TrustMail || all["email_verified"] == true) && mail.IsAddress(address) {
		c.Mail = address
	}
	if all[p.ConferenceClaim] != nil {
		if c.Conference, err = bridge.Normalize(text(p.ConferenceClaim)); err != nil {
			return c, bridge.Errorf(bridge.Unauthenticated, "the token's %s claim is not a conference ID", p.ConferenceClaim)
		}
	}
	return c, nil
}

// issuerOf returns the unverified iss claim of a token, or "".
func issuerOf(token bridge.Secret) string {
	t, err := jwt.ParseSigned(string(token), append(hmacAlgorithms(), publicKeyAlgorithms()...))
	var c struct {
		Issuer string `json:"iss"`
	}
	if err != nil || t.UnsafeClaimsWithoutVerification(&c) != nil {
		return ""
	}
	return c.Issuer
}

// readAnyToken verifies a token of this server, of the third party or of the identity provider. It does not check
// for revocation; see verifyClaims.
func (srv *server) readAnyToken(ctx context.Context, token bridge.Secret) (Claims, error) {
	from, provider := issuerOf(token), ""
	if srv.env.Login != nil {
		_, provider = srv.env.Login.Issuer()
	}
	switch from {
	case "", issuer:
		return readToken(srv.env.IDs, token)
	case srv.thirdParty.Name:
		return srv.thirdParty.read(token)
	case provider:
		a, err := srv.authenticateIDToken(ctx, token)
		return a.claims(), err
	}
	return Claims{}, bridge.Errorf(bridge.Unauthenticated, "the token's issuer is not trusted (dialects.asn.token_issuer.name)")
}

// isThirdParty reports whether verified claims are those of the third party.
func (c Claims) isThirdParty() bool { return c.Issuer != "" && c.Issuer != issuer }
