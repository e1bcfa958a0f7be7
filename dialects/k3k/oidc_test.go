package k3k_test

import (
	"bytes"
	"encoding/json"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	identity "dragoman/bridge/gate"
	"dragoman/bridge/gate/oidctest"
	"dragoman/dialects/k3k"
)

// oidcFixture is the REST interface with an OIDC issuer behind it.
type oidcFixture struct {
	*testing.T
	mux *http.ServeMux
	i   *oidctest.Issuer
	log *bytes.Buffer
}

// withOIDC runs a test in a synctest bubble.
func withOIDC(t *testing.T, test func(p oidcFixture), changes ...func(*identity.OIDCConfig)) {
	withConfiguredOIDC(t, func(*k3k.Config) {}, test, changes...)
}

func withConfiguredOIDC(t *testing.T, configure func(*k3k.Config), test func(p oidcFixture), changes ...func(*identity.OIDCConfig)) {
	synctest.Test(t, func(t *testing.T) {
		i, err := oidctest.New("https://login.example.org", "ES256")
		if err != nil {
			t.Fatal(err)
		}
		i.Set(oidctest.Settings{IDTokens: 5 * time.Minute, AccessTokens: time.Hour})
		cfg := identity.OIDCConfig{
			Issuer: i.URL(), ClientIDs: []string{oidctest.Mustang, oidctest.Frontend}, Transport: i,
		}
		for _, change := range changes {
			change(&cfg)
		}
		w := newWorld(t)
		log := new(bytes.Buffer)
		w.Env.Log = slog.New(slog.NewTextHandler(log, nil))
		if w.Env.Login, err = identity.NewOIDC(cfg); err != nil {
			t.Fatal(err)
		}
		w.configure(configure)
		w.Env.Login = identity.NewRevocations(func() identity.TicketStore { return w.store.Tickets() }, w.Env.Log).Identity(w.Env.Login)
		p := oidcFixture{t, http.NewServeMux(), i, log}
		if err := k3k.New().Mount(p.mux, w.Env); err != nil {
			t.Fatal(err)
		}
		test(p)
		if strings.Contains(log.String(), "eyJ") {
			t.Error("the log contains a token")
		}
		if err := w.Rooms.Close(t.Context()); err != nil {
			t.Fatal(err)
		}
	})
}

// request sends a request and checks the response's status, error code and WWW-Authenticate header (PROTOCOL.md
// 4.1).
func (p oidcFixture) request(request, bearer, body string, status int, code, challenge string) map[string]any {
	p.Helper()
	method, path, _ := strings.Cut(request, " ")
	r := httptest.NewRequestWithContext(p.Context(), method, "/v1"+path, strings.NewReader(body))
	r.Header.Set("Content-Type", "text/json") // as Mustang does
	if bearer != "" {
		r.Header.Set("Authorization", "Bearer "+bearer)
	}
	w := httptest.NewRecorder()
	p.mux.ServeHTTP(w, r)
	var said any
	if w.Body.Len() > 0 {
		if err := json.Unmarshal(w.Body.Bytes(), &said); err != nil {
			p.Fatalf("%s: %v: %s", request, err, w.Body)
		}
	}
	answer, _ := said.(map[string]any)
	challenged := w.Header().Get("WWW-Authenticate")
	if w.Code != status || code != "" && answer["code"] != code {
		p.Errorf("%s: %d %s, want %d %s", request, w.Code, w.Body, status, code)
	}
	if status == http.StatusUnauthorized && challenge == "" {
		challenge = "Bearer"
	}
	if strings.Contains(challenged, "error=") && !strings.Contains(challenged, `, error_description="`) || !strings.HasPrefix(challenged, challenge) || (challenged == "") != (challenge == "") {
		p.Errorf("%s: WWW-Authenticate is %q, want %q", request, challenged, challenge)
	}
	return answer
}

// WWW-Authenticate values of a 401 response.
const (
	invalidToken   = `Bearer error="invalid_token"`
	invalidRequest = `Bearer error="invalid_request"`
)

// login posts an ID token.
func (p oidcFixture) login(id string, status int, code, challenge string) map[string]any {
	p.Helper()
	return p.request("POST /auth/login", "", `{"id_token":"`+id+`"}`, status, code, challenge)
}

func (p oidcFixture) tokens(of func() (oidctest.Tokens, error)) oidctest.Tokens {
	p.Helper()
	got, err := of()
	if err != nil {
		p.Fatal(err)
	}
	return got
}

// password logs in with the password grant, as Mustang does. The web client uses the authorization code flow; see
// code (PROTOCOL.md 4.2).
func (p oidcFixture) password(client string) oidctest.Tokens {
	p.Helper()
	return p.tokens(func() (oidctest.Tokens, error) {
		return p.i.Client(client).Password(p.Context(), "ann", "ann's word")
	})
}

