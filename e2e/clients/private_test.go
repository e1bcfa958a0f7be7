//go:build clients

package clients

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"go.yaml.in/yaml/v3"

	"dragoman/e2e/browser"
	"dragoman/e2e/node"
)

const (
	joinNotice    = "To take part, call "
	publicNotice  = "now part of this room"
	privateNotice = "Only the participants of your call"
)

const importedSiteKey = "admin-key-of-the-imported-site"

// TestImportedSpreed holds a private call and a mixed meeting on a site whose Spreed entry is the import's.
func TestImportedSpreed(t *testing.T) {
	spreed := findClients(t)[0]
	if spreed.kind != "spreed" || *recordDir != "" {
		t.Skip("NOT TESTED: needs Spreed, and no -record")
	}
	s := startImportedSite(t, spreed)
	anna, ben, visitor, david := s.addPage(spreed), s.addPage(spreed), s.addPage(lobbyClient("")), s.addPage(spreed)
	for _, p := range s.pages {
		s.must(p.tab.Show(s.Context(), browser.Screen{Width: 1000, Height: 500}))
		p.join()
	}
	call, meeting := []*page{anna, ben}, []*page{visitor, david}
	anna.dial(ben.name)
	ben.clickMouse("[ng-click='doAccept()']")
	s.checkGroups("private call", call)

	david.followNotice()
	s.checkGroups("meeting beside the call", call, meeting)
	s.restartNode()
	s.checkGroups("restart beside the call", call, meeting)
	anna.call("startScreen", true)
	anna.sharing = true
	s.checkGroups("private screen", call, meeting)
	s.expectNotices(publicNotice, 0, anna, ben)

	anna.followNotice()
	s.checkGroups("call in the meeting", s.pages)
	s.expectNotices(publicNotice, 1, anna, ben)
	anna.clickMouse(".btn-screenshare.active")
	anna.sharing = false
	s.restartNode()
	s.checkGroups("restart in the meeting", s.pages)

	david.clickMouse("[ng-click='doHangup()']")
	visitor.clickMouse("#leave")
	s.expectNotices(privateNotice, 1, anna, ben)
	visitor.join()
	s.checkGroups("private again", call)
	s.savePages("private again")
}

// TestSpreedAlerts checks what the pages display to the parties of a call whose chat is closed, and to a visitor.
func TestSpreedAlerts(t *testing.T) {
	spreed := findClients(t)[0]
	if spreed.kind != "spreed" || *recordDir != "" {
		t.Skip("NOT TESTED: needs Spreed, and no -record")
	}
	s := startImportedSite(t, spreed)
	anna, ben, visitor := s.addPage(spreed), s.addPage(spreed), s.addPage(lobbyClient(""))
	for _, p := range s.pages {
		s.must(p.tab.Show(s.Context(), browser.Screen{Width: 1000, Height: 600}))
		p.join()
	}
	visitor.awaitDisplayed("Not in the meeting")
	anna.dial(ben.name)
	ben.clickMouse("[ng-click='doAccept()']")
	visitor.awaitDisplayed("In a private call")
	// This check lasts until Spreed has hidden its list of users, 1 s into the call.
	s.checkGroups("private call", []*page{anna, ben})
	s.expectNotices(joinNotice, 1, anna, ben) // the first line of the room's chat
	ben.closeChat()

	operator := node.Operator("http://" + loopback(adminPort))
	operator.Key = importedSiteKey
	s.must(operator.Do(s.Context(), http.MethodPost, "/api/v1/recorder", map[string]any{"room": s.room}, nil))
	ben.awaitDisplayed("Your call is being recorded")
	s.checkGroups("recorded call", []*page{anna, ben})
	s.savePages("recorded")
	ben.closeChat()

	anna.followNotice()
	ben.awaitDisplayed(publicNotice)
	s.savePages("in the meeting")
}

// awaitDisplayed waits until a text is on the screen and uncovered.
func (p *page) awaitDisplayed(text string) {
	p.site.Helper()
	p.waitUntil(fmt.Sprintf(`probe.all(".message li, .tile-note").some((e) => e.textContent.includes(%q) && probe.findPoint(e))`, text))
}

func (p *page) closeChat() {
	p.site.Helper()
	p.waitUntil(`document.querySelector(".withChat")`)
	p.clickMouse("[ng-model='layout.chat']")
	p.waitUntil(`!document.querySelector(".withChat")`)
}

