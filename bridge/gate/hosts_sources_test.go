package gate_test

import (
	"log/slog"
	"maps"
	"strings"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/gate"
	"dragoman/bridge/gate/oidctest"
)

// signNow returns a token of the subject 42 with further claims.
func (s *scene) signNow(claims members) string {
	all := members{"sub": "42", "iat": time.Now().Unix()}
	maps.Copy(all, claims)
	token, _ := s.i.Sign(members{}, all)
	return token
}

func (s *scene) setUserInfo(claims members) {
	all := members{"sub": "42"}
	maps.Copy(all, claims)
	s.respondAt("/userinfo", 200, all)
}

func TestObjectDoesNotOverruleAPlainClaim(t *testing.T) {
	for role, hosts := range map[string]bool{"pupil": false, "staff": true} {
		inScene(t, func(s *scene) {
			object := members{"role": members{"staff": !hosts}}
			s.setUserInfo(members{"role": role})
			res, _, err := s.signInWith(object)
			if err != nil || res.Host.Allowed != hosts {
				s.Errorf("the sign-in of %s: %+v, %v", role, res.Host, err)
			}
			if err := gate.HostRuleOf(s.o).CheckAccessToken(s.Context(), res.User, bridge.Secret(s.signNow(object))); (err == nil) != hosts {
				s.Errorf("the access token of %s: %v", role, err)
			}
		}, withHosts("role", "staff"))
	}
}

func TestHostClaimAfterRefresh(t *testing.T) {
	staff, pupil := members{"role": "staff"}, members{"role": "pupil"}
	for name, c := range map[string]struct {
		id, info, laterID, laterInfo members // without laterID, the refresh has no ID token
		hosts                        bool
	}{
		"no ID token":               {id: staff, hosts: true},
		"a pupil":                   {id: pupil},
		"an ID token without roles": {id: staff, laterID: members{}},
		"removed from UserInfo":     {info: staff},
		"removed from both":         {id: staff, info: staff},
		"another role in UserInfo":  {id: staff, laterInfo: pupil},
		"only UserInfo has it":      {id: pupil, info: staff, laterID: pupil, laterInfo: staff},
	} {
		inScene(t, func(s *scene) {
			r := gate.Rechecker{
				Interval: 5 * time.Minute, Tickets: &flakyTickets{}, Leases: &memoryLeases{}, Revocations: runRevocations(s.T, &flakyTickets{}),
				Log: slog.New(slog.DiscardHandler), Confirm: s.codeClient().Refresh, Hosts: gate.HostRuleOf(s.o),
			}
			s.setUserInfo(c.info)
			res, _, err := s.signInWith(c.id)
			in := gate.NewSignIn(res.User, time.Now(), 24*time.Hour)
			in.Host = res.Host
			if err != nil || r.Enroll(s.Context(), &in, "refresh") != nil {
				s.Fatalf("the sign-in has failed: %v", err)
			}
			response := members{"access_token": "opaque"}
			if c.laterID != nil {
				response["id_token"] = s.signNow(c.laterID)
			}
			s.respondAt(oidctest.Token, 200, response)
			s.setUserInfo(c.laterInfo)
			for _, pause := range []time.Duration{r.Interval, 2 * time.Hour} {
				time.Sleep(pause) // virtual time
				err := r.Verify(s.Context(), in)
				v, _ := r.LoadHostVerdict(s.Context(), in)
				if err != nil || v.Allowed != c.hosts || strings.Contains(s.log.String(), "may not host") == c.hosts {
					s.Errorf("%s, after %v: %+v, %v\n%s", name, pause, v, err, &s.log)
				}
			}
		}, withHosts("role", "staff"))
	}
}

