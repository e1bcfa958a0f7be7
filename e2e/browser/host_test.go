//go:build long && !race

package browser

import (
	"context"
	"fmt"
	"io"
	"mime/quotedprintable"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"

	"dragoman/bridge/notify/smtptest"
	"dragoman/e2e/node"
	"dragoman/e2e/testkit"
	"dragoman/e2e/testkit/vacant"
)

// installation is a node that was set up with the commands of docs/install.md. Its users are jdoe and mweber.
type installation struct {
	url   string
	mails <-chan smtptest.Mail
}

// install runs the guide's commands that configure the node and add a user, with other paths and ports. The test
// replaces systemd. edits alternates between texts of the commands and their replacements.
func install(t *testing.T, binary string, edits ...string) installation {
	t.Helper()
	guide, err := os.ReadFile("../../docs/install.md")
	etc, https, web := t.TempDir(), vacant.Addr(t), vacant.Addr(t)
	check(t, err, os.MkdirAll(etc+"/dragoman", 0o700), os.MkdirAll(etc+"/nginx/conf.d", 0o700))
	check(t, os.Mkdir(etc+"/nginx/modules-enabled", 0o700), os.WriteFile(etc+"/nginx/nginx.conf", nil, 0o600))
	smtp, mails := smtptest.Start(t)
	commandsOf := func(heading string) string {
		block := regexp.MustCompile("(?s)## " + heading + ".*?```sh\n(.*?)```").FindSubmatch(guide)[1]
		commands := strings.NewReplacer(edits...).Replace(string(block))
		return strings.NewReplacer("/etc/", etc+"/", "/var/lib/dragoman", etc+"/data", "localhost:25", smtp).Replace(commands)
	}
	shell := func(script string) *exec.Cmd {
		c := exec.CommandContext(t.Context(), "bash", "-ec", "systemctl() { :; }\n"+script)
		c.Stderr, c.WaitDelay = t.Output(), time.Second
		c.Env = append(os.Environ(), "PATH="+filepath.Dir(binary)+":"+os.Getenv("PATH"), "DRAGOMAN_DATA_DIR="+etc+"/data",
			"DRAGOMAN_HTTP_LISTEN="+web, "DRAGOMAN_HTTP_PUBLIC_URL=https://"+https, "DRAGOMAN_MEDIA_ADVERTISE=127.0.0.1",
			"DRAGOMAN_CONFIG="+etc+"/dragoman/dragoman.yaml")
		for _, key := range []string{"ADMIN_LISTEN", "MEDIA_UDP", "MEDIA_TCP", "MEDIA_TURN_UDP", "MEDIA_TURN_TCP"} {
			c.Env = append(c.Env, "DRAGOMAN_"+key+"="+vacant.Addr(t))
		}
		return c
	}
	check(t, shell(commandsOf("Configure and start")).Run())
	node.Serve(t, shell("exec dragoman serve --config "+etc+"/dragoman/dragoman.yaml"))
	startNginx(t, https, web)
	add := commandsOf("Add a user")
	check(t, shell(add+strings.NewReplacer("jdoe", "mweber", "Jane Doe", "Mona Weber", "jane@", "mona@").Replace(add)).Run())
	return installation{"https://" + https, mails}
}

// readMailedLink returns the link in the next mail to an invitee.
func (s installation) readMailedLink(t *testing.T) string {
	t.Helper()
	select {
	case m := <-s.mails:
		if m.To == "jane@example.org" {
			return s.readMailedLink(t)
		}
		text, _ := io.ReadAll(quotedprintable.NewReader(strings.NewReader(m.Data)))
		return string(regexp.MustCompile(`https://\S+/invite/\S+`).Find(text))
	case <-time.After(testkit.Timeout):
		t.Fatal("no invitation was mailed")
		return ""
	}
}

// opensHome follows the link in the header of the entrance.
func (g *guest) opensHome() *guest {
	g.Helper()
	g.presses(`header a[href$="home/"]`, "")
	g.shows("#password-form, #rooms-title", "")
	return g
}

func (g *guest) signsIn(user, password string) {
	g.Helper()
	g.types("user", user)
	g.types("password", password)
	g.presses("#password-form button", "")
}

// saves fills in and submits the dialog that a button opens. fields alternates between ids and values.
func (g *guest) saves(button, label string, fields ...string) {
	g.Helper()
	g.presses(button, label)
	g.shows("#editor", "")
	for i := 0; i < len(fields); i += 2 {
		g.types(fields[i], fields[i+1])
	}
	g.presses("#save", "")
	g.waitFor(`!document.querySelector("#editor[open]")`)
}

