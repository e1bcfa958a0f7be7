//go:build clients

package clients

import (
	"bufio"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"dragoman/e2e/browser"
)

const schoolConfig = `
data_dir: %q
http: {public_url: %q, trusted_proxies: [127.0.0.1]}
load: {cores: -1}
oidc: {issuer: %q, client_ids: [refreshing], host_claim: groups, host_values: [teachers]}
lobby: {sign_in: true, client_id: refreshing, client_secret: secret, scopes: [groups]}
dialects:
  - {name: spreed, assets: %q, create: false}
  - {name: k3k, frontend_version: %q}
`

// school is one node in production mode, whose accounts are at oidc-provider.
type school struct {
	*site
	origin  string
	teacher *page
}

// TestSchool holds a lesson in which only the teacher can host, and a pupil tries to share a screen from three clients.
func TestSchool(t *testing.T) {
	clients := slices.DeleteFunc(findClients(t), func(c client) bool { return c.kind != "spreed" && c.openTalk2() == "" })
	if len(clients) < 2 || *recordDir != "" {
		t.Skip("NOT TESTED: needs Spreed, OpenTalk 2.x, and no -record")
	}
	spreed, openTalk := clients[0], clients[1]
	s := startSchool(t, spreed, openTalk)
	s.teacher = s.signIn("teacher", browser.Screen{Width: 1366, Height: 657})
	pupil := s.signIn("pupil", browser.Screen{Width: 390, Height: 664, Phone: true})
	pupil.waitUntil(`document.getElementById("start").hidden && !document.getElementById("attends-only").hidden`)
	status, err := eval[int](pupil, `fetch("api/rooms", {method: "POST", body: '{"title": "Party"}'}).then((r) => r.status)`)
	if status != http.StatusForbidden {
		t.Fatalf("the pupil's request for a room has the status %d: %v", status, err)
	}
	s.savePages("school-home")

	s.startLesson()
	selected := regexp.MustCompile(*onlySteps).MatchString
	if selected(pupil.kind) {
		s.triesToShare(pupil)
	}
	for _, c := range clients {
		if selected(c.kind) {
			s.triesToShare(s.addPage(c))
		}
	}
}

func startSchool(t *testing.T, spreed, openTalk client) *school {
	setUpNetwork(t)
	s := &school{site: &site{T: t, values: map[string]string{}}, origin: "http://" + loopback(httpPort)}
	s.must(os.MkdirAll(s.outputDir(), 0o755))
	s.config = filepath.Join(t.TempDir(), "dragoman.yaml")
	s.must(os.WriteFile(s.config, fmt.Appendf(nil, schoolConfig, t.TempDir(), s.origin, s.startProvider(), spreed.dir, openTalk.openTalk2()), 0o600))
	n := s.startNode(0)
	s.nodes = [2]*process{n, n}
	return s
}

// startProvider runs oidc-provider, and returns its URL.
func (s *school) startProvider() string {
	cmd := exec.CommandContext(s.Context(), "node", "../hosts/provider/provider.test.js", s.origin)
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	out, err := cmd.StdoutPipe()
	s.must(err)
	s.must(cmd.Start())
	s.Cleanup(func() { _ = cmd.Wait() })
	for lines := bufio.NewScanner(out); lines.Scan(); {
		if strings.HasPrefix(lines.Text(), "http://") {
			return lines.Text()
		}
	}
	s.Fatal("oidc-provider has not started; make test-clients installs it")
	return ""
}

// signIn submits the provider's forms in a new browser, until My meetings appears.
func (s *school) signIn(user string, screen browser.Screen) *page {
	p := s.addPage(lobbyClient(""))
	p.origin, p.name = s.origin, user+" Doe"
	p.path = func(*page) string { return "/?invite=" + s.values["invite"] }
	s.must(p.tab.Preload(fmt.Sprintf(`addEventListener("DOMContentLoaded", () => {
		const form = document.querySelector("[name=prompt]")?.form;
		if (form?.login) form.login.value = form.password.value = %q;
		form?.submit();
	})`, user)))
	s.must(p.tab.Open(s.Context(), s.origin+"/lobby/home/"))
	s.must(p.tab.Show(s.Context(), screen))
	p.call("click", "#oidc")
	p.waitUntil(fmt.Sprintf(`document.getElementById("user-name").textContent === %q`, p.name))
	return p
}

func (s *school) startLesson() {
	teacher := s.teacher
	teacher.call("click", "#start")
	teacher.call("click", "#editor[open] #save")
	teacher.waitUntil(`location.search.includes("invite=")`)
	urls, err := eval[[]string](teacher, `[history.state.ownURL, location.href]`)
	s.must(err)
	for _, text := range urls {
		u, err := url.Parse(text)
		s.must(err)
		s.room += u.Query().Get("room")
		s.values["invite"] = u.Query().Get("invite")
	}
	s.values["pin"] = s.values["invite"]
	teacher.call("join", teacher.name)
	teacher.call("setWaits", "nobody")
	teacher.call("click", "#limit-screens")
	teacher.waitUntil(`document.querySelector("#limit-screens[aria-pressed=true]")`)
}

// triesToShare checks that a pupil is refused, also after a reload, and can share only while the teacher allows it.
func (s *school) triesToShare(p *page) {
	const noScreen = `!document.querySelector(".tile.screen")`
	for range 2 {
		p.join()
		s.teacher.waitUntil(`document.querySelector(".tile.seen:not(.self, .away)")`)
		p.call("failToShare", true)
		s.teacher.waitUntil(noScreen)
	}
	s.savePages("school-refused-" + p.kind)
	s.teacher.waitUntil(`probe.adapter.people().length === 2`)
	s.teacher.call("allowScreen", p.name)
	p.call("shareWhenAllowed", true)
	s.teacher.waitUntil(`document.querySelector(".tile.screen.seen")`)
	s.savePages("school-allowed-" + p.kind)
	s.teacher.call("disallowScreen", p.name)
	s.teacher.waitUntil(noScreen)

	s.teacher.call("stopCamera", p.name)
	s.teacher.waitUntil(`!document.querySelector(".tile.seen:not(.self)")`)
	s.savePages("school-camera-" + p.kind)
	p.call("resumeCamera", true)
	s.teacher.waitUntil(fmt.Sprintf(`(await probe.observe()).tiles.some((t) => t.number === %d && Date.now() - t.drawn < 2000)`, p.number))
	s.Log("passed:", p.label)
	s.must(p.tab.Open(s.Context(), "about:blank"))
	s.teacher.waitUntil(`probe.adapter.people().length === 1`)
}

// waitUntil waits until an expression is true, also across navigations. The expression may use await.
func (p *page) waitUntil(expression string) {
	p.site.Helper()
	if !poll(func() bool {
		ok, _ := eval[bool](p, "(async () => !!("+expression+"))()") // fails while the page loads
		return ok
	}) {
		p.site.savePages("failed")
		p.site.Fatalf("%s (%s): timed out waiting for %s", p.name, p.label, expression)
	}
}