func (p oidcFixture) code() oidctest.Tokens {
	p.Helper()
	return p.tokens(func() (oidctest.Tokens, error) {
		return p.i.Client(oidctest.Frontend).Code(p.Context(), "ann", "ann's word")
	})
}

func TestLoginWithRealIssuer(t *testing.T) {
	withOIDC(t, func(p oidcFixture) {
		if a, _ := p.request("GET /auth/login", "", "", 200, "", "")["oidc"].(map[string]any); a["url"] != p.i.URL() || a["name"] != "default" {
			p.Errorf("the issuer is %v", a)
		}
		m := p.password(oidctest.Mustang)
		p.request("GET /users/me", "", "", 401, "unauthorized", "")
		p.request("GET /users/me", m.Access, "", 401, "unknown_sub", "")
		p.request("GET /users/me", "made up", "", 401, "unauthorized", invalidToken)
		p.login("made up", 401, "unauthorized", invalidToken)
		p.login(p.password(oidctest.Stranger).ID, 401, "unauthorized", invalidToken)
		p.login(m.Access, 400, "invalid_claims", "")

		if a := p.login(m.ID, 200, "", ""); len(a) != 1 || a["permissions"] == nil {
			p.Errorf("login response = %v, want only permissions", a)
		}
		me := p.request("GET /users/me", m.Access, "", 200, "", "")
		for field, want := range map[string]any{
			"email": "ann@example.org", "firstname": "Ann", "lastname": "Lee", "display_name": "Annie", "title": "", "language": "",
		} {
			if me[field] != want {
				p.Errorf("%s = %v, want %v", field, me[field], want)
			}
		}
		p.request("GET /users/me", m.ID, "", 401, "unauthorized", invalidToken)
		p.request("GET /users/me", p.password(oidctest.Stranger).Access, "", 401, "unauthorized", invalidToken)
		p.request("GET /turn", m.Access, "", 200, "", "")
		p.request("GET /turn", "made up", "", 401, "unauthorized", invalidToken)

		// A login with the other client finds the same account, and updates its profile.
		ann := oidctest.Ann()
		ann.Family, ann.Nickname = "Smith", "Anna"
		p.i.Add(ann)
		w := p.code()
		p.login(w.ID, 200, "", "")
		again := p.request("GET /users/me", w.Access, "", 200, "", "")
		if again["id"] != me["id"] || again["lastname"] != "Smith" || again["display_name"] != "Annie" {
			p.Errorf("unexpected profile after the second login: %v", again)
		}
		ann.Given = ""
		p.i.Add(ann)
		p.login(p.code().ID, 400, "invalid_claims", "")
	})
}

// A login session lasts as long as the most recent ID token. An access token may expire earlier or later.
func TestSessionExpires(t *testing.T) {
	withOIDC(t, func(p oidcFixture) {
		c := p.i.Client(oidctest.Mustang)
		old := p.password(oidctest.Mustang)
		p.login(old.ID, 200, "", "")
		time.Sleep(4 * time.Minute) // synctest
		p.request("GET /users/me", old.Access, "", 200, "", "")
		time.Sleep(3 * time.Minute) // synctest
		p.request("GET /users/me", old.Access, "", 401, "unauthorized", invalidRequest)
		p.login(old.ID, 401, "unauthorized", invalidToken)
		got := p.tokens(func() (oidctest.Tokens, error) { return c.Refresh(p.Context(), old) })
		p.request("GET /users/me", got.Access, "", 401, "unauthorized", invalidRequest)
		p.login(got.ID, 200, "", "")
		p.request("GET /users/me", got.Access, "", 200, "", "")
		p.request("GET /users/me", old.Access, "", 200, "", "")
		time.Sleep(55 * time.Minute) // synctest
		got = p.tokens(func() (oidctest.Tokens, error) { return c.Refresh(p.Context(), got) })
		p.login(got.ID, 200, "", "")
		p.request("GET /users/me", old.Access, "", 401, "unauthorized", invalidToken)
		p.request("GET /users/me", got.Access, "", 200, "", "")
	})
}

// While the issuer is down, users who are logged in stay logged in.
func TestIssuerDown(t *testing.T) {
	withOIDC(t, func(p oidcFixture) {
		if err := p.i.Stop(); err != nil {
			p.Fatal(err)
		}
		p.login("e30.e30.x", 401, "unauthorized", invalidToken)
		p.login("eyJhbGciOiJFUzI1NiJ9.e30.x", 503, "service_unavailable", "")
		p.request("GET /users/me", "eyJhbGciOiJFUzI1NiJ9.e30.x", "", 503, "service_unavailable", "")
		if err := p.i.Resume(); err != nil {
			p.Fatal(err)
		}
		time.Sleep(time.Second) // synctest
		got := p.password(oidctest.Mustang)
		p.login(got.ID, 200, "", "")
		if err := p.i.Stop(); err != nil {
			p.Fatal(err)
		}
		p.request("GET /users/me", got.Access, "", 200, "", "")
	})
}

