//go:build long && !race

package browser

import (
	"context"
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"dragoman/config"
	scripted "dragoman/e2e/driver"
	"dragoman/e2e/node"
	"dragoman/e2e/testkit/vacant"
)

// These tests simulate sleep: they stop all processes of a browser, and advance Date.now. The devices are the browser's fake ones.

// sleepingClients returns the clients that sleep in a browser.
func sleepingClients(browser string) []string {
	if browser == "firefox" {
		return []string{"lobby"}
	}
	return append([]string{"lobby"}, scripted.Names()...)
}

// A sleeper is a browser with one sending page for each client.
type sleeper struct {
	*testing.T
	node    *node.Node
	browser *shared
	pages   []*guest
}

// forEachSleeper runs a scenario in Chromium and in Firefox. The node has a room "all", and one with each client's name.
func forEachSleeper(t *testing.T, roomOf func(client string) string, run func(*sleeper)) {
	for name, start := range map[string]func(context.Context) (*Browser, error){"chromium": Chromium, "firefox": Firefox} {
		t.Run(name, func(t *testing.T) {
			s := &sleeper{T: t, browser: ownBrowser(t, start)}
			s.node = node.Start(t, node.Options{Config: func(c *config.Config) {
				for _, room := range append(sleepingClients(name), "all") {
					c.Rooms = append(c.Rooms, config.Room{Name: room})
				}
			}})
			for _, client := range sleepingClients(name) {
				g := openIn(t, s.browser, s.node, "Anna "+client, client, url.Values{"room": {roomOf(client)}, "height": {small}})
				s.pages = append(s.pages, g.join())
			}
			run(s)
		})
	}
}

// signalTree signals a process and its descendants.
func signalTree(pid int, signal syscall.Signal) {
	syscall.Kill(pid, signal)
	lists, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/children", pid))
	for _, list := range lists {
		children, _ := os.ReadFile(list)
		for child := range strings.FieldsSeq(string(children)) {
			id, _ := strconv.Atoi(child)
			signalTree(id, signal)
		}
	}
}

// advanceClock makes the page's clock jump after a delay.
func (g *guest) advanceClock(by, after time.Duration) {
	g.Helper()
	g.run(fmt.Sprintf(`((now, at) => { Date.now = () => now() + (now() >= at ? %d : 0); })(Date.now, Date.now() + %d)`, by.Milliseconds(), after.Milliseconds()))
}

// sleep freezes the browser until the node has removed its pages, runs meanwhile, and wakes it with an advanced clock.
func (s *sleeper) sleep(by time.Duration, meanwhile func()) {
	s.Helper()
	for _, g := range s.pages {
		g.advanceClock(by, 20*time.Second)
	}
	signalTree(s.browser.browser.pid, syscall.SIGSTOP)
	defer signalTree(s.browser.browser.pid, syscall.SIGCONT)
	for timeout := time.After(4 * time.Minute); s.countSleepers() > 0; {
		select {
		case <-time.After(time.Second):
		case <-timeout:
			s.Fatal("the node still has sleeping participants")
		}
	}
	meanwhile()
}

func (s *sleeper) countSleepers() (n int) {
	for _, room := range append(sleepingClients(""), "all") {
		state, _ := s.node.Operator().Room(s.Context(), room) // an empty room may have stopped
		for _, p := range state.Participants {
			if strings.HasPrefix(p.Name, "Anna") {
				n++
			}
		}
	}
	return n
}

// receivesNothingOf checks that no audio, camera or screen of another participant has arrived since the guest has joined.
func (g *guest) receivesNothingOf(other *guest) {
	g.Helper()
	<-time.After(3 * time.Second) // for media that is on its way
	for _, p := range eval[stats](g, "window.lobby.stats()").Participants {
		if strings.HasPrefix(p.Name, other.name) && (p.Screen || p.AudioEnergy > 1e-6) {
			g.Errorf("%s receives %+v", g.name, p)
		}
	}
	// A dialect without a signal for a muted camera sends black frames.
	brightness := eval[int](g, `((tile) => {
		const g = Object.assign(document.createElement("canvas"), { width: 1, height: 1 }).getContext("2d");
		if (tile) g.drawImage(tile.querySelector("video"), 0, 0, 1, 1);
		return Math.max(...g.getImageData(0, 0, 1, 1).data.slice(0, 3));
	})(`+visibleWith(".tile.seen", other.name)+`)`)
	if brightness > 10 {
		g.Errorf("%s sees %s with a brightness of %d", g.name, other.name, brightness)
	}
}

func (g *guest) sharesCamera() {
	g.Helper()
	g.run(`navigator.mediaDevices.getDisplayMedia = () => navigator.mediaDevices.getUserMedia({ video: { height: 120 } })`)
	g.presses("#share", "")
	g.shows("#share[aria-pressed=true]", "")
}

func (g *guest) seesScreenOf(other *guest) {
	g.Helper()
	g.until("sees the screen", func(s stats) error {
		p, err := s.find(other.name, true)
		if err == nil && p.Frames == 0 {
			err = fmt.Errorf("got %+v", p)
		}
		return err
	})
}

// savePictures saves the page at a laptop's and a phone's size.
func (g *guest) savePictures(when string) {
	g.savePicture(when)
	if _, isChromium := g.driver.(*chromiumTab); isChromium && pictures() {
		g.resize(Screen{Width: 360, Height: 640, Phone: true})
		g.savePicture(when + "-phone")
	}
}

