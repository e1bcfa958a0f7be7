//go:build smoke || long

package hosts

import (
	"bufio"
	"io"
	"net/http"
	"net/url"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"dragoman/config"
	"dragoman/e2e/testkit/vacant"
)

// startRealProvider runs the npm package oidc-provider, and returns its URL.
func (s *site) startRealProvider(origin string) string {
	var stderr strings.Builder
	cmd := exec.CommandContext(s.Context(), "node", "provider/provider.test.js", origin)
	cmd.Stderr = &stderr
	out, err := cmd.StdoutPipe()
	s.check(err)
	s.check(cmd.Start())
	s.Cleanup(func() { cmd.Wait() })
	for lines := bufio.NewScanner(out); lines.Scan(); {
		if strings.HasPrefix(lines.Text(), "http://") {
			return lines.Text()
		}
	}
	s.Fatalf("oidc-provider has not started (make test-smoke installs it): %v\n%s", cmd.Wait(), &stderr)
	return ""
}

func (c client) readPage(resp *http.Response, err error) (*url.URL, string) {
	c.Helper()
	c.check(err)
	defer resp.Body.Close()
	page, err := io.ReadAll(resp.Body)
	c.check(err)
	return resp.Request.URL, string(page)
}

// signOn submits the provider's forms as a user, and checks which prompts appear.
func (c client) signOn(user, want string) {
	c.Helper()
	var prompts []string
	at, page := c.readPage(c.http.Get(c.origin + "/lobby/home/oidc/start"))
	for at.RequestURI() != "/lobby/home/" {
		action := regexp.MustCompile(`action="(.+?)"`).FindStringSubmatch(page)
		if action == nil || len(prompts) > 5 {
			c.Fatalf("after %v at %s: %.500s", prompts, at, page)
		}
		form := url.Values{"login": {user}, "password": {password}}
		for _, field := range regexp.MustCompile(`type="hidden" name="(.+?)" value="(.*?)"`).FindAllStringSubmatch(page, -1) {
			form.Set(field[1], field[2])
		}
		prompts = append(prompts, form["prompt"]...)
		at, page = c.readPage(c.http.PostForm(action[1], form))
	}
	if got := strings.Join(prompts, " "); got != want {
		c.Errorf("%s has seen the prompts %q, want %q", user, got, want)
	}
	c.contains(c.do(200, "GET", "session", nil).text, user+" Doe")
}

func TestRealProvider(t *testing.T) {
	for id, want := range map[string]struct {
		first, again string
		refreshes    bool
	}{
		"refreshing": {"login consent consent", "consent", true},
		"plain":      {"login consent consent", "", false},
		"restricted": {"login consent", "", false},
	} {
		t.Run(id, func(t *testing.T) {
			s := newSite(t)
			listen := vacant.Addr(t)
			issuer := s.startRealProvider("http://" + listen)
			n := s.start(checkAlways, func(c *config.Config) {
				c.HTTP.Listen, c.OIDC.Issuer, c.OIDC.ClientIDs = listen, issuer, []string{id}
				c.Lobby.ClientID, c.Lobby.ClientSecret = id, "secret"
			})
			s.signIn(n, "jane").do(200, "POST", "meetings", meetingForm("Review", "ann"))
			c := s.newClient(n)
			c.signOn("ann", want.first)
			c.only(upcoming) // found by the address from UserInfo
			if _, count := c.readPage(c.http.Get(issuer + "/refreshes")); (count != "0") != want.refreshes {
				t.Errorf("%s refresh tokens were redeemed", count)
			}
			c.signOn("ann", want.again)

			c.do(200, "DELETE", "session", nil)
			c.signOn("ben", "login consent")
			c.listsNothing()
			c.signOn("ben", want.again)
		})
	}
}

// The provider has the claim only in UserInfo, and only with its scope.
func TestHostClaimAtRealProvider(t *testing.T) {
	s := newSite(t)
	listen := vacant.Addr(t)
	issuer := s.startRealProvider("http://" + listen)
	n := s.start(checkAlways, func(c *config.Config) {
		c.HTTP.Listen, c.OIDC.Issuer, c.OIDC.ClientIDs = listen, issuer, []string{"refreshing"}
		c.OIDC.HostClaim, c.OIDC.HostValues = "groups", []string{"teachers"}
		c.Lobby.ClientID, c.Lobby.ClientSecret, c.Lobby.Scopes = "refreshing", "secret", []string{"groups"}
	})
	teacher, pupil := s.newClient(n), s.newClient(n)
	teacher.signOn("teacher", "login consent consent")
	pupil.signOn("pupil", "login consent consent")
	teacher.expectHost(true)
	pupil.expectHost(false)

	room := teacher.do(200, "POST", "rooms", object{"title": "German", "waits": "nobody"})
	running := teacher.join(true, "room", room.Room)
	pupil.join(true, "invite", teacher.address("POST", room, nil))
	s.contains(running.await("member"), `"as":"pupil@example.org"`)

	teacher.readPage(teacher.http.PostForm(issuer+"/demote", nil))
	teacher.expectHost(false)
	running.request(true, object{"type": "lock", "on": true})
}
