package gate_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/gate"
	"dragoman/bridge/gate/oidctest"
)

type members = map[string]any

func (s *scene) respondAt(path string, status int, body members) {
	s.i.Instead(path, func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(status)
		json.NewEncoder(w).Encode(body)
	})
}

func (s *scene) codeClient() gate.CodeClient {
	return gate.CodeClient{Issuer: s.o, ID: oidctest.Frontend, Secret: "secret"}
}

// signInWith signs in with an ID token that has further claims, and also returns the parameters of the request.
func (s *scene) signInWith(claims members) (gate.AuthResult, url.Values, error) {
	q := gate.AuthRequest{Verifier: gate.NewVerifier(), Offline: true}
	location, err := s.codeClient().Start(s.Context(), "", q)
	if err != nil {
		s.Fatal(err)
	}
	u, _ := url.Parse(location)
	all := members{"iss": s.i.URL(), "sub": "42", "aud": oidctest.Frontend, "iat": time.Now().Unix(), "exp": time.Now().Unix() + 60, "nonce": u.Query().Get("nonce")}
	maps.Copy(all, claims)
	token, _ := s.i.Sign(members{}, all)
	s.respondAt(oidctest.Token, 200, members{"access_token": "the-access-token", "id_token": token})
	s.secrets = append(s.secrets, "the-access-token")
	res, err := s.codeClient().Finish(s.Context(), "", q, url.Values{"state": {q.State()}, "code": {"code"}})
	return res, u.Query(), err
}

func TestSignInClaims(t *testing.T) {
	entra := members{"name": "Ann", "preferred_username": "ann@tenant", "email": "a@x"}
	inScene(t, func(s *scene) {
		for name, c := range map[string]struct {
			token  members
			status int
			info   members
			want   string
		}{
			"only sub":        {nil, 200, members{"sub": "42"}, "42  false"},
			"UserInfo":        {nil, 200, members{"sub": "42", "name": "Ann", "email": "a@x", "email_verified": true}, "Ann a@x true"},
			"UserInfo fails":  {entra, 401, members{"error": "the-access-token"}, "Ann a@x false"},
			"same address":    {entra, 200, members{"sub": "42", "email": "a@x", "email_verified": true}, "Ann a@x true"},
			"another address": {entra, 200, members{"sub": "42", "email": "b@x", "email_verified": true}, "Ann a@x false"},
			"another subject": {nil, 200, members{"sub": "43", "name": "Ben", "email": "b@x"}, "42  false"},
		} {
			<-time.After(time.Minute) // each failure is logged
			s.respondAt("/userinfo", c.status, c.info)
			res, sent, err := s.signInWith(c.token)
			if err != nil {
				s.Fatalf("%s: %v", name, err)
			}
			if got := fmt.Sprintf("%s %s %t", res.Name, res.Profile.Mail, res.Profile.MailVerified); got != c.want || sent.Has("prompt") {
				s.Errorf("%s: got %q, want %q; sent %v", name, got, c.want, sent)
			}
		}
		if _, _, err := s.signInWith(members{"nonce": "another"}); err == nil {
			s.Error("another nonce was accepted")
		}
	})
	inScene(t, func(s *scene) {
		s.respondAt("/userinfo", 200, members{"sub": "42"})
		if _, _, err := s.signInWith(entra); bridge.CodeOf(err) != bridge.BadRequest {
			s.Errorf("without a required claim: %v", err)
		}
	}, func(c *gate.OIDCConfig) { c.Required = []string{"sub", "groups"} })
}

func TestIssuerWithoutOfflineScope(t *testing.T) {
	inScene(t, func(s *scene) {
		s.respondAt(oidctest.Discovery, 200, members{
			"issuer": s.i.URL(), "jwks_uri": s.i.URL() + oidctest.Keys, "token_endpoint": s.i.URL() + oidctest.Token, "grant_types_supported": []string{"refresh_token"},
		})
		res, sent, err := s.signInWith(nil)
		if err != nil || !res.NeedsConsent || sent.Get("access_type") != "offline" || sent.Get("scope") != "openid profile email" {
			s.Errorf("sent %v: %+v, %v", sent, res, err)
		}
	})
}

func TestRefusedScope(t *testing.T) {
	inScene(t, func(s *scene) {
		q := gate.AuthRequest{Verifier: gate.NewVerifier()}
		s.respondAt(oidctest.Token, 400, members{"error": "not_allowed"})
		for want, parameter := range map[string]string{"invalid_scope": "error", "not_allowed": "code"} {
			_, err := s.codeClient().Finish(s.Context(), "", q, url.Values{"state": {q.State()}, parameter: {"invalid_scope"}})
			if !errors.Is(err, gate.ErrScopeRefused) || !strings.Contains(err.Error(), want) {
				s.Errorf("got %v, want %s", err, want)
			}
		}
	})
}

func TestRefreshTokenWithExpiry(t *testing.T) {
	inScene(t, func(s *scene) {
		s.respondAt(oidctest.Token, 400, members{"error": "invalid_grant"})
		for _, life := range []int64{-1, 3600} {
			token, _ := s.i.Sign(members{}, members{"sub": "42", "exp": time.Now().Unix() + life})
			if _, _, err := s.codeClient().Refresh(s.Context(), "", bridge.Secret(token), gate.HostVerdict{}); errors.Is(err, gate.ErrSignInExpired) != (life < 0) {
				s.Errorf("valid for %d s: %v", life, err)
			}
		}
	})
}

func TestUserInfoOutageKeepsTheVerifiedAddress(t *testing.T) {
	inScene(t, func(s *scene) {
		s.respondAt("/userinfo", 503, members{})
		for claimed, want := range map[string]string{"": "a@x true", "A@x": "a@x true", "b@x": "b@x false"} {
			res, _, err := s.signInWith(members{"email": claimed})
			if err != nil || !res.Partial {
				s.Fatalf("%q: partial: %t, %v", claimed, res.Partial, err)
			}
			res.CompleteWith("Ann", bridge.Profile{Mail: "a@x", MailVerified: true})
			if got := fmt.Sprintf("%s %t", res.Profile.Mail, res.Profile.MailVerified); got != want {
				s.Errorf("%q: got %q, want %q", claimed, got, want)
			}
		}
	})
}
