//go:build long && !race

package browser

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"

	"dragoman/config"
	"dragoman/e2e/node"
	"dragoman/media/recorder/capture/capturetest"
)

// maxWatchDelay is the limit for the time from a camera to the watch page.
const maxWatchDelay = 8 * time.Second

// clockDevices is a script that replaces the microphone with 440 Hz, and the camera with twelve bars that count tenths of
// a second above a green area.
const clockDevices = `navigator.mediaDevices.getUserMedia = async (wish) => {
	const tracks = [];
	if (wish.video) {
		const canvas = Object.assign(document.createElement("canvas"), { width: 320, height: 180 }), g = canvas.getContext("2d");
		setInterval(() => {
			g.fillStyle = "#0a0";
			g.fillRect(0, 0, 320, 180);
			for (let bit = 0, time = Math.floor(Date.now() / 100) % 4096; bit < 12; bit++) {
				g.fillStyle = time >> bit & 1 ? "#fff" : "#000";
				g.fillRect(40 + 20 * bit, 0, 20, 90);
			}
		}, 100);
		tracks.push(...canvas.captureStream().getTracks());
	}
	if (wish.audio) {
		const context = new AudioContext(), tone = new OscillatorNode(context), out = context.createMediaStreamDestination();
		tone.connect(new GainNode(context, { gain: 0.3 })).connect(out);
		tone.start();
		tracks.push(...out.stream.getTracks());
	}
	return new MediaStream(tracks);
}`

// readClock is an expression for the age of the displayed frame of clockDevices, in ms. It is 0 for any other frame.
const readClock = `(() => {
	const g = Object.assign(document.createElement("canvas"), { width: 320, height: 180 }).getContext("2d", { willReadFrequently: true });
	g.drawImage(media, 0, 0, 320, 180);
	const now = Date.now() / 100, [red, green] = g.getImageData(160, 120, 1, 1).data;
	let time = 0;
	for (let bit = 0; bit < 12; bit++) time |= (g.getImageData(50 + 20 * bit, 45, 1, 1).data[0] > 128) << bit;
	return green > red + 80 ? Math.round((now - time) % 4096 * 100) : 0;
})()`

// hearsTone is an expression that is true while the loudest frequency of the video's audio is 440 Hz.
const hearsTone = `(() => {
	if (!window.analyser) {
		const context = new AudioContext();
		context.createMediaElementSource(media).connect(window.analyser = new AnalyserNode(context)).connect(context.destination);
	}
	const levels = new Float32Array(analyser.frequencyBinCount);
	analyser.getFloatFrequencyData(levels);
	const loudest = Math.max(...levels);
	return loudest > -60 && Math.abs(levels.indexOf(loudest) * analyser.context.sampleRate / analyser.fftSize - 440) < 30;
})()`

// decodesTone is like hearsTone, but needs no AudioContext that runs. It decodes the latest segment once more.
const decodesTone = `(async () => {
	const playlist = performance.getEntriesByType("resource").find((r) => r.name.endsWith(".m3u8")).name, text = await (await fetch(playlist)).text();
	const parts = await Promise.all([/[\w-]+\.mp4/g, /[\w-]+\.m4s/g].map(async (p) => (await fetch(new URL(text.match(p).at(-1), playlist))).blob()));
	const audio = await new OfflineAudioContext(1, 1, 48000).decodeAudioData(await new Blob(parts).arrayBuffer());
	const samples = audio.getChannelData(0).slice(-24000), periods = samples.filter((x, i) => x >= 0.02 && samples[i - 1] < 0.02).length;
	return media.mozHasAudio && !media.muted && Math.abs(2 * periods - 440) < 30;
})().catch(() => false)`

// playsTone waits for the audio of clockDevices. Firefox's analyser finds none on a host without an audio device.
func (g *guest) playsTone() {
	g.Helper()
	if _, isChromium := g.driver.(*chromiumTab); isChromium {
		g.waitFor(hearsTone)
		return
	}
	for ctx := timeoutContext(g.T); !eval[bool](g, decodesTone); <-time.After(time.Second) { // polls
		check(g.T, ctx.Err())
	}
}

// watchCache returns the edits for startNginx that nginx-watch.conf describes.
func watchCache(t *testing.T, upstream string) []string {
	t.Helper()
	sample := readSample(t, "nginx-watch.conf")
	location := sample[strings.Index(sample, "#   location") : strings.Index(sample, "#   }")+len("#   }")]
	location = strings.NewReplacer("#", "", "127.0.0.1:8080", upstream).Replace(location)
	zone := strings.Replace(sample, "/var/lib/nginx", t.TempDir(), 1)
	return []string{"proxy_buffering off;", "proxy_buffering off;\n" + location, "map $http_upgrade", zone + "map $http_upgrade"}
}

