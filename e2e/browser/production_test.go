//go:build long && !race

package browser

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"io/fs"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/cmd/ctl"
	"dragoman/config"
	"dragoman/dialects/admin"
	"dragoman/e2e/node"
	"dragoman/e2e/testkit/vacant"
)

// site is a node with the defaults of production, behind nginx with the sample configuration. Its room "board" has a
// password and a waiting room.
type site struct {
	*node.Node
	url        string
	adminKey   string
	recordings string // the directory
	operator   *ctl.Client
	options    node.Options // start the node again with the same addresses and data
}

// startSite starts a site. An unlisted room is on neither the dashboard nor the list in which k3k finds invite codes.
func startSite(t *testing.T, unlisted bool, only ...config.Dialect) site {
	t.Helper()
	return startSiteWith(t, func(c *config.Config) {
		if c.Rooms[0].Unlisted = unlisted; only != nil {
			c.Dialects = only
		}
	}, func(*testing.T, string) []string { return nil })
}

// startSiteWith is startSite with changes to the node's configuration, and with edits for startNginx.
func startSiteWith(t *testing.T, change func(*config.Config), edits func(t *testing.T, upstream string) []string) site {
	t.Helper()
	https := vacant.Addr(t)
	s := site{url: "https://" + https, adminKey: rand.Text() + rand.Text(), recordings: t.TempDir()}
	listen, adminListen, data := vacant.Addr(t), vacant.Addr(t), t.TempDir()
	s.options = node.Options{Config: func(c *config.Config) {
		*c = config.Default()
		c.Load.Cores = -1 // the browsers share the host
		c.HTTP.Listen, c.Admin.Listen, c.Media.UDP, c.Media.TCP = listen, adminListen, "127.0.0.1:0", "127.0.0.1:0"
		c.HTTP.PublicURL, c.HTTP.TrustedProxies = s.url, []string{"127.0.0.1"}
		c.DataDir, c.Recorder.Dir, c.Drain.Timeout = data, s.recordings, time.Millisecond
		c.Admin.Keys = []config.AdminKey{{Name: "test", Key: bridge.Secret(s.adminKey)}}
		c.Lobby.PrivacyPolicy = "https://example.org/privacy"
		c.Lobby.Title, c.SIP.Number = "City Library", "+49301234000"
		c.Rooms = []config.Room{{
			Name: "board", Secrets: config.Secrets{Speaker: "unknown to guests", Listener: "unknown to guests"},
			Settings: bridge.Settings{Title: "Board meeting", WaitingRoom: true, Consent: bridge.ConsentAsk, KeepChat: 10},
		}}
		change(c)
	}}
	s.Node = node.Start(t, s.options)
	s.operator = node.Operator(s.Admin())
	s.operator.Key = bridge.Secret(s.adminKey)
	startNginx(t, https, s.Ports().HTTP, edits(t, s.Ports().HTTP)...)
	return s
}

// startNginx runs the sample configuration. edits alternates between its texts and their replacements.
func startNginx(t *testing.T, https, upstream string, edits ...string) {
	t.Helper()
	dir, pair := t.TempDir(), certificate(t)
	_, sample := config.Setup{Proxy: "nginx", Domain: "localhost"}.ProxyFile()
	sample = strings.NewReplacer(
		"listen 443 ssl", "listen "+https+" ssl", "listen [::]:443 ssl http2;", "", "listen 80;", "listen "+vacant.Addr(t)+";", "listen [::]:80;", "",
		"/etc/letsencrypt/live/localhost/fullchain.pem", pair.CertFile, "/etc/letsencrypt/live/localhost/privkey.pem", pair.KeyFile,
		"127.0.0.1:8080", upstream, "/var/log/nginx", dir,
	).Replace(sample)
	sample = strings.NewReplacer(edits...).Replace(sample)
	file := filepath.Join(dir, "nginx.conf")
	check(t, os.WriteFile(file, fmt.Appendf(nil, `daemon off; master_process off; pid %[1]s/pid; error_log stderr crit; events { worker_connections 4096; }
		http { access_log off; client_body_temp_path %[1]s/b; proxy_temp_path %[1]s/p; fastcgi_temp_path %[1]s/f;
		uwsgi_temp_path %[1]s/u; scgi_temp_path %[1]s/s;
		%[2]s }`, dir, sample), 0o600))
	path, _ := exec.LookPath("nginx")
	nginx := exec.CommandContext(t.Context(), cmp.Or(path, "/usr/sbin/nginx"), "-c", file, "-p", dir)
	nginx.Stderr = t.Output()
	if err := nginx.Start(); err != nil {
		t.Fatalf("install Debian's package nginx: %v", err)
	}
	t.Cleanup(func() { _ = nginx.Wait() }) // the end of the test kills it
	for ctx, tick := timeoutContext(t), time.Tick(20*time.Millisecond); ctx.Err() == nil; <-tick {
		if c, err := net.Dial("tcp", https); err == nil {
			check(t, c.Close())
			return
		}
	}
	t.Fatal("nginx does not listen")
}

