package gate_test

import (
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/gate"
	"dragoman/bridge/gate/oidctest"
)

// opaque makes the issuer create opaque access tokens with the given lifetime.
func (s *scene) opaque(good time.Duration) {
	s.i.Set(oidctest.Settings{Opaque: true, IDTokens: 24 * time.Hour, AccessTokens: good})
}

// skew is the allowed clock skew in these tests. It extends a token's validity.
const skew = time.Minute

// An introspection result is cached briefly.
func TestIntrospection(t *testing.T) {
	inScene(t, func(s *scene) {
		for _, opaque := range []bool{true, false} {
			s.i.Set(oidctest.Settings{Opaque: opaque, AccessTokens: time.Hour})
			got := s.login(oidctest.Mustang)
			before := s.i.Asked(oidctest.Introspection)
			for range 10 {
				g, err := s.access(got.Access)
				s.expectResult("an access token", g, err, 0, "")
				if !g.Expires.Equal(time.Now().Add(time.Hour + skew)) {
					s.Errorf("it is good until %v", g.Expires)
				}
			}
			if n := s.i.Asked(oidctest.Introspection) - before; n != 1 {
				s.Errorf("%d introspection requests", n)
			}
			if err := s.i.Client(oidctest.Mustang).Revoke(s.Context(), got); err != nil {
				s.Fatal(err)
			}
			time.Sleep(30*time.Second - time.Nanosecond) // synctest
			g, err := s.o.ByAccessToken(s.Context(), bridge.Secret(got.Access))
			s.expectResult("revoked a moment ago", g, err, 0, "")
			time.Sleep(time.Nanosecond) // synctest
			for range 10 {
				g, err = s.access(got.Access)
				s.expectResult("revoked", g, err, bridge.Unauthenticated, "not active")
			}
			time.Sleep(5*time.Second - time.Nanosecond) // synctest
			if n := s.i.Asked(oidctest.Introspection) - before; n != 2 {
				s.Errorf("%d introspection requests", n)
			}
			time.Sleep(time.Nanosecond) // synctest
			g, err = s.access(got.Access)
			s.expectResult("still revoked", g, err, bridge.Unauthenticated, "not active")
			if n := s.i.Asked(oidctest.Introspection) - before; n != 3 {
				s.Errorf("%d introspection requests", n)
			}
		}
		if n := s.o.Stats(); n.Introspections != 6 || n.Remembered != 2*(9+1+9) || n.Refused != 4 {
			s.Errorf("counted %+v", n)
		}
	}, withIntrospection)
}

// A result is not cached beyond the token's expiry.
func TestIntrospectionExpires(t *testing.T) {
	inScene(t, func(s *scene) {
		s.opaque(10 * time.Second)
		got := s.login(oidctest.Mustang).Access
		g, err := s.access(got)
		s.expectResult("good", g, err, 0, "")
		time.Sleep(11 * time.Second) // synctest
		g, err = s.access(got)
		s.expectResult("not good any more", g, err, bridge.Unauthenticated, "not active")
	}, withIntrospection)
}

func TestIntrospectionOfStrangers(t *testing.T) {
	inScene(t, func(s *scene) {
		s.opaque(time.Hour)
		g, err := s.access(s.login(oidctest.Stranger).Access)
		s.expectResult("a stranger's", g, err, bridge.Unauthenticated, "unexpected token audience")
		s.i.Set(oidctest.Settings{})
		got := s.login(oidctest.Mustang)
		before := s.i.Asked(oidctest.Introspection)
		other, err := oidctest.New(s.i.URL(), "ES256")
		if err != nil {
			s.Fatal(err)
		}
		forged, err := other.Client(oidctest.Mustang).Password(s.Context(), "ann", "ann's word")
		if err != nil {
			s.Fatal(err)
		}
		for what, token := range map[string]string{
			"a forged one": forged.Access, "an expired one": s.resign(got.Access, nil, map[string]any{"exp": 1}),
			"an ID token": got.ID, "nothing": "", "a long one": strings.Repeat("x", 32<<10+1),
		} {
			g, err := s.access(token)
			s.expectResult(what, g, err, bridge.Unauthenticated, "")
		}
		if n := s.i.Asked(oidctest.Introspection); n != before {
			s.Errorf("the issuer is asked about them %d times", n-before)
		}
		g, err = s.access("an invented token")
		s.expectResult("an invented token", g, err, bridge.Unauthenticated, "not active")
		g, err = s.id(got.ID)
		s.expectResult("an ID token as such", g, err, 0, "")
	}, withIntrospection)
}