func TestRecheckWithTheClaimOmitsUserInfo(t *testing.T) {
	staff, keys := members{"role": "staff"}, members{"role": members{"staff": true}}
	for name, c := range map[string]struct {
		id, laterID, info members
		status            int // of UserInfo at the sign-in
		keepsHosting      bool
	}{
		"a value":               {staff, staff, nil, 200, true},
		"an object's keys":      {keys, keys, nil, 200, true},
		"UserInfo refuses":      {staff, staff, nil, 401, true},
		"UserInfo was down":     {staff, staff, nil, 503, true},
		"a promoted pupil":      {members{"role": "pupil"}, staff, nil, 200, true},
		"removed from UserInfo": {staff, staff, staff, 200, false},
	} {
		inScene(t, func(s *scene) {
			r := gate.Rechecker{
				Interval: 5 * time.Minute, Tickets: &flakyTickets{}, Leases: &memoryLeases{}, Revocations: runRevocations(s.T, &flakyTickets{}),
				Log: slog.New(slog.DiscardHandler), Confirm: s.codeClient().Refresh, Hosts: gate.HostRuleOf(s.o),
			}
			s.setUserInfo(c.info)
			if c.status != 200 {
				s.respondAt("/userinfo", c.status, nil)
			}
			res, _, err := s.signInWith(c.id)
			in := gate.NewSignIn(res.User, time.Now(), 24*time.Hour)
			in.Host = res.Host
			if err != nil || r.Enroll(s.Context(), &in, "refresh") != nil {
				s.Fatalf("the sign-in has failed: %v", err)
			}
			hostsAfter := func(response members) bool {
				s.respondAt(oidctest.Token, 200, response)
				time.Sleep(r.Interval) // virtual time
				err := r.Verify(s.Context(), in)
				v, _ := r.LoadHostVerdict(s.Context(), in)
				return err == nil && v.Allowed
			}
			s.setUserInfo(nil)
			requests := s.i.Asked("/userinfo")
			if !hostsAfter(members{"access_token": "opaque", "id_token": s.signNow(c.laterID)}) || s.i.Asked("/userinfo") != requests {
				s.Errorf("%s: the recheck has requested UserInfo, or has ended hosting", name)
			}
			if got := hostsAfter(members{"access_token": "opaque"}); got != c.keepsHosting {
				s.Errorf("%s: hosts after a refresh without an ID token: %t", name, got)
			}
		}, withHosts("role", "staff"))
	}
}

func TestHostClaimOfStoredLogin(t *testing.T) {
	inScene(t, func(s *scene) {
		rule := gate.HostRuleOf(s.o).WithLogins(&flakyTickets{})
		p := bridge.Principal{User: "oidc:test/42", Expires: time.Now().Add(time.Hour)}
		logIn := func(token string) {
			if err := rule.StoreLogin(s.Context(), p, bridge.Secret(token)); err != nil {
				s.Fatal(err)
			}
		}
		expect := func(step string, hosts bool, token string) {
			if err := rule.CheckAccessToken(s.Context(), p.User, bridge.Secret(token)); (err == nil) != hosts {
				s.Errorf("%s: %v", step, err)
			}
		}
		s.setUserInfo(nil)
		id, access := s.signNow(members{"role": "staff"}), s.signNow(nil)
		expect("before the login", false, access)
		logIn(id)
		expect("after the login", true, access)
		expect("another role in the access token", false, s.signNow(members{"role": "pupil"}))
		time.Sleep(time.Minute) // virtual time
		expect("a later access token", false, s.signNow(nil))
		logIn(s.signNow(members{"aud": "another client"}))
		expect("after the login of a client without the claim", true, access)
		logIn(s.signNow(nil))
		expect("after a login without the role", false, access)
		logIn(id)
		expect("after a repeated old login", false, access)
		if want := `sources="access token, UserInfo, ID token"`; !strings.Contains(s.log.String(), want) {
			s.Errorf("no %s in %s", want, &s.log)
		}
	}, withHosts("role", "staff"))
}

func TestFixedName(t *testing.T) {
	for want, claims := range map[string]members{
		"Sample, Max": {"name": "Sample, Max", "given_name": "Max", "nickname": "s204711"},
		"Max Sample":  {"name": " ", "given_name": "Max", "family_name": "Sample", "nickname": "s204711"},
		"Maxi":        {"nickname": "Maxi", "preferred_username": "s204711"},
		"s204711":     {"preferred_username": "s204711"},
	} {
		inScene(t, func(s *scene) {
			s.setUserInfo(claims)
			res, _, err := s.signInWith(nil)
			if got := gate.FixedName(res.Profile, res.Name); err != nil || got != want {
				s.Errorf("got %q, %v; want %q", got, err, want)
			}
		})
	}
}