// follow opens a new link to the room, with small video.
func (s site) follow(t *testing.T, in *shared, name string, moderator bool) *guest {
	t.Helper()
	link, err := s.operator.Link(t.Context(), "board", admin.LinkRequest{Moderator: moderator, ValidFor: "1h"})
	check(t, err)
	return openLink(t, in, withSmallVideo(link.URL), name, "lobby")
}

func withSmallVideo(link string) string { return strings.Replace(link, "?", "?height="+small+"&", 1) }

// loopbackFirefox returns a Firefox that accepts media from loopback.
func loopbackFirefox(t *testing.T) *shared {
	return ownBrowser(t, func(ctx context.Context) (*Browser, error) {
		return startFirefox(ctx, `user_pref("media.peerconnection.ice.loopback", true);`)
	})
}

// TestGuestInProduction takes a guest through a meeting, from a moderator's invitation to being removed.
func TestGuestInProduction(t *testing.T) {
	for name, in := range map[string]*shared{"chromium": &chromium, "firefox": loopbackFirefox(t)} {
		t.Run(name, func(t *testing.T) {
			s := startSite(t, true)
			mona := s.follow(t, &chromium, "Mona", true).submitsForm()
			mona.waitJoined()
			number, err := s.operator.SetDialIn(t.Context(), "board", admin.DialInRequest{})
			check(t, err)
			mona.presses("#invite", "")
			for _, text := range []string{"+49301234000", number.ID, number.PIN} {
				mona.shows("#dial-in", text)
			}
			link := eval[string](mona, `document.getElementById("invite-link").value`)
			mona.presses("#invitation button", "Close")
			mona.presses("#show-people", "")

			gus := openLink(t, in, withSmallVideo(link), "Gus", "lobby")
			waitsAndIsAdmitted(gus, mona)
			gus.switchesToUSBCamera()
			mona.seesRed(gus, true)
			gus.run("window.plug(false)")
			gus.shows("#device-banner", "is not connected")
			gus.selectsDevice("video", eval[string](gus, `document.getElementById("device-video").options[0].value`))
			gus.presses("#device-banner button", "Turn camera on")
			mona.seesRed(gus, false)

			gus.presses("#hand", "")
			mona.shows("#roster [role=img]", "hand raised")
			mona.shows("#roster [role=img]", "connection")
			mona.presses("#lower-hands", "")
			gus.shows("#hand[aria-pressed=false]", "")

			mona.sharesSlide()
			gus.shows(".tile.main.seen", "Screen of Mona")
			mona.presses("#share", "")
			gus.waitFor(`!document.querySelector(".tile.main")`)

			consentsToRecording(s, gus, mona)
			visitsBreakoutRoom(gus, mona)

			mona.actsOn(gus, "Remove from the meeting")
			gus.shows("#ended", "A moderator has removed you")
			mona.waitFor(`document.getElementById("announcements").textContent.endsWith("Gus left.")`)
		})
	}
}