// joinsFromPreview waits for the entrance and joins.
func (g *guest) joinsFromPreview() {
	g.Helper()
	g.waitFor(`document.getElementById("preview")?.videoWidth > 0`)
	g.presses("#enter", "")
	g.waitJoined()
}

// TestHostInProduction takes a host from signing in to playing the recording of a scheduled meeting.
func TestHostInProduction(t *testing.T) {
	binary := node.Binary(t)
	for name, in := range map[string]*shared{"chromium": &chromium, "firefox": loopbackFirefox(t)} {
		t.Run(name, func(t *testing.T) {
			s := install(t, binary)
			jane := openLink(t, in, s.url, "Jane Doe", "lobby").opensHome()
			jane.signsIn("jdoe", "open sesame")
			jane.saves("#schedule", "", "title", "Budget review", "invitees", "Lindqvist, Gus <gus@example.org>")
			jane.presses("#meetings a", "Start: Budget review")
			jane.shows("#entrance #headline", "Budget review")
			room := eval[string](jane, "history.state.ownURL")
			check(t, jane.Open(t.Context(), withSmallVideo(room)))
			jane.joinsFromPreview()
			gus := openLink(t, in, s.readMailedLink(t), "Gus", "lobby")
			holdsRecordedMeeting(jane, gus)

			jane.opensHome().playsRecording()
			check(t, jane.Open(t.Context(), s.url+"/lobby/home/"))
			recording := eval[string](jane, `fetch("api/recordings").then((r) => r.json()).then((list) => list.items[0].id)`)
			openLink(t, in, s.url, "Mona Weber", "lobby").opensHome().seesNothingOf(room, recording)

			jane.saves("#start", "")
			jane.withoutDevices().submitsForm().waitJoined()
			jane.presses("#invite", "")
			jane.waitFor(`document.getElementById("invite-link").value.includes("?invite=")`)
			if in == &chromium {
				jane.checkHomeAccessibility(s, "de")
				jane.checkHomeAccessibility(s, "en")
			}
			check(t, jane.Open(t.Context(), s.url+"/lobby/home/"))
			jane.cleansUp(gus)
		})
	}
}

func holdsRecordedMeeting(jane, gus *guest) {
	jane.Helper()
	gus.shows("#headline", "Budget review")
	gus.withoutDevices().submitsForm().shows("#admission", "waiting room")
	jane.presses("#show-people", "")
	jane.admits()
	gus.waitJoined()
	gus.waitFor(`document.getElementById("moderation").hidden`)
	jane.presses("#record", "")
	gus.presses("#consent button", "Include me")
	const frames = `Promise.resolve(window.lobby.stats()).then((s) => Math.max(0, ...s.participants.map((p) => p.frames || 0)))`
	seen := eval[int](gus, frames)
	gus.until("sees the host during the recording", func(stats) error {
		if now := eval[int](gus, frames); now < seen+3*fps {
			return fmt.Errorf("%d frames", now-seen)
		}
		return nil
	})
	jane.choosesFromMenu("#end-meeting")
	jane.presses("#confirm-ok", "")
	gus.shows("#ended", "The meeting is over")
}

func (g *guest) playsRecording() {
	g.Helper()
	ctx, cancel := context.WithTimeout(g.Context(), 5*time.Minute) // FFmpeg has a low priority
	defer cancel()
	check(g.T, g.Wait(ctx, visibleWith("#recordings button", "Delete: Budget review")))
	g.presses("#recordings button", "Play: Budget review")
	g.waitFor(`((v) => v?.videoWidth > 0 && (v.play().catch(() => {}), v.currentTime > 0.5))(document.querySelector("video"))`)
}

// seesNothingOf signs in as the second host.
func (g *guest) seesNothingOf(room, recording string) {
	g.Helper()
	g.signsIn("mweber", "open sesame")
	for _, text := range []string{"No meetings", "no rooms", "no recordings"} {
		g.shows(".empty", text)
	}
	g.savePicture("home-empty")
	for _, r := range [][2]string{{"POST", "/links"}, {"DELETE", "/links"}, {"DELETE", ""}} {
		if status := eval[int](g, fmt.Sprintf(`fetch(%q, { method: %q }).then((r) => r.status)`, "api/recordings/"+recording+r[1], r[0])); status != 404 {
			g.Errorf("%s of another host's recording: status %d", r, status)
		}
	}
	check(g.T, g.Open(g.Context(), room))
	g.shows("#what", "you need an invitation link")
	g.waitFor(`!document.body.innerText.includes("Budget review")`)
}