// startStreamingSite is startSite with streams and a caching nginx. The room board asks for consent, and has no waiting room.
func startStreamingSite(t *testing.T) site {
	t.Helper()
	return startSiteWith(t, func(c *config.Config) {
		c.Recorder.Streaming, c.Rooms[0].WaitingRoom = true, false
	}, watchCache)
}

// joinsWithClock joins with clockDevices.
func (g *guest) joinsWithClock() *guest {
	g.Helper()
	g.withoutDevices().run(clockDevices)
	g.presses("#with-video", "")
	g.presses("#with-audio", "")
	g.waitFor(`document.getElementById("preview").videoWidth === 320`)
	g.submitsForm().waitJoined()
	return g
}

// readsWatchLink opens the dialog, and returns its link.
func (g *guest) readsWatchLink() string {
	g.Helper()
	g.choosesFromMenu("#go-live")
	g.waitFor(`document.getElementById("live-link").value`)
	return eval[string](g, `document.getElementById("live-link").value`)
}

func (g *guest) showsWatchState(state string) {
	g.Helper()
	g.waitFor(fmt.Sprintf(`document.body.dataset.state === %q`, state))
}

// catchesUp waits until the page shows a recent frame of clockDevices.
func (g *guest) catchesUp() {
	g.Helper()
	g.waitFor(fmt.Sprintf(`document.body.dataset.state === "playing" && ((age) => age > 0 && age < %d)(%s)`, maxWatchDelay.Milliseconds(), readClock))
}

// measureDelays samples the delay of each page for 20 s.
func measureDelays(t *testing.T, viewers ...*guest) {
	delays := make([][]time.Duration, len(viewers))
	for range 40 {
		<-time.After(500 * time.Millisecond) // the sampling interval
		for i, g := range viewers {
			delays[i] = append(delays[i], eval[time.Duration](g, readClock)*time.Millisecond)
		}
	}
	for i, all := range delays {
		slices.Sort(all)
		t.Logf("delay in %s: least %s, median %s, most %s", viewers[i].name, all[0], all[len(all)/2], slices.Max(all))
		if all[0] == 0 || slices.Max(all) > maxWatchDelay {
			t.Errorf("%s must always show the camera, at most %s late", viewers[i].name, maxWatchDelay)
		}
	}
}

// sleeps freezes a Chromium tab, as a phone does in the background.
func (g *guest) sleeps(d time.Duration) {
	g.Helper()
	ctx := g.driver.(*chromiumTab).ctx
	_, err := chromedp.Call(ctx, page.SetWebLifecycleState, page.SetWebLifecycleStateParams{State: "frozen"})
	<-time.After(d) // the time of the fault
	_, woken := chromedp.Call(ctx, page.SetWebLifecycleState, page.SetWebLifecycleStateParams{State: "active"})
	// A tab that was frozen stays hidden, and Chromium decodes no video for it.
	_, shown := chromedp.Call(ctx, emulation.SetFocusEmulationEnabled, emulation.SetFocusEmulationEnabledParams{Enabled: true})
	check(g.T, err, woken, shown)
}

// TestWatchPage plays a stream behind a caching nginx, from before its start until after its end.
func TestWatchPage(t *testing.T) {
	s := startStreamingSite(t)
	mona := s.follow(t, &chromium, "Mona", true).joinsWithClock()
	link := mona.readsWatchLink()
	cautious := ownBrowser(t, func(ctx context.Context) (*Browser, error) {
		return startChromium(ctx, chromedp.Flag("autoplay-policy", "document-user-activation-required"))
	})
	viewers := []*guest{openPlayer(t, cautious, "chromium", link), openPlayer(t, &firefox, "firefox", link)}
	first := viewers[0]
	for _, g := range viewers {
		g.shows("#status", "has not begun")
		g.shows("#title", "Board meeting")
	}
	mona.types("live-layout", "single-speaker")
	mona.presses("#live-start", "")
	mona.presses("#live .close", "")
	mona.presses("#live-banner button", "Include me")
	first.clicks("#resume", "Turn sound on")
	for _, g := range viewers {
		g.catchesUp()
		g.waitFor(`performance.getEntriesByType("resource").every((r) => r.name.startsWith(location.origin + "/watch/"))`)
	}
	measureDelays(t, viewers...)
	first.checkPlaylist()

	first.sleeps(15 * time.Second)
	first.catchesUp()
	first.run(`media.pause()`)
	<-time.After(15 * time.Second) // the playlist passes the paused position
	first.run(`media.play()`)
	first.catchesUp()
	for _, g := range viewers {
		g.run(`(window.online = fetch, window.fetch = () => Promise.reject(new TypeError("offline")), true)`)
	}
	for _, g := range viewers {
		g.showsWatchState("offline")
		g.run(`(window.fetch = online, true)`)
		g.catchesUp()
	}

	check(t, s.Close())
	first.showsWatchState("offline")
	node.Start(t, s.options)
	for _, g := range viewers {
		g.catchesUp()
		g.playsTone() // not before the measurement: the analyser's AudioContext would drive the video's clock
	}
	mona.choosesFromMenu("#go-live")
	mona.presses("#live-stop", "")
	for _, g := range viewers {
		g.shows("#status", "has ended")
	}
	mona.presses("#live-start", "")
	mona.presses("#live .close", "")
	mona.presses("#live-banner button", "Include me")
	first.catchesUp()
}