// startImportedSite runs one node in production mode, with the entry of step 1 of the migration guide.
func startImportedSite(t *testing.T, spreed client) *site {
	setUpNetwork(t)
	dir := t.TempDir()
	s := &site{T: t, room: "team", values: map[string]string{}, config: filepath.Join(dir, "dragoman.yaml")}
	s.must(os.MkdirAll(s.outputDir(), 0o755))
	old := filepath.Join(dir, "server.conf")
	s.must(os.WriteFile(old, fmt.Appendf(nil, "[http]\nlisten = 127.0.0.1:8080\nroot = %s\n[app]\nsessionSecret = %064d\nencryptionSecret = %032d\nserverToken = old\n", spreed.dir, 1, 2), 0o600))
	if out, err := exec.Command(*binary, "import", "spreed", old, s.config).CombinedOutput(); err != nil {
		t.Fatalf("the import failed: %v\n%s", err, out)
	}
	var imported struct{ Dialects []map[string]any }
	data, err := os.ReadFile(s.config)
	s.must(err)
	s.must(yaml.Unmarshal(data, &imported))
	delete(imported.Dialects[0], "listen")
	data, err = yaml.Marshal(imported)
	s.must(err)
	const rest = "data_dir: %q\nhttp: {trusted_proxies: [127.0.0.1]}\nload: {cores: -1}\ndrain: {timeout: 2s}\n" +
		"recorder: {dir: %q}\nadmin: {keys: [{name: test, key: " + importedSiteKey + "}]}\n"
	s.must(os.WriteFile(s.config, fmt.Appendf(data, rest, t.TempDir(), t.TempDir()), 0o600))
	n := s.startNode(0)
	s.nodes = [2]*process{n, n}
	return s
}

func (s *site) restartNode() {
	s.nodes[0].stop(syscall.SIGTERM)
	s.nodes[0].start()
}

// checkGroups checks that the pages of each group hear and see each other, and that no other page does.
func (s *site) checkGroups(step string, groups ...[]*page) {
	s.Helper()
	for _, group := range groups {
		s.check(step, time.Now(), group)
	}
	for _, p := range s.pages {
		v, err := eval[view](p, "probe.observe(false), new Promise((r) => setTimeout(r, 500)).then(() => probe.observe(false))") // the first call connects the analyser
		s.must(err)
		senders := v.Tones
		for _, t := range v.Tiles {
			senders = append(senders, t.Number)
		}
		for _, n := range senders {
			if n != p.number && !slices.ContainsFunc(groups, func(g []*page) bool { return slices.Contains(g, p) && slices.Contains(g, s.pages[n]) }) {
				s.Fatalf("%s: %s hears or sees %s: %+v", step, p.name, names[n], v)
			}
		}
	}
}

func (s *site) expectNotices(text string, want int, pages ...*page) {
	s.Helper()
	for _, p := range pages {
		p.waitUntil(fmt.Sprintf("probe.adapter.chat().join().split(%q).length === %d", text, want+1))
	}
}

// followNotice calls the participant that the notice in Spreed's chat names.
func (p *page) followNotice() {
	find := fmt.Sprintf("probe.adapter.chat().join().split(%q)[1]", joinNotice)
	p.waitUntil(find)
	rest, err := eval[string](p, find)
	p.site.must(err)
	name, _, _ := strings.Cut(rest, " in the list")
	p.dial(strings.Trim(name, `"“”`))
}

// dial uses the call button in Spreed's list of users. The list and the button appear under the mouse.
func (p *page) dial(name string) {
	buddy := fmt.Sprintf(`probe.all(".buddy").find((e) => e.querySelector(".buddy1").textContent === %q)`, name)
	p.moveMouse(`document.querySelector("#buddylist")`, false)
	p.moveMouse(buddy, false)
	p.moveMouse(buddy+`.querySelector("[data-action=call]")`, true)
}

func (p *page) clickMouse(selector string) {
	p.moveMouse(fmt.Sprintf("document.querySelector(%q)", selector), true)
}

// moveMouse waits until the element of an expression is visible, uncovered and at rest, and moves the mouse there.
func (p *page) moveMouse(element string, click bool) {
	p.site.Helper()
	p.waitUntil("probe.point = await probe.findStablePoint(" + element + ")")
	at, err := eval[[2]float64](p, "probe.point")
	p.site.must(err)
	p.site.must(p.tab.MoveMouse(p.site.Context(), at[0], at[1], click))
}