// cleansUp revokes the links to the meeting and its recording, deletes both, and signs out.
func (g *guest) cleansUp(other *guest) {
	g.Helper()
	const firstLink = `document.querySelector("#link-list input").value`
	g.presses("#meetings button", "Links: Budget review")
	g.shows("#links", "")
	g.presses("#link-list button", "Revoke: Personal link of gus@example.org")
	link := eval[string](g, firstLink)
	g.presses("#confirm-ok", "")
	g.shows("#links-result", "Revoked")
	g.presses("#links button", "Close")
	check(g.T, other.Open(g.Context(), link))
	other.shows("#problem", "revoked")

	g.saves("#meetings button", "Edit: Budget review", "title", "<b>Budget</b>", "minutes", "30")
	g.presses("#meetings button", "Cancel: <b>Budget</b>")
	g.shows("#meetings h4", "<b>Budget</b>")
	g.presses("#confirm-ok", "")
	g.waitFor("!" + visibleWith("#meetings li", "Budget"))

	g.sharesRecording(other)
	g.presses("#recordings button", "Delete")
	g.presses("#confirm-ok", "")
	g.shows(".empty", "no recordings")
	g.presses("#sign-out", "")
	g.shows("#password-form", "")
}

// sharesRecording creates two links, and revokes one and then all.
func (g *guest) sharesRecording(other *guest) {
	g.Helper()
	g.presses("#recordings button", "Share")
	g.shows("#share .empty", "no shared links")
	var links, expiries []string
	for _, days := range []int{365, 1} {
		g.types("share-days", fmt.Sprint(days))
		g.presses("#new-share button", "")
		expiries = append(expiries, time.Now().AddDate(0, 0, days).Format("Jan 2, 2006"))
		g.shows("#share-list", expiries[len(expiries)-1])
		links = append(links, eval[string](g, `document.querySelector("#share-list input").value`))
	}
	g.presses("#share button", "Close")
	g.presses("#recordings button", "Share")
	g.shows("#share-list li:nth-child(2):last-child", expiries[0])
	if _, isChromium := g.driver.(*chromiumTab); isChromium {
		g.checkAccessibility("share-list")
	}
	for i, button := range []string{"Revoke: Valid until " + expiries[0], "Revoke all links"} {
		g.presses("#share button", button)
		g.presses("#confirm-ok", "")
		g.waitFor(fmt.Sprintf(`!document.querySelector("#confirm[open]") && document.querySelectorAll("#share-list li").length === %d`, 1-i))
		check(g.T, other.Open(g.Context(), "about:blank"), other.Open(g.Context(), links[i]))
		other.shows("body", "revoked")
	}
	g.presses("#share button", "Close")
}

// checkHomeAccessibility runs axe-core on the home page and its dialogs, in one language.
func (g *guest) checkHomeAccessibility(s installation, language string) {
	g.Helper()
	_, err := chromedp.Call(g.driver.(*chromiumTab).ctx, emulation.SetUserAgentOverride,
		emulation.SetUserAgentOverrideParams{UserAgent: eval[string](g, "navigator.userAgent"), AcceptLanguage: language})
	check(g.T, err, g.Open(g.Context(), s.url+"/lobby/home/"))
	g.presses("#sign-out", map[string]string{"en": "Sign out", "de": "Abmelden"}[language])
	g.shows("#password-form", "")
	g.signsIn("jdoe", "mistyped")
	g.shows("#password-form [role=alert]", "")
	g.checkAccessibility("home-sign-in-" + language)
	g.signsIn("jdoe", "open sesame")
	g.shows("#recordings li", "")
	g.shows("#meetings li", "")
	g.checkAccessibility("home-" + language)
	for name, button := range map[string]string{
		"links": "#meetings button:nth-of-type(1)", "edit": "#meetings button:nth-of-type(2)", "cancel": "#meetings .danger",
		"start": "#start", "share": "#recordings button:nth-of-type(2)",
	} {
		g.presses(button, "")
		g.shows("dialog", "")
		g.checkAccessibility("home-" + name + "-" + language)
		g.presses("dialog [data-close], #editor-back", "")
	}
}