// checkPlaylist lets FFmpeg decode the playlist's URL.
func (g *guest) checkPlaylist() {
	url := eval[string](g, `performance.getEntriesByType("resource").find((r) => r.name.endsWith(".m3u8")).name`)
	pixel := capturetest.FFmpeg(g.T, "-i", url, "-frames:v", "1", "-vf", "crop=2:2:iw/2:ih*2/3", "-pix_fmt", "rgb24", "-f", "rawvideo", "-")
	if len(pixel) < 3 || int(pixel[1]) < int(pixel[0])+80 {
		g.Errorf("FFmpeg decodes the colour %v, want green", pixel)
	}
}

// TestGoLive follows two moderators, a guest and a viewer through a stream, in both languages.
func TestGoLive(t *testing.T) {
	for _, language := range []string{"en", "de"} {
		t.Run(language, func(t *testing.T) {
			in := ownBrowser(t, func(ctx context.Context) (*Browser, error) {
				return startChromium(ctx, chromedp.Flag("accept-lang", language))
			})
			s := startStreamingSite(t)
			mona, gus := s.follow(t, in, "Mona", true).joinsWithClock(), s.follow(t, in, "Gus", false).withoutDevices().submitsForm()
			link := mona.readsWatchLink()
			mona.checkAccessibility("dialog")
			viewer := openPlayer(t, in, "viewer", link)
			viewer.showsWatchState("waiting")
			viewer.checkAccessibility("waiting")

			mona.presses("#live-start", "")
			mona.shows("#live-stop", "")
			mona.checkAccessibility("dialog-live")
			mona.presses("#live .close", "")
			mona.presses("#live-banner button:last-child", "")
			mona.shows("#live-badge:not(.excluded)", "")
			gus.shows("#live-badge.excluded", "")
			gus.waitFor(`document.getElementById("recording").hidden && document.getElementById("go-live").hidden`)
			gus.checkAccessibility("question")
			gus.presses("#live-banner button:last-child", "")
			gus.shows("#live-badge:not(.excluded)", "")
			gus.savePicture("included")
			gus.presses("#live-banner button:first-child", "")
			gus.shows("#live-badge.excluded", "")
			viewer.showsWatchState("playing")
			viewer.checkAccessibility("playing")

			mona.recordsDuringStream(gus)
			link = mona.sharesWithModerator(s.follow(t, in, "Max", true).withoutDevices().submitsForm(), link)
			viewer.showsWatchState("invalid")
			viewer.waitFor(`media.hidden && !media.hasAttribute("src")`)
			viewer.checkAccessibility("revoked")
			viewer.run(fmt.Sprintf(`location.href = %q`, link))
			viewer.showsWatchState("playing")

			viewer.run(`(window.online = fetch, window.fetch = (url, o) => url.endsWith(".json") ? online(url, o) : Promise.reject(), true)`)
			viewer.showsWatchState("interrupted")
			viewer.checkAccessibility("interrupted")
			mona.presses("#live-stop", "")
			gus.waitFor(`document.getElementById("live-badge").hidden && !document.getElementById("live-banner")`)
			viewer.showsWatchState("ended")
			viewer.checkAccessibility("ended")
		})
	}
}

// recordsDuringStream checks that a recording neither stops the stream nor undoes an objection.
func (g *guest) recordsDuringStream(objector *guest) {
	g.Helper()
	g.presses("#record", "")
	objector.shows("#recording", "")
	objector.savePictures("both")
	g.presses("#record.running", "")
	objector.waitFor(`document.getElementById("recording").hidden`)
	objector.shows("#live-badge.excluded", "")
	g.shows("#live-badge:not(.excluded)", "")
}

// sharesWithModerator lets a second moderator change the layout and revoke the link, and returns the new link.
func (g *guest) sharesWithModerator(other *guest, link string) string {
	g.Helper()
	if other.readsWatchLink() != link || g.readsWatchLink() != link {
		g.Error("the moderators have different links")
	}
	other.shows("#live-stop", "")
	other.types("live-layout", "grid")
	g.waitFor(`document.getElementById("live-layout").value === "grid"`)
	other.presses("#live-revoke", "")
	other.presses("#confirm-ok", "")
	other.waitFor(`document.getElementById("live-result").textContent`)
	link = eval[string](other, `document.getElementById("live-link").value`)
	g.waitFor(fmt.Sprintf(`document.getElementById("live-link").value === %q`, link))
	return link
}