// TestIntrospectionAnswers checks valid and invalid responses of other issuers.
func TestIntrospectionAnswers(t *testing.T) {
	for what, c := range map[string]struct {
		h    http.HandlerFunc
		want bridge.Code
		why  string
	}{
		"no more than needed":      {respondWith(200, `{"active":true,"sub":"6f1c-ann"}`), 0, ""},
		"Keycloak's":               {respondWith(200, `{"active":true,"sub":"6f1c-ann","aud":"account","azp":"mustang","typ":"Bearer"}`), 0, ""},
		"all":                      {respondWith(200, `{"active":true,"sub":"6f1c-ann","aud":["mustang"],"iss":"https://login.example.org","exp":4102444800}`), 0, ""},
		"expired just now":         {respondWith(200, `{"active":true,"sub":"6f1c-ann","exp":946684799}`), 0, ""},
		"no subject":               {respondWith(200, `{"active":true}`), bridge.Unauthenticated, "no valid subject"},
		"no subject, known client": {respondWith(200, `{"active":true,"client_id":"mustang"}`), bridge.Unauthenticated, "no valid subject"},
		"an ID token":              {respondWith(200, `{"active":true,"sub":"6f1c-ann","client_id":"mustang","typ":"ID"}`), bridge.Unauthenticated, "got an ID token"},
		"expired":                  {respondWith(200, `{"active":true,"sub":"6f1c-ann","exp":946684700}`), bridge.Unauthenticated, "the token has expired"},
		"of another issuer":        {respondWith(200, `{"active":true,"sub":"6f1c-ann","iss":"https://login.example.com"}`), bridge.Unauthenticated, "login.example.com"},
		"for another":              {respondWith(200, `{"active":true,"sub":"6f1c-ann","client_id":"x"}`), bridge.Unauthenticated, "unexpected token audience"},
		"not active":               {respondWith(200, `{"active":false}`), bridge.Unauthenticated, "not active"},
		"nothing":                  {respondWith(200, `{}`), bridge.Unauthenticated, "not active"},
		"client secret refused":    {respondWith(401, `{"error":"invalid_client"}`), bridge.Unavailable, "401"},
		"an error":                 {respondWith(500, strings.Repeat("x", 9999)), bridge.Unavailable, "500"},
		"a page":                   {respondWith(200, `<html>`), bridge.Unavailable, "introspection: invalid character"},
		"wrong types":              {respondWith(200, `{"active":"true"}`), bridge.Unavailable, "introspection: json"},
		"wrong types of names":     {respondWith(200, `{"active":true,"sub":5}`), bridge.Unavailable, "introspection: json"},
		"a long answer":            {respondWith(200, `{"active":true,"sub":"6f1c-ann","x":"`+strings.Repeat("x", 2<<20)+`"}`), bridge.Unavailable, "too large"},
		"none":                     {hang, bridge.Unavailable, "deadline exceeded"},
	} {
		inScene(t, func(s *scene) {
			s.i.Instead(oidctest.Introspection, c.h)
			s.within(5*time.Second, func() {
				g, err := s.access("an opaque token")
				s.expectResult(what, g, err, c.want, c.why)
			})
			if complains := strings.Contains(s.log.String(), "request to the identity provider failed"); complains != (c.want == bridge.Unavailable) {
				s.Errorf("%s: the log says %q", what, s.log.String())
			}
			s.i.Instead(oidctest.Introspection, respondWith(200, `{"active":true,"sub":"6f1c-ann"}`))
			g, err := s.access("an opaque token")
			if c.want != bridge.Unauthenticated { // Unauthenticated is cached
				s.expectResult(what+" no more", g, err, 0, "")
			}
		}, withIntrospection)
	}
}

// The server sends its client secret only to the issuer.
func TestIntrospectionSecret(t *testing.T) {
	inScene(t, func(s *scene) {
		s.opaque(time.Hour)
		got := s.login(oidctest.Mustang).Access
		for range 3 {
			g, err := s.access(got)
			s.expectResult("with a wrong secret", g, err, bridge.Unavailable, "401")
		}
	}, withIntrospection, func(c *gate.OIDCConfig) { c.IntrospectSecret = "a wrong secret" })
}

// The number of concurrent introspection requests is limited.
func TestIntrospectionIsBounded(t *testing.T) {
	inScene(t, func(s *scene) {
		s.opaque(time.Hour)
		if _, err := s.access(s.login(oidctest.Mustang).Access); err != nil {
			s.Fatal(err)
		}
		before := s.i.Asked(oidctest.Introspection)
		s.i.Instead(oidctest.Introspection, hang)
		var all sync.WaitGroup
		for n := range 40 {
			all.Go(func() {
				g, err := s.o.ByAccessToken(s.Context(), bridge.Secret("opaque"+strings.Repeat("x", n)))
				s.expectResult("one of many", g, err, bridge.Unavailable, "")
			})
		}
		synctest.Wait()
		if n := s.i.Asked(oidctest.Introspection) - before; n != 16 {
			s.Errorf("%d are asked at a time", n)
		}
		ctx := s.contextWithTimeout(time.Second)
		s.within(time.Second, func() {
			g, err := s.o.ByAccessToken(ctx, "token of a request with a short deadline")
			s.expectResult("a request with a short deadline", g, err, bridge.Unavailable, "deadline exceeded")
		})
		s.within(15*time.Second, all.Wait)
		if n := s.i.Asked(oidctest.Introspection) - before; n != 40 {
			s.Errorf("%d were asked", n)
		}
	}, withIntrospection)
}

// Cached results stay valid while the issuer is down.
func TestIntrospectionDown(t *testing.T) {
	inScene(t, func(s *scene) {
		s.opaque(time.Hour)
		got := s.login(oidctest.Mustang).Access
		g, err := s.access(got)
		s.expectResult("up", g, err, 0, "")
		if err := s.i.Stop(); err != nil {
			s.Fatal(err)
		}
		g, err = s.access(got)
		s.expectResult("down", g, err, 0, "")
		time.Sleep(30 * time.Second) // synctest
		g, err = s.access(got)
		s.expectResult("down for longer", g, err, bridge.Unavailable, "the issuer is down")
		if err := s.i.Resume(); err != nil {
			s.Fatal(err)
		}
		g, err = s.access(got)
		s.expectResult("up again", g, err, 0, "")
	}, withIntrospection)
}

// The issuer is down before the first discovery.
func TestIntrospectionDownAtFirst(t *testing.T) {
	inScene(t, func(s *scene) {
		if err := s.i.Stop(); err != nil {
			s.Fatal(err)
		}
		g, err := s.access("an opaque token")
		s.expectResult("down", g, err, bridge.Unavailable, "the issuer is down")
	}, withIntrospection)
}
