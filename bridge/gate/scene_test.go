package gate_test

import (
	"bytes"
	"context"
	"log/slog"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/gate"
	"dragoman/bridge/gate/oidctest"
)

// scene is an issuer and an OIDC that trusts it, in a synctest bubble.
type scene struct {
	*testing.T
	i       *oidctest.Issuer
	o       *gate.OIDC
	log     bytes.Buffer
	secrets []string // must not appear in the log or in an error
	errs    []string
}

// config returns the default configuration: two client ids and no introspection.
func config(issuer string) gate.OIDCConfig {
	return gate.OIDCConfig{Issuer: issuer, Name: "test", ClientIDs: []string{oidctest.Mustang, oidctest.Frontend}}
}

// withIntrospection adds the server's introspection credentials to a configuration.
func withIntrospection(c *gate.OIDCConfig) {
	c.IntrospectID, c.IntrospectSecret = oidctest.Server, oidctest.ServerSecret
}

// inScene runs a test in a scene. Tokens are valid for a day, so that the test can advance time.
func inScene(t *testing.T, test func(s *scene), changes ...func(*gate.OIDCConfig)) {
	synctest.Test(t, func(t *testing.T) {
		i, err := oidctest.New("https://login.example.org", "ES256")
		if err != nil {
			t.Fatal(err)
		}
		i.Set(oidctest.Settings{IDTokens: 24 * time.Hour, AccessTokens: 24 * time.Hour})
		s := &scene{T: t, i: i, secrets: []string{oidctest.ServerSecret}}
		cfg := config(i.URL())
		cfg.Transport, cfg.Log = i, slog.New(slog.NewTextHandler(&s.log, &slog.HandlerOptions{Level: slog.LevelDebug}))
		for _, change := range changes {
			change(&cfg)
		}
		if s.o, err = gate.NewOIDC(cfg); err != nil {
			t.Fatal(err)
		}
		test(s)
		s.nothingLeaks()
	})
}

func (s *scene) nothingLeaks() {
	s.Helper()
	for _, secret := range s.secrets {
		for part := range strings.SplitSeq(secret, ".") {
			if len(part) < 8 {
				continue
			}
			if strings.Contains(s.log.String(), part) {
				s.Errorf("%q is in the log", part)
			}
			for _, text := range s.errs {
				if strings.Contains(text, part) {
					s.Errorf("%q is in an error", part)
				}
			}
		}
	}
	for line := range strings.Lines(s.log.String()) {
		if len(line) > 1500 {
			s.Errorf("a line of the log is %d bytes long", len(line))
		}
	}
	for _, text := range s.errs {
		if len(text) > 1000 {
			s.Errorf("an error is %d bytes long", len(text))
		}
	}
}

// login returns Ann's tokens for a client.
func (s *scene) login(client string) oidctest.Tokens {
	s.Helper()
	got, err := s.i.Client(client).Password(s.Context(), "ann", "ann's word")
	if err != nil {
		s.Fatal(err)
	}
	return got
}

func (s *scene) note(token string, g bridge.Principal, err error) (bridge.Principal, error) {
	synctest.Wait() // let the goroutines of finished requests end
	s.secrets = append(s.secrets, token)
	if err != nil {
		s.errs = append(s.errs, err.Error())
	}
	return g, err
}

func (s *scene) id(token string) (bridge.Principal, error) {
	g, err := s.o.ByIDToken(s.Context(), bridge.Secret(token))
	return s.note(token, g, err)
}

func (s *scene) access(token string) (bridge.Principal, error) {
	g, err := s.o.ByAccessToken(s.Context(), bridge.Secret(token))
	return s.note(token, g, err)
}

// resign changes the header and the claims of a token and signs it again. A nil value deletes the field.
func (s *scene) resign(jwt string, head, claims map[string]any) string {
	s.Helper()
	again, err := s.i.Resign(jwt, func(h, c map[string]any) {
		for into, from := range map[*map[string]any]map[string]any{&h: head, &c: claims} {
			for k, v := range from {
				if (*into)[k] = v; v == nil {
					delete(*into, k)
				}
			}
		}
	})
	if err != nil {
		s.Fatal(err)
	}
	return again
}

// expectResult checks a verification result; why is a substring of the expected error.
func (s *scene) expectResult(what string, g bridge.Principal, err error, want bridge.Code, why string) {
	s.Helper()
	switch {
	case bridge.CodeOf(err) != want:
		s.Errorf("%s: %v, want %v", what, err, want)
	case err != nil && !strings.Contains(err.Error(), why):
		s.Errorf("%s: error %v does not contain %q", what, err, why)
	case err == nil && g.User != "oidc:test/6f1c-ann":
		s.Errorf("%s: unexpected user %q", what, g.User)
	}
}

// hang is a handler that never responds.
func hang(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }

// respondWith returns a handler with a fixed response.
func respondWith(status int, text string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(status)
		w.Write([]byte(text))
	}
}

// within runs f and fails the test if it takes longer than limit.
func (s *scene) within(limit time.Duration, f func()) {
	s.Helper()
	start := time.Now()
	f()
	if took := time.Since(start); took > limit {
		s.Errorf("took %v, want at most %v", took, limit)
	}
}

// contextWithTimeout returns the context of a client that gives up after the timeout.
func (s *scene) contextWithTimeout(timeout time.Duration) context.Context {
	ctx, cancel := context.WithTimeout(s.Context(), timeout)
	s.Cleanup(cancel)
	return ctx
}
