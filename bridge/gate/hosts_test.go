package gate_test

import (
	"log/slog"
	"strings"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/gate"
	"dragoman/bridge/gate/oidctest"
)

func withHosts(claim string, values ...string) func(*gate.OIDCConfig) {
	return func(c *gate.OIDCConfig) { c.HostClaim, c.HostValues = claim, values }
}

func TestHostClaimForms(t *testing.T) {
	roles := members{"roles": []any{"user", nil, "staff"}}
	for _, c := range []struct {
		claim  string
		claims members
		logged string // empty for a host
	}{
		{"role", members{"role": "staff"}, ""},
		{"roles", roles, ""},
		{"gid", members{"gid": 20000001}, ""},
		{"teaches", members{"teaches": true}, ""},
		{"realm_access.roles", members{"realm_access": roles}, ""},
		{"resource_access.meet.example.org.roles", members{"resource_access": members{"meet.example.org": roles}}, ""},
		{"https://example.org/role", members{"https://example.org/role": "staff"}, ""},
		{"iserv:roles.id", members{"iserv:roles": []members{{"id": "user"}, {"id": "staff"}}}, ""},
		{"urn:roles", members{"urn:roles": members{"staff": members{"123": "example.org"}}}, ""},
		{"urn:roles.teacher.123", members{"urn:roles": members{"teacher": members{"123": "staff"}}}, ""},
		{"iserv:roles", members{"iserv:roles": []members{{"id": "staff"}}}, "received=iserv:roles.id"},
		{"roles.id", members{"roles": []members{{"id": "pupil", "name": "staff"}}}, "received=pupil"},
		{"roles", members{"roles": members{"staff": false, "true": nil, "pupil": members{"staff": true}}}, "received=pupil"},
		{"roles", members{"roles": members{"staff": "false", "true": 0}}, "none of oidc.host_values"},
		{"roles", members{"roles": []any{"pupil", members{"staff": true}}}, "received=pupil"},
		{"org.role", members{"org.role": "pupil", "org": []members{{"role": "staff"}}}, "received=pupil"},
		{"role", members{"role": "former staff"}, `received="former staff"`},
		{"role", members{"role": "Staff"}, "received=Staff"},
		{"roles", members{"roles": []string{}}, "none of oidc.host_values"},
		{"role", members{"role": nil}, "not sent oidc.host_claim"},
		{"roles", members{"realm_access": roles}, "realm_access.roles, sub"},
	} {
		inScene(t, func(s *scene) {
			expect := func(source string, v gate.HostVerdict, err error) {
				if err != nil || v.Checked == 0 || v.Allowed != (c.logged == "") {
					s.Errorf("%s in %s %v: %+v, %v", c.claim, source, c.claims, v, err)
				}
			}
			s.respondAt("/userinfo", 200, members{"sub": "42"})
			res, _, err := s.signInWith(c.claims)
			expect("the ID token", res.Host, err)

			token, _ := s.i.Sign(members{}, c.claims)
			s.respondAt(oidctest.Token, 200, members{"access_token": token})
			_, v, err := s.codeClient().Refresh(s.Context(), res.User, "refresh", res.Host)
			expect("the access token", v, err)

			c.claims["sub"] = "42"
			s.respondAt("/userinfo", 200, c.claims)
			res, _, err = s.signInWith(nil)
			expect("UserInfo", res.Host, err)
			delete(c.claims, "sub")
			if !strings.Contains(s.log.String(), c.logged) {
				s.Errorf("no %q in %s", c.logged, &s.log)
			}
		}, withHosts(c.claim, "staff", "20000001", "true"))
	}
}

func TestHostClaimOfAccessToken(t *testing.T) {
	const ann = "oidc:test/6f1c-ann"
	inScene(t, func(s *scene) {
		token := s.login(oidctest.Mustang).Access
		for _, c := range []struct {
			status         int
			subject, group string
			want           bridge.Code
		}{
			{200, "6f1c-ann", "/staff", 0},
			{200, "6f1c-ann", "/choir", bridge.Forbidden},
			{200, "ben", "/staff", bridge.Forbidden},
			{401, "", token, bridge.Forbidden},
			{502, "", token, bridge.Unavailable},
		} {
			<-time.After(time.Minute)
			s.respondAt("/userinfo", c.status, members{"sub": c.subject, "x_grp": c.group})
			before := s.i.Asked("/userinfo")
			for range 2 {
				_, err := s.note(token, bridge.Principal{}, gate.HostRuleOf(s.o).CheckAccessToken(s.Context(), ann, bridge.Secret(token)))
				if requests := s.i.Asked("/userinfo") - before; bridge.CodeOf(err) != c.want || requests != 1 {
					s.Errorf("%+v: %v after %d requests", c, err, requests)
				}
			}
		}
	}, withHosts("x_grp", "/staff"))
	inScene(t, func(s *scene) {
		s.respondAt(oidctest.Introspection, 200, members{"active": true, "x_grp": "/staff"})
		if err := gate.HostRuleOf(s.o).CheckAccessToken(s.Context(), ann, "opaque"); err != nil {
			s.Errorf("with introspection: %v", err)
		}
	}, withHosts("x_grp", "/staff"), withIntrospection)
}

func TestHostClaimDuringUserInfoOutage(t *testing.T) {
	inScene(t, func(s *scene) {
		r := gate.Rechecker{
			Interval: 5 * time.Minute, Tickets: &flakyTickets{}, Leases: &memoryLeases{}, Revocations: runRevocations(s.T, &flakyTickets{}),
			Log: slog.New(slog.DiscardHandler), Confirm: s.codeClient().Refresh, Hosts: gate.HostRuleOf(s.o),
		}
		s.respondAt("/userinfo", 503, nil)
		res, _, err := s.signInWith(nil)
		in := gate.NewSignIn(res.User, time.Now(), 24*time.Hour)
		in.Host = res.Host
		if err != nil || r.Enroll(s.Context(), &in, "refresh") != nil {
			s.Fatalf("the sign-in has failed: %v", err)
		}
		for i, step := range []struct {
			after           time.Duration
			status          int
			role            string
			hosts, excluded bool
		}{
			{0, 503, "", false, false},
			{30 * time.Second, 200, "staff", true, false},
			{55 * time.Minute, 503, "", true, false},
			{5 * time.Minute, 503, "", false, false},
			{30 * time.Second, 200, "pupil", false, true},
			{5 * time.Minute, 503, "", false, true},
		} {
			<-time.After(step.after)
			s.respondAt("/userinfo", step.status, members{"sub": "42", "role": step.role})
			if err := r.Verify(s.Context(), in); err != nil {
				s.Fatalf("step %d: %v", i, err)
			}
			v, err := r.LoadHostVerdict(s.Context(), in)
			if err != nil || (r.Hosts.Check(in.User, v) == nil) != step.hosts || r.Hosts.Excludes(v) != step.excluded {
				s.Errorf("step %d: %+v, %v", i, v, err)
			}
		}
	}, withHosts("role", "staff"))
}