// With its own client credentials, the server detects a logout by token introspection.
func TestLogoutIsDetected(t *testing.T) {
	withOIDC(t, func(p oidcFixture) {
		p.i.Set(oidctest.Settings{Opaque: true, IDTokens: time.Hour})
		got := p.code()
		p.request("GET /users/me", got.Access, "", 200, "", "") // an access token with all claims counts as a login
		p.login(got.ID, 200, "", "")
		p.request("GET /users/me", got.Access, "", 200, "", "")
		if _, err := p.i.Client(oidctest.Frontend).Logout(p.Context(), got, "http://127.0.0.1:9/"); err != nil {
			p.Fatal(err)
		}
		time.Sleep(31 * time.Second) // synctest
		p.request("GET /users/me", got.Access, "", 401, "unauthorized", invalidToken)
	}, func(c *identity.OIDCConfig) {
		c.IntrospectID, c.IntrospectSecret = oidctest.Server, oidctest.ServerSecret
	})
}

// TestIssuerClockSkew checks that the login and later requests allow the same clock skew, and that the reason for
// a refusal is logged without the token.
func TestIssuerClockSkew(t *testing.T) {
	withOIDC(t, func(p oidcFixture) {
		for behind, status := range map[time.Duration]int{40 * time.Second: 200, 2 * time.Minute: 401} {
			p.i.Set(oidctest.Settings{IDTokens: 30 * time.Second, AccessTokens: 30 * time.Second, Ahead: -behind})
			got, challenge := p.password(oidctest.Mustang), ""
			if status == 401 {
				challenge = invalidToken
			}
			p.login(got.ID, status, "", challenge)
			p.request("GET /users/me", got.Access, "", status, "", challenge)
			for _, part := range []string{`level=INFO msg="log-in refused" remote=192.0.2.1`, "expired"} {
				if status == 401 && !strings.Contains(p.log.String(), part) {
					p.Errorf("the log does not contain %q: %s", part, p.log)
				}
			}
		}
	}, func(c *identity.OIDCConfig) { c.Skew = time.Minute })
}

func (p oidcFixture) setUserInfo(status int, body string) {
	p.i.Instead("/userinfo", func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(status)
		w.Write([]byte(body))
	})
}

func (p oidcFixture) expectUserInfoRequests(want int) {
	p.Helper()
	if got := p.i.Asked("/userinfo"); got != want {
		p.Errorf("UserInfo got %d requests, want %d", got, want)
	}
}

func TestProfileFromUserInfo(t *testing.T) {
	withConfiguredOIDC(t, frontend28, func(p oidcFixture) {
		token := p.code().Access
		var requests sync.WaitGroup
		for range 5 {
			requests.Go(func() { p.request("GET /users/me", token, "", 200, "", "") })
		}
		requests.Wait()
		time.Sleep(50 * time.Minute) // synctest
		p.request("GET /users/me", token, "", 200, "", "")
		p.expectUserInfoRequests(1)

		ann := oidctest.Ann()
		ann.Family = "Smith"
		p.i.Add(ann)
		for range 2 { // the second time, UserInfo is down
			time.Sleep(2 * time.Hour) // synctest
			me := p.request("GET /users/me", p.code().Access, "", 200, "", "")
			if me["lastname"] != "Smith" || me["email"] != "ann@example.org" {
				p.Errorf("unexpected profile: %v", me)
			}
			p.setUserInfo(503, "")
		}
		p.request("GET /users/me", token, "", 401, "unauthorized", invalidToken)
	})
}

func TestUserInfoWithoutAProfile(t *testing.T) {
	for _, c := range []struct {
		status    int
		body      string
		want      int
		code, log string
	}{
		{200, `{"sub":"` + oidctest.Ann().Subject + `","email":"a@x","given_name":"A"}`, 400, "invalid_claims", "family_name"},
		{200, `{"sub":"other","email":"a@x","given_name":"A","family_name":"B"}`, 400, "invalid_claims", "another subject"},
		{401, "", 400, "invalid_claims", "has no email"},
		{503, "", 503, "service_unavailable", ""},
	} {
		withConfiguredOIDC(t, frontend28, func(p oidcFixture) {
			token := p.code().Access
			p.setUserInfo(c.status, c.body)
			for range 3 {
				p.request("GET /users/me", token, "", c.want, c.code, "")
			}
			p.expectUserInfoRequests(1)
			if !strings.Contains(p.log.String(), c.log) {
				p.Errorf("the log does not contain %q: %s", c.log, p.log)
			}
		})
	}
}
