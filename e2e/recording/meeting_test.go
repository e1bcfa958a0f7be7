//go:build long && !race

package recording

import (
	"context"
	"fmt"
	"image"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/config"
	"dragoman/e2e/browser"
	"dragoman/e2e/node"
	"dragoman/e2e/testkit"
	"dragoman/media/mediatest"
	"dragoman/media/recorder/capture"
	"dragoman/media/recorder/capture/capturetest"
	"dragoman/media/synth"
)

// lossyCluster starts two nodes whose clients lose 5 % of the packets in each direction.
func lossyCluster(t *testing.T) ([]*node.Node, []*mediatest.Proxy) {
	var proxies []*mediatest.Proxy
	nodes := node.Cluster(t, 2, func(c *config.Config) {
		p, err := mediatest.NewProxy()
		check(t, err)
		t.Cleanup(func() { _ = p.Close() })
		p.Set(mediatest.Loss{Up: 0.05, Down: 0.05, Delay: 20 * time.Millisecond})
		proxies = append(proxies, p)
		c.Media.TCP, c.Media.Advertise = "", []string{p.Addr().String()}
		c.Media.ICELite = true // the node's own connectivity checks would bypass the proxy
		c.Recorder.Dir, c.Recorder.MinFree = t.TempDir(), 0
	})
	for i, n := range nodes {
		proxies[i].Start(net.UDPAddrFromAddrPort(netip.MustParseAddrPort(n.Ports().UDP)))
	}
	return nodes, proxies
}

// withoutRTX makes a client retransmit on the media SSRC. Pion's RTX packets do not identify their simulcast layer.
func withoutRTX(sdp string) string { return strings.ReplaceAll(sdp, " rtx/90000", " none/90000") }

// Node 0 records. Ann and Cem are on node 1, so their media crosses a relay.
func TestMixedMeeting(t *testing.T) {
	annClips, benClips, cemClips := newClips(t, "red", 1000), newClips(t, "green", 2000), newClips(t, "yellow", 3000)
	annClips.layers[3] = capturetest.Video(t, "VP8", "purple", 640, 360)
	cemClips.layers[1], cemClips.layers[2] = cemClips.layers[0], capturetest.Video(t, "VP8", "blue", 640, 360)
	nodes, proxies := lossyCluster(t)
	ctx, operator := t.Context(), node.Operator(nodes[0].Admin())
	var id string
	var begin time.Time
	var late, muted, shared, end time.Duration
	played := t.Run("meeting", func(t *testing.T) { // its end disconnects the clients
		ben := join(t, "ahoy", nodes[0].Ports().HTTP, "Ben", synth.Config{Real: benClips})
		ann := join(t, "spreed", nodes[1].Ports().HTTP, "Ann", synth.Config{Real: annClips})
		id, begin = startRecording(t, operator), time.Now()
		after := func(d time.Duration) time.Duration {
			time.Sleep(d) //nolint:forbidigo // a period of the recording
			return time.Since(begin)
		}
		late = after(8 * time.Second)
		join(t, "k3k", nodes[1].Ports().HTTP, "Cem", synth.Config{Real: cemClips, Simulcast: true, Munge: withoutRTX})
		check(t, ben.Mute(ctx, true))
		muted = after(0)
		shared = after(7 * time.Second)
		check(t, ann.Publish(ctx, bridge.Screen), ben.Mute(ctx, false))
		end = after(8 * time.Second)
		_, err := operator.ControlRecording(ctx, id, "stop")
		check(t, err)
	})
	if !played {
		return
	}
	r, dir := download(t, node.Operator(nodes[1].Admin()), id)
	file := filepath.Join(dir, r.Files[0].Name)
	if r.State != "complete" || filepath.Ext(file) != ".mp4" || proxies[1].Drops() < 100 {
		t.Fatalf("%+v; %d packets were lost", r, proxies[1].Drops())
	}
	for _, probe := range []struct {
		at     time.Duration
		points []image.Point
		colors string // sorted; Cem's best layer is blue, and a yellow one fills the tile beside the screen
	}{
		{late, []image.Point{{20, 200}, {660, 200}}, "green red"},
		{shared, []image.Point{{20, 20}, {660, 20}, {340, 380}}, "blue green red"},
		{end, []image.Point{{20, 100}, {1040, 160}, {1040, 300}, {1040, 445}}, "green purple red yellow"},
	} {
		if got := colorsBefore(t, file, probe.at, probe.points); got != probe.colors {
			t.Errorf("before %v: %s, want %s", probe.at, got, probe.colors)
		}
	}
	if beeps := capturetest.Beeps(t, file, 2000, muted+time.Second, shared-muted-time.Second); len(beeps) > 0 {
		t.Errorf("Ben is heard at %v while muted", beeps)
	}
	checkSync(t, file, "Ann at the start", 1000, findColor(t, file, late, "red"), late-5*time.Second)
	checkSync(t, file, "Ben at the start", 2000, findColor(t, file, late, "green"), late-5*time.Second)
	for i, color := range []string{"red", "green", "yellow"} {
		checkSync(t, file, color+" at the end", 1000*(i+1), findColor(t, file, end, color), end-5*time.Second)
	}
	x, err := capture.ReadIndex(dir)
	check(t, err)
	files := []string{r.Files[0].Name}
	for _, f := range x.Files {
		capturetest.FFmpeg(t, "-i", filepath.Join(dir, f.Name), "-fps_mode", "passthrough", "-enc_time_base:v", "1/90000", "-f", "null", "-") // no frame is damaged
		if f.Video != "" && len(files) == 1 {
			files = append(files, f.Name)
		}
	}
	for name, start := range map[string]func(context.Context) (*browser.Browser, error){"Chromium": browser.Chromium, "Firefox": browser.Firefox} {
		t.Run(name, func(t *testing.T) { playAndSeek(t, start, dir, files, end) })
	}
}

