package hosts

import (
	"encoding/base64"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"strings"
	"testing"
	"time"

	"dragoman/bridge/gate"
	"dragoman/bridge/gate/oidctest"
	"dragoman/config"
	"dragoman/dialects/admin"
	"dragoman/e2e/node"
)

// An open page closes its dialogs, with their input, when the user object changes. One of 0.11.0 must outlast its node's upgrade.
func TestSessionDescribesTheUserAsEarlierReleases(t *testing.T) {
	runSite(t, func(s *site) {
		s.contains(s.signIn(s.start(), "jane").do(200, "GET", "session", nil).text,
			`"user":{"name":"jane Doe","sends_mail":true,"recordings":false}`, `"account":"`)
	})
}

// TestSessionEnds ends a session through one node, while its user is in a meeting on another.
func TestSessionEnds(t *testing.T) {
	for name, end := range map[string]func(jane client, n *node.Node){
		"sign-out": func(jane client, _ *node.Node) { jane.do(200, "DELETE", "session", nil) },
		"deletion": func(jane client, _ *node.Node) { jane.writeUsers("joe") },
		"new password": func(jane client, _ *node.Node) {
			text, err := os.ReadFile(jane.users)
			jane.check(err)
			changed, _, err := gate.ReplaceHash(jane.users, string(text), "jane", gate.Hash("another password"))
			jane.check(err)
			jane.check(os.WriteFile(jane.users, []byte(changed), 0o600))
		},
		"revocation": func(jane client, n *node.Node) {
			_, err := operator(n).Revoke(jane.Context(), admin.Revoke{User: "file:jane", LoginsOnly: true})
			jane.check(err)
		},
	} {
		t.Run(name, func(t *testing.T) {
			runSite(t, func(s *site) {
				nodes := s.startPair()
				jane, joe := s.signIn(nodes[0], "jane"), s.signIn(nodes[0], "joe")
				elsewhere := s.newClient(nodes[1]).with("Cookie", jane.cookie())
				room := elsewhere.do(200, "POST", "rooms", object{"title": "Team", "waiting_room": true}).Room
				jane.join(true, "room", room)
				present := elsewhere.join(true, "room", room)
				present.request(true, object{"type": "lock", "on": false})

				end(jane, nodes[0])
				elsewhere.do(401, "GET", "rooms", nil)
				elsewhere.join(false, "room", room)
				present.await("ended")
				joe.at(nodes[1]).do(200, "GET", "rooms", nil)
			})
		})
	}
}

// A configuration without a lobby section must not let the accounts of asn record, or those of NkMEDIA send mail.
func TestSignInIsOffByDefault(t *testing.T) {
	runSite(t, func(s *site) {
		n := s.start(func(c *config.Config) { c.Lobby = config.Default().Lobby })
		s.newClient(n).do(403, "POST", "session", object{"user": "jane", "password": password})
	})
}

func TestNewHashEndsSession(t *testing.T) {
	runSite(t, func(s *site) {
		n := s.start()
		jane := s.signIn(n, "jane")
		s.hash = nil
		s.writeUsers("jane")
		jane.do(401, "GET", "rooms", nil)
		s.signIn(n, "jane").do(200, "GET", "rooms", nil)
	})
}

func TestSessionAfterRestart(t *testing.T) {
	runSite(t, func(s *site) {
		n := s.start()
		jane, second := s.signIn(n, "jane"), s.signIn(n, "jane")
		signedOut := s.newClient(n).with("Cookie", second.cookie())
		second.do(200, "DELETE", "session", nil)
		for _, c := range []struct {
			status int
			edit   func(*config.Config)
		}{
			{200, func(*config.Config) {}},
			{200, func(c *config.Config) { c.Dialects, c.Lobby.UserFile = c.Dialects[1:], s.users }},
			{401, func(c *config.Config) { c.Dialects = c.Dialects[1:] }},
			{401, func(c *config.Config) { c.Lobby.SignIn = false }},
			{401, func(c *config.Config) { c.Lobby.LoginLife = time.Microsecond }},
			{404, func(c *config.Config) { c.Lobby.Enabled = false }},
		} {
			s.check(n.Close())
			n = s.start(c.edit)
			jane.at(n).do(c.status, "GET", "rooms", nil)
			signedOut.at(n).do(max(c.status, 401), "GET", "rooms", nil)
		}
	})
}

