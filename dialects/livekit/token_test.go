package livekit

import (
	"errors"
	"maps"
	"reflect"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"
	"github.com/livekit/protocol/auth"
)

func newDevServer() *server {
	srv := &server{keys: &keyring{dev: true}}
	srv.keys.set(Config{})
	return srv
}

// signClaims signs a valid token after changes to its claims. A nil value deletes a claim.
func signClaims(tb testing.TB, method jwt.SigningMethod, key any, changes jwt.MapClaims) string {
	claims := jwt.MapClaims{"iss": "devkey", "sub": "ann", "exp": time.Now().Add(time.Hour).Unix(), "video": map[string]any{"roomJoin": true, "room": "r"}}
	maps.Copy(claims, changes)
	maps.DeleteFunc(claims, func(_ string, v any) bool { return v == nil })
	token, err := jwt.NewWithClaims(method, claims).SignedString(key)
	if err != nil {
		tb.Fatal(err)
	}
	return token
}

func verifyAsLiveKit(token string) (*auth.ClaimGrants, error) {
	v, err := auth.ParseAPIToken(token)
	if err != nil {
		return nil, err
	}
	_, grants, err := v.Verify(map[string]string{"devkey": "secret"}[v.APIKey()])
	return grants, err
}

func TestTokensAreVerifiedAsByLiveKit(t *testing.T) {
	secret, in := []byte("secret"), func(seconds int64) int64 { return time.Now().Unix() + seconds }
	tokens := map[string]string{
		"empty":               "",
		"other secret":        signClaims(t, jwt.SigningMethodHS256, []byte("other"), nil),
		"expired and invalid": signClaims(t, jwt.SigningMethodHS256, []byte("other"), jwt.MapClaims{"exp": in(-90)}),
		"HS512":               signClaims(t, jwt.SigningMethodHS512, secret, nil),
		"unsigned":            signClaims(t, jwt.SigningMethodNone, jwt.UnsafeAllowNoneSignatureType, nil),
	}
	for name, changes := range map[string]jwt.MapClaims{
		"valid": nil, "no issuer": {"iss": nil}, "other issuer": {"iss": "other"}, "no expiry": {"exp": nil},
		"expired": {"exp": in(-90)}, "just expired": {"exp": in(-30)}, "early": {"nbf": in(90)}, "slightly early": {"nbf": in(30)},
		"issued later": {"iat": in(900)}, "only an id": {"sub": nil, "jti": "ben"}, "identity claim": {"sub": nil, "identity": "ben"},
		"invalid grant": {"video": 1}, "names of the server's claims": {"refreshed": "yes", "stored": 1, "joined": 2},
	} {
		tokens[name] = signClaims(t, jwt.SigningMethodHS256, secret, changes)
	}
	for name, token := range tokens {
		got, err := newDevServer().verifyToken(token)
		want, wantErr := verifyAsLiveKit(token)
		isSame := func(cause error) bool { return errors.Is(err, cause) == errors.Is(wantErr, cause) }
		if (err == nil) != (wantErr == nil) || !isSame(jwt.ErrTokenExpired) || !isSame(jwt.ErrTokenNotValidYet) || !reflect.DeepEqual(got.ClaimGrants, want) {
			t.Errorf("%s: got %+v, %v; want %+v, %v", name, got.ClaimGrants, err, want, wantErr)
		}
	}
}

func BenchmarkVerifyToken(b *testing.B) {
	srv, token := newDevServer(), signClaims(b, jwt.SigningMethodHS256, []byte("secret"), nil)
	for name, verify := range map[string]func() error{
		"dragoman": func() error { _, err := srv.verifyToken(token); return err },
		"livekit":  func() error { _, err := verifyAsLiveKit(token); return err },
	} {
		b.Run(name, func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				if err := verify(); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