// framesBefore returns two frames from shortly before a time. At most one of them is within a client's flash.
func framesBefore(t *testing.T, file string, at time.Duration) [2]*image.RGBA {
	return [2]*image.RGBA{capturetest.Frame(t, file, at-1500*time.Millisecond, 1280, 720), capturetest.Frame(t, file, at-time.Second, 1280, 720)}
}

func colorsBefore(t *testing.T, file string, at time.Duration, points []image.Point) string {
	frames := framesBefore(t, file, at)
	var colors []string
	for _, p := range points {
		color := capturetest.ColorAt(frames[0], p.X, p.Y)
		if color == "white" {
			color = capturetest.ColorAt(frames[1], p.X, p.Y)
		}
		colors = append(colors, color)
	}
	slices.Sort(colors)
	return strings.Join(colors, " ")
}

// findColor returns a point near the corner of the camera that has a color. The order of the tiles is not fixed.
func findColor(t *testing.T, file string, before time.Duration, color string) image.Point {
	frames := framesBefore(t, file, before)
	for _, p := range []image.Point{{20, 200}, {660, 200}, {1040, 160}, {1040, 300}, {1040, 445}} {
		beside := capturetest.ColorAt(frames[0], 20, 100) == "purple" || capturetest.ColorAt(frames[1], 20, 100) == "purple"
		if beside == (p.X > 1000) && (capturetest.ColorAt(frames[0], p.X, p.Y) == color || capturetest.ColorAt(frames[1], p.X, p.Y) == color) {
			return p
		}
	}
	t.Fatalf("no camera is %s before %v", color, before)
	return image.Point{}
}

func checkSync(t *testing.T, file, what string, frequency int, p image.Point, from time.Duration) {
	t.Helper()
	flashes := capturetest.Flashes(t, file, p, from, 4500*time.Millisecond)
	beeps := capturetest.Beeps(t, file, frequency, from-time.Second, 6*time.Second)
	offset := capturetest.LargestOffset(t, flashes, beeps)
	if t.Logf("%s: the beep follows the flash by %v", what, offset); offset.Abs() > 80*time.Millisecond {
		t.Errorf("%s: flashes at %v, beeps at %v", what, flashes, beeps)
	}
}

// playScript plays a file, seeks to near its end, plays on and seeks back. It returns the duration and the frames shown.
const playScript = `(async () => {
	const v = document.body.appendChild(document.createElement("video"));
	const event = (name) => new Promise((resolve, reject) => {
		v.addEventListener(name, resolve, {once: true});
		v.onerror = () => reject(new Error(v.error.message));
	});
	v.muted = true;
	v.src = %q;
	await event("loadedmetadata");
	for (const at of [v.duration - 3, 4]) {
		v.currentTime = at;
		await event("seeked");
		if (Math.abs(v.currentTime - at) > 0.1) throw new Error("seeking to " + at + " ends at " + v.currentTime);
		await v.play();
		while (v.currentTime < at + 1) await event("timeupdate");
		v.pause();
	}
	return {Duration: v.duration, Frames: v.getVideoPlaybackQuality().totalVideoFrames, Width: v.videoWidth};
})()`

func playAndSeek(t *testing.T, start func(context.Context) (*browser.Browser, error), dir string, files []string, length time.Duration) {
	server := httptest.NewServer(http.FileServer(http.Dir(dir)))
	defer server.Close()
	ctx, cancel := context.WithTimeout(t.Context(), 2*testkit.Timeout)
	defer cancel()
	b, err := start(ctx)
	check(t, err)
	defer b.Close()
	tab, err := b.Tab(ctx, "player")
	check(t, err)
	defer tab.Close()
	check(t, tab.Open(ctx, server.URL))
	for _, file := range files {
		got, err := browser.Eval[struct{ Duration, Frames, Width float64 }](ctx, tab, fmt.Sprintf(playScript, file))
		if t.Logf("%s: %+v", file, got); err != nil || got.Frames < 10 || got.Width == 0 || got.Duration < length.Seconds()-4 || got.Duration > length.Seconds()+1 {
			t.Errorf("%s of %v: %+v, %v", file, length, got, err)
		}
	}
}
