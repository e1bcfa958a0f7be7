package asn_test

import (
	"context"
	"crypto/ed25519"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"

	"dragoman/bridge"
	"dragoman/dialects/asn"
	"dragoman/dialects/asn/rose"
)

const (
	thirdPartyName   = "https://tokens.example.org"
	thirdPartySecret = "thirty-two bytes of a shared key"
)

func issuerKey(seed string) ed25519.PrivateKey {
	return ed25519.NewKeyFromSeed([]byte(strings.Repeat(seed, ed25519.SeedSize)))
}

func publicPEM(t *testing.T, key ed25519.PrivateKey) string {
	t.Helper()
	der, err := x509.MarshalPKIXPublicKey(key.Public())
	if err != nil {
		t.Fatal(err)
	}
	return string(pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: der}))
}

func keyFile(t *testing.T, content string) string {
	t.Helper()
	name := filepath.Join(t.TempDir(), "keys")
	if err := os.WriteFile(name, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	return name
}

// signToken returns a token of the third party for the user "uc7". A nil value in changes removes a claim.
func signToken(t *testing.T, key any, changes map[string]any) bridge.Secret {
	t.Helper()
	algorithm := jose.EdDSA
	if _, shared := key.([]byte); shared {
		algorithm = jose.HS256
	}
	s, err := jose.NewSigner(jose.SigningKey{Algorithm: algorithm, Key: key}, nil)
	if err != nil {
		t.Fatal(err)
	}
	claims := map[string]any{"iss": thirdPartyName, "sub": "uc7", "iat": time.Now().Unix(), "exp": time.Now().Add(time.Hour).Unix()}
	maps.Copy(claims, changes)
	maps.DeleteFunc(claims, func(_ string, v any) bool { return v == nil })
	text, err := jwt.Signed(s).Claims(claims).Serialize()
	if err != nil {
		t.Fatal(err)
	}
	return bridge.Secret(text)
}

func withIssuer(change func(*asn.TokenIssuer)) func(*world) {
	return func(w *world) {
		w.configure(func(c *asn.Config) { c.TokenIssuer.Name = thirdPartyName; change(&c.TokenIssuer) })
	}
}

func TestThirdPartyTokens(t *testing.T) {
	key := issuerKey("a")
	keys := publicPEM(t, issuerKey("b")) + publicPEM(t, key)
	file := keyFile(t, keys)
	inBubble(t, withIssuer(func(c *asn.TokenIssuer) { c.KeyFile = file }), func(t *testing.T, w *world) {
		with := func(claim string, value any) bridge.Secret { return signToken(t, key, map[string]any{claim: value}) }
		w.checkJoins("c-1", map[string]joinCase{"creates the conference": {token: with("conference", "c-1"), role: rose.RoleModerator}})
		w.checkJoins("c-1", map[string]joinCase{
			"moderator":              {token: with("conference", "c-1"), role: rose.RoleModerator},
			"user":                   {token: with("conference", nil)},
			"another conference":     {token: with("conference", "c-2"), err: rose.TokenInvalid},
			"conference is a number": {token: with("conference", 1), err: rose.TokenInvalid},
			"another issuer":         {token: with("iss", "https://other.example"), err: rose.TokenInvalid},
			"another audience":       {token: with("aud", "mail"), err: rose.TokenInvalid},
			"no user":                {token: with("sub", nil), err: rose.TokenInvalid},
			"no expiry":              {token: with("exp", nil), err: rose.TokenInvalid},
			"expired":                {token: with("exp", time.Now().Add(-2*time.Minute).Unix()), err: rose.TokenInvalid},
			"not valid yet":          {token: with("nbf", time.Now().Add(2*time.Minute).Unix()), err: rose.TokenInvalid},
			"another key":            {token: signToken(t, issuerKey("c"), nil), err: rose.TokenInvalid},
			"HMAC of the public key": {token: signToken(t, []byte(keys), nil), err: rose.TokenInvalid},
		})
		w.Join(bridge.JoinRequest{Room: "open", Create: &bridge.Spec{Settings: bridge.Settings{Default: bridge.Speaker}}})
		w.checkJoins("open", map[string]joinCase{"open room of another dialect": {token: with("conference", "open")}})
		w.storeEvent()
		w.checkJoins("event", map[string]joinCase{
			"conference claim":   {token: with("conference", "event"), err: rose.TokenInvalid},
			"unverified address": {token: with("email", "carol@example.org"), err: rose.TokenInvalid},
			"address as user":    {token: with("sub", "carol@example.org"), err: rose.TokenInvalid},
			"verified address":   {token: signToken(t, key, map[string]any{"email": "carol@example.org", "email_verified": true})},
		})
		header := http.Header{"Authorization": {"JWT " + string(with("name", "Ursula"))}}
		if status, _, body := w.post("/rest/asnScheduleMeeting", header, rose.JSON.Marshal(meetingWith())); status != http.StatusOK || !strings.Contains(string(body), "Ursula") {
			t.Errorf("login: %d %s", status, body)
		}
	})
}

func TestThirdPartySettings(t *testing.T) {
	key := issuerKey("a")
	set, err := json.Marshal(jose.JSONWebKeySet{Keys: []jose.JSONWebKey{{Key: key.Public()}}})
	if err != nil {
		t.Fatal(err)
	}
	file := keyFile(t, string(set))
	inBubble(t, withIssuer(func(c *asn.TokenIssuer) { c.KeyFile, c.Audience = file, "sfu" }), func(t *testing.T, w *world) {
		w.checkJoins("c-1", map[string]joinCase{
			"audience":    {token: signToken(t, key, map[string]any{"aud": []string{"mail", "sfu"}}), role: rose.RoleModerator},
			"no audience": {token: signToken(t, key, nil), err: rose.TokenInvalid},
		})
	})
	shared := func(c *asn.TokenIssuer) {
		c.Secret, c.UserClaim, c.ConferenceClaim, c.TrustMail = thirdPartySecret, "uid", "room", true
	}
	inBubble(t, withIssuer(shared), func(t *testing.T, w *world) {
		var made rose.ScheduleMeetingResult
		w.call(t, "alice", "asnScheduleMeeting", meetingWith(), &made)
		id, secret := made.Meeting.ConferenceID, []byte(thirdPartySecret)
		w.checkJoins(id, map[string]joinCase{
			"claim names": {token: signToken(t, secret, map[string]any{"sub": nil, "uid": "7", "room": id}), role: rose.RoleModerator},
			"organizer":   {token: signToken(t, secret, map[string]any{"uid": "7", "email": "alice@example.org"}), role: rose.RoleModerator},
		})
	})
	inBubble(t, nil, func(t *testing.T, w *world) {
		w.checkJoins("c-1", map[string]joinCase{"no issuer": {token: signToken(t, []byte(thirdPartySecret), nil), err: rose.TokenInvalid}})
	})
}

func TestThirdPartyConfigErrors(t *testing.T) {
	w := newWorld(t).open()
	defer closeWorld(t, w)
	private := string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY"}))
	for want, c := range map[string]asn.TokenIssuer{
		"token_issuer.name":     {Secret: thirdPartySecret},
		"either key_file":       {Name: thirdPartyName},
		"at least 32 bytes":     {Name: thirdPartyName, Secret: "short"},
		"token_issuer.key_file": {Name: thirdPartyName, KeyFile: filepath.Join(t.TempDir(), "missing")},
		"has no key":            {Name: thirdPartyName, KeyFile: keyFile(t, "text")},
		"got a PRIVATE KEY":     {Name: thirdPartyName, KeyFile: keyFile(t, private)},
	} {
		c.UserClaim = "sub"
		w.configure(func(cfg *asn.Config) { cfg.TokenIssuer = c })
		if err := asn.New().Mount(http.NewServeMux(), w.Env); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
}

// oneTokenProvider is an identity provider that accepts one ID token, as Bob's.
type oneTokenProvider struct {
	issuer
	token bridge.Secret
}

func (p oneTokenProvider) ByIDToken(ctx context.Context, token bridge.Secret) (bridge.Principal, error) {
	if token == p.token {
		return bridge.Principal{User: "test:bob"}, nil
	}
	return p.issuer.ByIDToken(ctx, token)
}

func TestIDTokenInJoin(t *testing.T) {
	_, url := issuer{}.Issuer()
	token := signToken(t, issuerKey("a"), map[string]any{"iss": url})
	inBubble(t, func(w *world) { w.Env.Login = oneTokenProvider{token: token} }, func(t *testing.T, w *world) {
		w.storeEvent()
		w.checkJoins("event", map[string]joinCase{
			"invitee": {token: token},
			"invalid": {token: signToken(t, issuerKey("b"), map[string]any{"iss": url}), err: rose.TokenInvalid},
		})
	})
}
