//go:build long && !race

package browser

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"golang.org/x/crypto/bcrypt"

	"dragoman/bridge/notify"
	"dragoman/bridge/notify/smtptest"
	"dragoman/config"
	"dragoman/e2e/node"
	"dragoman/e2e/testkit/vacant"
)

var updateScreenshots = flag.Bool("update-screenshots", false, "rewrite the images in docs/images")

// maxScreenshotBytes limits the sum of the images, because each package contains them and each renewal adds to the history.
const maxScreenshotBytes = 300_000

// TestScreenshots follows docs/meetings.md with a host and two guests, and takes that page's screenshots.
func TestScreenshots(t *testing.T) {
	url, images := startScreenshotNode(t), map[string][]byte{}

	host := openForScreenshots(t, url, "Host", "#3f6f68").opensHome()
	host.signsIn("host", "open sesame")
	nextWeek := time.Now().AddDate(0, 0, 7).Format(time.DateOnly) + "T10:00"
	host.saves("#schedule", "", "title", "Team meeting", "starts", nextWeek, "repeat", "weekly", "invitees", "guest@example.org")
	host.presses("#meetings button", "Links")
	host.shows("#links-hint", "wait to be admitted")
	address := eval[string](host, `document.querySelector("#address input").value`)
	host.presses("#links [data-close]", "")
	host.waitFor(`!document.body.innerText.includes("Saved.")`)
	images["my-meetings.png"] = host.takeScreenshot(610)

	first := openForScreenshots(t, address, "Guest 1", "#4a6088")
	first.shows("#headline", "Team meeting")
	first.waitFor(`document.getElementById("preview").videoWidth > 0`)
	first.types("name", first.name)
	images["join.png"] = first.takeScreenshot(780)

	host.presses("#meetings a", "Start: Team meeting")
	host.joinsFromPreview()
	first.submitsForm().shows("#admission", "Please wait")
	host.admits()
	first.waitJoined()
	host.presses("#show-people", "")
	host.shows(".tile.seen", first.name)
	second := openForScreenshots(t, address, "Guest 2", "#7a5a78")
	second.withoutDevices().submitsForm()
	host.shows("#toasts", "Guest 2 is waiting to join")
	images["moderate.png"] = host.takeScreenshot(560)

	host.admits()
	second.waitJoined()
	host.presses("#record", "")
	first.presses("#consent button", "Include me")
	host.startsPoll("When do we meet next?", "Monday\nWednesday\nFriday")
	first.presses("#show-poll", "")
	first.presses("#poll button", "Wednesday")
	first.shows("#poll-state", "Your vote was counted")
	first.shows(".tile.seen", host.name)
	first.waitFor(`!document.getElementById("toasts").innerText`)
	images["poll.png"] = first.takeScreenshot(560)

	if *updateScreenshots {
		writeScreenshots(t, images)
	}
}

func writeScreenshots(t *testing.T, images map[string][]byte) {
	t.Helper()
	size := 0
	for name, image := range images {
		size += len(image)
		check(t, os.WriteFile(filepath.Join("../../docs/images", name), image, 0o644))
	}
	if size > maxScreenshotBytes {
		t.Errorf("the screenshots have %d bytes, want at most %d", size, maxScreenshotBytes)
	}
}

// startScreenshotNode starts a node in production mode with the account "host", and returns its URL.
func startScreenshotNode(t *testing.T) string {
	t.Helper()
	users := filepath.Join(t.TempDir(), "users")
	hash, err := bcrypt.GenerateFromPassword([]byte("open sesame"), bcrypt.MinCost)
	check(t, err, os.WriteFile(users, fmt.Appendf(nil, "host:%s Host <host@example.org>\n", hash), 0o600))
	smtp, _ := smtptest.Start(t)
	listen := vacant.Addr(t)
	return node.Start(t, node.Options{Config: func(c *config.Config) {
		*c = config.Default()
		c.Load.Cores = -1 // the browser shares the host
		c.HTTP.Listen, c.HTTP.PublicURL = listen, "http://"+listen
		c.Admin.Listen, c.Media.UDP, c.Media.TCP = "127.0.0.1:0", "127.0.0.1:0", "127.0.0.1:0"
		c.DataDir, c.Recorder.Dir, c.Drain.Timeout = t.TempDir(), t.TempDir(), time.Millisecond
		c.Mail.Server, c.Mail.Security, c.Mail.From = smtp, notify.Plain, "meet@example.org"
		c.Lobby.SignIn, c.Lobby.UserFile = true, users
	}}).URL()
}

// silhouetteDevices is a script that replaces Chromium's test pattern with a silhouette on a colour, and renames its fake devices.
const silhouetteDevices = `(() => {
	const devices = navigator.mediaDevices, list = devices.enumerateDevices.bind(devices);
	const labels = { audioinput: "Headset", audiooutput: "Headset", videoinput: "Webcam" };
	devices.enumerateDevices = async () => (await list()).map((d) => ({ ...d.toJSON(), label: labels[d.kind] }));
	devices.getUserMedia = async ({ audio, video }) => {
		const stream = audio ? await MediaDevices.prototype.getUserMedia.call(devices, { audio }) : new MediaStream();
		if (!video) return stream;
		const canvas = Object.assign(document.createElement("canvas"), { width: 448, height: 252 }), g = canvas.getContext("2d");
		const figure = new Path2D("M180 100a44 44 0 0 1 88 0a44 44 0 0 1-88 0M124 252a100 96 0 0 1 200 0");
		setInterval(() => {
			g.fillStyle = %q;
			g.fillRect(0, 0, canvas.width, canvas.height);
			g.fillStyle = "#fff7";
			g.fill(figure);
		}, 200);
		stream.addTrack(canvas.captureStream().getVideoTracks()[0]);
		return stream;
	};
})()`

func openForScreenshots(t *testing.T, link, name, colour string) *guest {
	t.Helper()
	g := openLink(t, &chromium, link, name, "lobby")
	check(t, g.Preload(fmt.Sprintf(silhouetteDevices, colour)))
	check(t, g.Open(t.Context(), link))
	return g
}

// takeScreenshot returns a PNG image of the page in a window of that height, without a focus ring.
func (g *guest) takeScreenshot(height int64) []byte {
	g.Helper()
	ctx := timeoutContext(g.T)
	check(g.T, g.Show(ctx, Screen{Width: 1200, Height: height}))
	g.run(`document.activeElement.blur()`)
	g.run(`new Promise((drawn) => requestAnimationFrame(() => requestAnimationFrame(drawn)))`)
	g.waitFor(`document.getAnimations().every((a) => a.playState !== "running" || a.effect.getTiming().iterations === Infinity)`)
	image, err := g.picture(ctx)
	check(g.T, err)
	return image
}