func TestSleepOvernight(t *testing.T) {
	forEachSleeper(t, func(string) string { return "all" }, func(s *sleeper) {
		s.pages[0].sharesCamera()
		var sue *guest
		s.sleep(14*time.Hour, func() { sue = enterAsViewer(s.T, s.node, "all", "Sue", "lobby") })
		s.pages[0].shows("#ended", "more than 15 minutes")
		for _, g := range s.pages {
			g.shows("#ended, #problem", "more than 15 minutes")
		}
		sue.receivesNothingOf(s.pages[0])
		if n := s.countSleepers(); n > 0 {
			s.Errorf("%d pages have joined again", n)
		}
		s.pages[0].savePictures("overnight")
		sue.meets(s.pages[0].submitsForm())
	})
}

func TestSleepUntilAnotherMeeting(t *testing.T) {
	forEachSleeper(t, func(client string) string { return client }, func(s *sleeper) {
		ben := enterAsViewer(s.T, s.node, "lobby", "Ben", "lobby")
		s.pages[0].sharesCamera()
		ben.seesScreenOf(s.pages[0])
		var strangers []*guest
		s.sleep(5*time.Minute, func() {
			ben.run("window.lobby.leave()")
			<-time.After(21 * time.Second) // the server ends a meeting after 20 s without participants
			for _, g := range s.pages {
				strangers = append(strangers, enterAsViewer(s.T, s.node, g.dialect, "Sue "+g.dialect, "lobby"))
			}
		})
		for i, g := range s.pages {
			g.shows("#absence-banner", "other people started a meeting")
			strangers[i].receivesNothingOf(g)
		}
		s.pages[0].savePictures("new-meeting")
		for i, g := range s.pages {
			g.presses("#mute-audio[aria-pressed=true]", "")
			g.presses("#mute-video[aria-pressed=true]", "")
			strangers[i].meets(g)
			g.waitFor("!" + visibleWith("#absence-banner", ""))
			g.run("window.lobby.leave()")
		}
	})
}

func TestSleepWhileTheMeetingContinues(t *testing.T) {
	forEachSleeper(t, func(string) string { return "all" }, func(s *sleeper) {
		ben := enterAsViewer(s.T, s.node, "all", "Ben", "lobby")
		ben.shows(".tile", s.pages[len(s.pages)-1].name)
		s.pages[0].sharesCamera()
		var sue *guest
		s.sleep(5*time.Minute, func() { sue = enterAsViewer(s.T, s.node, "all", "Sue", "lobby") })
		sue.seesScreenOf(s.pages[0])
		s.pages[0].presses("#share", "") // so that the cameras' tiles are visible
		sue.meets(s.pages...)
	})
}

// TestLecturerStaysOn takes the pages of both releases, two hours after their join, through an upgrade and a restart.
func TestLecturerStaysOn(t *testing.T) {
	dir, web := t.TempDir(), vacant.Addr(t)
	check(t, os.WriteFile(dir+"/dragoman.yaml", []byte("rooms: [{name: board}]\ndrain: {timeout: 0s, spread: 0s}\nload: {cores: -1}"), 0o600))
	serve := func(program string) *node.Process {
		cmd := exec.Command(program, "serve", "--config", dir+"/dragoman.yaml")
		cmd.Env = slices.Concat(node.FreePortEnv(), []string{"DRAGOMAN_DATA_DIR=" + dir, "DRAGOMAN_HTTP_LISTEN=" + web, "DRAGOMAN_MEDIA_ADVERTISE=127.0.0.1"})
		return node.Serve(t, cmd)
	}
	server := serve(previousRelease)
	const query = "/?room=board&height=" + small
	old := openLink(t, &chromium, "http://"+web+query, "Olga", "lobby").submitsForm()
	current := openLink(t, &chromium, mixReleases(t, node.Start(t, node.Options{}).Ports().HTTP, web)+query, "Nina", "lobby").submitsForm()
	both := []*guest{old, current}
	meet(both, both)
	for _, g := range both {
		g.advanceClock(2*time.Hour, 0)
		g.run(`Object.defineProperty(document, "hidden", { get: () => window.isHidden })`)
	}
	current.run(`window.isHidden = true`)
	<-time.After(20 * time.Second) // until the page trusts its contact again
	current.run(`(window.isHidden = false, document.dispatchEvent(new Event("visibilitychange")))`)
	for _, stop := range []syscall.Signal{syscall.SIGTERM, syscall.SIGKILL} {
		server.Signal(stop)
		<-server.Exited
		for _, g := range both {
			g.shows("#status", "reconnected automatically")
		}
		server = serve(node.Binary(t))
		meet(both, both)
	}
}

// TestRestoredTabWaits loads a history entry with autojoin again: at once, as a reload does, and on the next day.
func TestRestoredTabWaits(t *testing.T) {
	t.Parallel()
	n := startWithRoom(t)
	sue, anna := enterAsViewer(t, n, "meeting", "Sue", "lobby"), enter(t, n, "meeting", "Anna", "lobby")
	anna.reloadsPage().waitJoined()
	sue.meets(anna)
	check(t, anna.Preload(`((now) => { Date.now = () => now() + 14 * 3600e3; })(Date.now)`))
	anna.reloadsPage().shows("#enter", "Join")
	sue.waitForLeave(anna)
	sue.receivesNothingOf(anna)
	anna.submitsForm()
	sue.meets(anna)
}