func TestCookieAndOrigin(t *testing.T) {
	runSite(t, func(s *site) {
		n := s.start(func(c *config.Config) { c.HTTP.PublicURL = "https://meet.example.org" })
		login := object{"user": "jane", "password": password}
		set := s.newClient(n).do(200, "POST", "session", login).header.Get("Set-Cookie")
		s.contains(set, "__Host-", "HttpOnly", "Secure", "SameSite=Lax")
		cookie, _, _ := strings.Cut(set, ";")
		jane := s.newClient(n).with("Cookie", cookie)
		room := jane.do(200, "POST", "rooms", object{"title": "Team"})
		for _, h := range [][2]string{{"Origin", "https://other.example.org"}, {"Origin", "null"}, {"Sec-Fetch-Site", "same-site"}, {"Sec-Fetch-Site", "cross-site"}} {
			foreign := jane.with(h[0], h[1])
			foreign.do(403, "POST", "session", login)
			foreign.do(403, "GET", "rooms", nil)
			foreign.do(403, "DELETE", room.roomPath(), nil)
			foreign.join(false, "room", room.Room)
			s.contains(foreign.do(200, "GET", "/lobby/home", nil).header.Get("Content-Security-Policy"), "frame-ancestors 'none'")
		}
		jane.with("Origin", "https://meet.example.org").join(true, "room", room.Room)

		encoded := cookie[strings.Index(cookie, "=")+1 : strings.Index(cookie, ".")]
		payload, _ := base64.RawURLEncoding.DecodeString(encoded)
		altered := base64.RawURLEncoding.EncodeToString([]byte(strings.ReplaceAll(string(payload), "jane", "joe")))
		for _, invalid := range []string{strings.Replace(cookie, encoded, altered, 1), cookie[:len(cookie)-1], strings.TrimPrefix(cookie, "__Host-")} {
			jane.with("Cookie", invalid).do(401, "GET", "rooms", nil)
		}
	})
}

func TestLoginRateLimit(t *testing.T) {
	runSite(t, func(s *site) {
		n := s.start(func(c *config.Config) { c.Brake.Failures, c.Brake.Window = 2, time.Hour })
		s.signIn(n, "jane")
		c := s.newClient(n)
		for _, status := range []int{401, 401, 429} {
			c.do(status, "POST", "session", object{"user": "joe", "password": "mistyped"})
		}
		c.do(429, "POST", "session", object{"user": "joe", "password": password})
		s.signIn(n, "jane") // a colleague at the same address
	})
}

func TestCallback(t *testing.T) {
	s := newSite(t)
	accounts := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var login struct{ Dialect, User, Password string }
		json.NewDecoder(r.Body).Decode(&login)
		if login.Dialect != "nkmedia" || login.Password == "mistyped" {
			w.WriteHeader(http.StatusForbidden)
		}
		json.NewEncoder(w).Encode(object{"name": "Mona Weber", "role": login.User})
	}))
	defer accounts.Close()
	n := s.start(func(c *config.Config) {
		c.Dialects = []config.Dialect{{Name: "nkmedia", Enabled: true, Settings: object{"callback": accounts.URL}}}
	})
	mona := s.signIn(n, "moderator")
	s.contains(mona.do(200, "GET", "session", nil).text, "Mona Weber")
	mona.do(401, "POST", "session", object{"user": "moderator", "password": "mistyped"})
	mona.do(401, "POST", "session", object{"user": "moderator"})
	mona.do(403, "POST", "session", object{"user": "speaker", "password": password})
	accounts.Close()
	mona.do(503, "POST", "session", object{"user": "moderator", "password": password})
}

// openIssuer starts a sign-in, and returns the address of the issuer's form.
func (c client) openIssuer() string {
	resp, err := c.http.Get(c.origin + "/lobby/home/oidc/start")
	c.check(err)
	resp.Body.Close()
	return resp.Request.URL.String()
}

// submitAsAnn submits the issuer's form, and returns the path at which the browser arrives.
func (c client) submitAsAnn(form string) string {
	resp, err := c.http.PostForm(form, url.Values{"username": {"ann"}, "password": {oidctest.Ann().Password}})
	c.check(err)
	resp.Body.Close()
	return resp.Request.URL.RequestURI()
}

func TestOpenIDConnect(t *testing.T) {
	runSite(t, func(s *site) {
		n, issuer := s.startWithIssuer()
		ann, other := s.newClient(n), s.newClient(n)
		s.contains(other.submitAsAnn(ann.openIssuer()), "?failed=401")
		other.openIssuer()
		s.contains(other.submitAsAnn(ann.openIssuer()), "?failed=401")
		other.do(401, "GET", "rooms", nil)

		if at := ann.submitAsAnn(ann.openIssuer()); at != "/lobby/home/" {
			s.Fatal(at)
		}
		s.contains(ann.do(200, "GET", "session", nil).text, `"name":"Ann`)

		issuer.Instead(oidctest.Token, func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusBadGateway) })
		s.contains(other.submitAsAnn(other.openIssuer()), "?failed=503")
		ann.do(200, "GET", "rooms", nil)
	})
}
