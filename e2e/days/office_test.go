//go:build !race

package days

import (
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"testing"

	"dragoman/bridge/gate/oidctest"
)

// addProvider starts an identity provider that has the user ann.
func (s *site) addProvider() {
	issuer, err := oidctest.Start()
	must(s.t, err)
	s.t.Cleanup(func() { issuer.Stop() })
	s.configure(`{oidc: {issuer: %q, client_ids: [%q]}, lobby: {client_id: %[2]q}}`, issuer.URL(), oidctest.Frontend)
}

// followRedirect requests a path, replaces the browser's cookies with those of the response, and returns the next URL.
func (b *browser) followRedirect(path string) string {
	resp, _ := b.site.request(b.header, "GET", path, "")
	var cookies []string
	for _, c := range resp.Cookies() {
		cookies = append(cookies, c.Name+"="+c.Value)
	}
	b.header.Set("Cookie", strings.Join(cookies, "; "))
	return resp.Header.Get("Location")
}

// signOn signs in as ann.
func (b *browser) signOn() {
	t := b.site.t
	t.Helper()
	atProvider := http.Client{CheckRedirect: func(r *http.Request, _ []*http.Request) error {
		if r.URL.Host == domain {
			return http.ErrUseLastResponse
		}
		return nil
	}}
	form, err := atProvider.Get(b.followRedirect("/lobby/home/oidc/start"))
	must(t, err)
	defer form.Body.Close()
	resp, err := atProvider.PostForm(form.Request.URL.String(), url.Values{"username": {"ann"}, "password": {oidctest.Ann().Password}})
	must(t, err)
	defer resp.Body.Close()
	callback, err := resp.Location()
	must(t, err)
	b.is("/lobby/home/", b.followRedirect(callback.RequestURI()))
}

func TestOfficeWithMistypedPasswords(t *testing.T) {
	t.Parallel()
	const office = "192.0.2.1"
	s := install(t)
	s.addApplication()
	s.addProvider()
	s.configure(`{rooms: [{name: weekly, password: this week}]}`)
	s.start()
	link := s.link("weekly")
	code := regexp.MustCompile(`[\da-f-]{36}`).FindString(s.run("room", "invite", "support"))
	early := s.browser("Early", office)
	early.is(inside, early.join("weekly", "this week"))

	// Ten colleagues mistype the password, so further guesses are refused.
	colleague := s.browser("Colleague", office)
	for i := range 10 {
		colleague = s.browser(fmt.Sprint("Colleague ", i), office)
		colleague.is("wrong secret", colleague.join("weekly", fmt.Sprint("last week ", i)))
	}
	colleague.is("too many", colleague.join("weekly", "another guess"))

	// The rest of the office continues to work.
	colleague.is(inside, colleague.join("weekly", "this week"))
	for i := range 20 {
		s.browser("Ann", office).signOn()
		s.joinByToken(101, office, applicationSecret, fmt.Sprint("call-", i))
	}
	s.joinByToken(101, office, applicationSecret, "support")
	s.countRooms(office)
	visitor := s.browser("Visitor", office)
	visitor.is(inside, visitor.join("weekly", link))
	visitor.is(inside, visitor.join("support", code))

	// A stale token at a branch uses none of its attempts.
	const branch = "198.51.100.1"
	for range 30 {
		s.joinByToken(401, branch, "the previous secret", "support")
	}
	remote := s.browser("Remote", branch)
	remote.is(inside, remote.join("weekly", "this week"))

	// The operator finds the reasons in the log.
	for _, reason := range []string{"password is wrong", "too many attempts", "not signed"} {
		if !regexp.MustCompile("join refused.*" + reason).MatchString(s.log()) {
			t.Errorf("the log has no refusal with %q", reason)
		}
	}
}
