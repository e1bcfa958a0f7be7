//go:build long && !race

package browser

import (
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"
	"testing"

	"dragoman/e2e/node"
)

// sendCodec makes a page send the first video codec whose rtpmap or fmtp line matches a regular expression.
const sendCodec = `((pattern) => {
	const set = RTCPeerConnection.prototype.setRemoteDescription;
	RTCPeerConnection.prototype.setRemoteDescription = function ({ type, sdp }) {
		const pt = sdp.match(new RegExp("a=(?:rtpmap|fmtp):(\\d+) .*" + pattern))?.[1];
		const first = (_, head, types) => [head, pt, ...types.split(" ").filter((t) => t !== pt)].join(" ");
		if (pt && sdp.includes("a=recvonly")) {
			sdp = sdp.replace(/(m=video \S+ \S+) (.*)/, first);
			window.sender = this;
		}
		return set.call(this, { type, sdp });
	};
})(%q)`

// sentCodec is true if the page's video encoder uses a codec that matches a regular expression.
const sentCodec = `(async (pattern) => {
	const all = await window.sender.getStats();
	const codec = all.get([...all.values()].find((s) => s.type === "outbound-rtp" && s.kind === "video").codecId);
	if (!new RegExp(pattern).test(codec.mimeType + "/" + codec.sdpFmtpLine)) throw new Error(JSON.stringify(codec));
})(%q)`

// withoutAV1 hides AV1 from a page's negotiations.
const withoutAV1 = `(() => {
	const set = RTCPeerConnection.prototype.setRemoteDescription;
	RTCPeerConnection.prototype.setRemoteDescription = function ({ type, sdp }) {
		return set.call(this, { type, sdp: sdp.replaceAll(" AV1/", " AV0/") });
	};
})()`

// TestCodecMatrix checks that a viewer of each dialect decodes each video codec of each kind of publisher.
func TestCodecMatrix(t *testing.T) {
	n := node.Start(t, node.Options{})
	var viewers []*guest
	for _, dialect := range append(slices.Sorted(maps.Keys(dialects)), "livekit") {
		g := open(t, n, dialect, dialect, url.Values{"room": {"meeting"}, "audio": {"0"}, "video": {"0"}})
		g.run(`document.body.style.display = "none"`)
		viewers = append(viewers, g.join())
	}
	t.Run("GStreamer", func(t *testing.T) { testGStreamerCodecs(t, n, viewers) })
	t.Run("FFmpeg", func(t *testing.T) { testFileCodecs(t, n, viewers) })
	t.Run("Chromium", func(t *testing.T) { testChromiumCodecs(t, n, inSubtest(t, viewers)) })
}

// inSubtest returns copies of guests that report to t.
func inSubtest(t *testing.T, all []*guest) (copies []*guest) {
	for _, g := range all {
		c := *g
		c.T = t
		copies = append(copies, &c)
	}
	return copies
}

// testChromiumCodecs also checks that both sides get a notice if the viewer lacks the codec. Chromium's software
// encoder has no H.264 high profile.
func testChromiumCodecs(t *testing.T, n *node.Node, viewers []*guest) {
	publish := func(name, pattern string) *guest {
		g := openForCrowd(t, &chromium, n, name, "ahoy")
		g.run(lowRateVideo)
		g.run(fmt.Sprintf(sendCodec, pattern))
		return g.join()
	}
	for _, c := range [][2]string{
		{"VP8", "VP8/"},
		{"VP9", "VP9/"},
		{"AV1", "AV1/"},
		{"H264 baseline", "packetization-mode=1;profile-level-id=42e0"},
		{"H264 main", "packetization-mode=1;profile-level-id=4d00"},
	} {
		g := publish(c[0], c[1])
		together(viewers, "decodes "+g.name, func(*guest) func(stats) error { return decodesVideo(g.name) })
		g.run(fmt.Sprintf(sentCodec, c[1]))
		g.leaves(viewers...)
	}

	viewer := viewers[slices.IndexFunc(viewers, func(g *guest) bool { return g.dialect == "k3k" })]
	viewer.run(withoutAV1)
	g := publish("Ann", "AV1/")
	viewer.until("gets the notice", readsNotice("You cannot play the video of Ann: your client does not support the codec AV1."))
	g.until("gets the notice", readsNotice("k3k cannot play your video"))
}

func decodesVideo(name string) func(stats) error {
	return func(s stats) error {
		p, err := s.find(name, false)
		if err == nil && (p.Frames < 3 || p.Width != 96) {
			err = fmt.Errorf("%d frames of %dx%d", p.Frames, p.Width, p.Height)
		}
		return err
	}
}

func decodesAudio(name string) func(stats) error {
	return func(s stats) error {
		p, err := s.find(name, false)
		if err == nil && !p.NonSilent {
			err = fmt.Errorf("%s is silent", name)
		}
		return err
	}
}

func readsNotice(text string) func(stats) error {
	return func(s stats) error {
		for _, line := range s.Chat {
			if strings.Contains(line.Text, text) {
				return nil
			}
		}
		return fmt.Errorf("chat is %+v", s.Chat)
	}
}