func waitsAndIsAdmitted(gus, mona *guest) {
	gus.Helper()
	gus.shows("h1", "City Library")
	gus.shows("#headline", "Board meeting")
	gus.waitFor(`document.getElementById("preview").videoWidth > 0 && !` + visibleWith("#speak, #room", ""))
	gus.submitsForm().shows("#admission", "waiting room")
	mona.admits()
	gus.waitJoined()
	gus.waitFor(`document.activeElement.id === "room-name" && document.activeElement.textContent === "Board meeting"`)
	gus.waitFor(`document.getElementById("moderation").hidden`)
	mona.waitFor(`document.getElementById("announcements").textContent.includes("Gus joined.")`)
	meet([]*guest{gus, mona}, []*guest{gus, mona})
}

func consentsToRecording(s site, gus, mona *guest) {
	gus.Helper()
	mona.presses("#record", "")
	gus.shows("#consent", "May the recording include")
	gus.until("is not in the recording", s.capturesCameras(1))
	gus.presses("#consent button", "Include me")
	gus.shows("#recording", "Recording")
	gus.until("is in the recording", s.capturesCameras(2))
	mona.presses("#record", "")
	gus.shows("#status-toast", "The recording has ended")
}

// capturesCameras returns a condition that holds when the site has captured a number of cameras.
func (s site) capturesCameras(want int) func(stats) error {
	return func(stats) error {
		var cameras []string
		err := filepath.WalkDir(s.recordings, func(path string, _ fs.DirEntry, err error) error {
			if filepath.Ext(path) == ".webm" {
				cameras = append(cameras, path)
			}
			return err
		})
		if err == nil && len(cameras) != want {
			err = fmt.Errorf("captured: %q", cameras)
		}
		return err
	}
}

func visitsBreakoutRoom(gus, mona *guest) {
	gus.Helper()
	mona.presses("#breakouts", "")
	mona.presses("#breakout button", "Open rooms")
	gus.shows("#breakout-toast", "You are in Room 1")
	mona.waitForLeave(gus)
	mona.presses("#people button", "Go to Room 1")
	meet([]*guest{gus, mona}, []*guest{gus, mona})
	mona.presses("#people button", "Close all rooms")
	for _, g := range []*guest{gus, mona} {
		g.shows("#status", "You are back in the main room")
	}
	meet([]*guest{gus, mona}, []*guest{gus, mona})
}

// TestFrontPageInProduction checks that a mistyped name creates no room, and the messages for an unproven moderator,
// a revoked link, a blocked camera and a locked room.
func TestFrontPageInProduction(t *testing.T) {
	t.Parallel()
	s := startSite(t, true)
	ann := openLink(t, &chromium, s.url+"/?audio=0&video=0", "Ann", "lobby")
	ann.waitFor(`document.getElementById("room").value === "" && !` + visibleWith("#speak", ""))
	ann.types("room", "baord")
	ann.submitsForm().shows("#problem", "There is no room named “baord”")
	if _, err := s.operator.Room(t.Context(), "baord"); err == nil {
		t.Error("a mistyped name has created a room")
	}
	ann.presses("#create", "")
	ann.waitJoined()
	ann.presses("#show-people", "")
	ann.shows("#lock", "")
	ann.waitFor("!" + visibleWith("#record", ""))
	ann.presses("#invite", "")
	ann.shows("#invite-result", "Creating the room is not enough")
	ann.savePicture("unproven")

	link, err := s.operator.Link(t.Context(), "board", admin.LinkRequest{})
	check(t, err, s.operator.RevokeLink(t.Context(), "board", link.Key), ann.Open(t.Context(), link.URL))
	ann.shows("#problem", "This link has expired or was revoked")

	mona := s.follow(t, &chromium, "Mona", true)
	mona.waitFor(`document.getElementById("preview").videoWidth > 0`)
	mona.run(`document.getElementById("with-video").click()`)
	mona.run(`navigator.mediaDevices.getUserMedia = async () => { throw new DOMException("", "NotAllowedError"); }`)
	mona.submitsForm().waitJoined()
	mona.presses("#mute-video", "")
	mona.shows("#device-banner", "The browser blocks your camera")
	mona.presses("#show-people", "")
	mona.presses("#lock", "")
	mona.shows("#locked", "Locked")
	s.follow(t, &chromium, "Gus", false).submitsForm().shows("#problem", "The room is locked")
	s.follow(t, &chromium, "Max", true).submitsForm().waitJoined()
}
