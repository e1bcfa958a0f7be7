//go:build long && !race

package browser

import (
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"dragoman/cmd/ctl"
	"dragoman/dialects/admin"
	"dragoman/e2e/node"
)

// publishWithFFmpeg publishes H.264 in x264's default profile, which is High, until the test ends.
func publishWithFFmpeg(t *testing.T, n *node.Node, request admin.StreamKeyRequest) {
	t.Helper()
	key, err := (&ctl.Client{Base: n.Admin()}).CreateStreamKey(t.Context(), request)
	check(t, err)
	program, err := findProgram("ffmpeg", "../../bin/ffmpeg/bin/ffmpeg", "ffmpeg")
	check(t, err)
	if muxers, _ := exec.CommandContext(t.Context(), program, "-muxers").Output(); !strings.Contains(string(muxers), " whip ") {
		t.Fatalf("%s has no WHIP output: run \"make ffmpeg-whip\"", program)
	}
	const args = "-v warning -re -f lavfi -i testsrc=s=96x96:r=5 -re -f lavfi -i sine=f=440:r=48000 " +
		"-c:v libx264 -pix_fmt yuv420p -tune zerolatency -bf 0 -g 5 -threads 1 -c:a libopus -ar 48000 -ac 2 -f whip -authorization"
	cmd := exec.CommandContext(t.Context(), program, append(strings.Fields(args), key.Key, key.URL)...)
	cmd.Stderr = t.Output()
	check(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() }) // the context has killed the process
}

// TestWHIPFromFFmpeg checks that a viewer of each dialect decodes FFmpeg's audio and video.
func TestWHIPFromFFmpeg(t *testing.T) {
	n := node.Start(t, node.Options{})
	var viewers []*guest
	for _, dialect := range append(slices.Sorted(maps.Keys(dialects)), "livekit") {
		g := open(t, n, dialect, dialect, url.Values{"room": {"meeting"}, "audio": {"0"}, "video": {"0"}})
		g.run(`document.body.style.display = "none"`)
		viewers = append(viewers, g.join())
	}
	publishWithFFmpeg(t, n, admin.StreamKeyRequest{Room: "meeting", Name: "Stage"})
	together(viewers, "decodes the video", func(*guest) func(stats) error { return decodesVideo("Stage") })
	together(viewers, "decodes the audio", func(*guest) func(stats) error { return decodesAudio("Stage") })
}

// whipSpeaker publishes a canvas of a given width by WHIP. Its speech is audible while window.voices[width].gain is 1.
const whipSpeaker = `(async (url, width, wav) => {
	const audio = new AudioContext(), out = audio.createMediaStreamDestination();
	const buffer = await audio.decodeAudioData(Uint8Array.from(atob(wav), (c) => c.charCodeAt(0)).buffer);
	const source = new AudioBufferSourceNode(audio, { buffer, loop: true }), voice = new GainNode(audio, { gain: 0 });
	source.connect(voice).connect(out);
	source.start();
	(window.voices ??= {})[width] = voice;
	const canvas = Object.assign(document.createElement("canvas"), { width, height: 64 }), g = canvas.getContext("2d");
	let n = 0;
	setInterval(() => { g.fillStyle = n++ %% 2 ? "navy" : "teal"; g.fillRect(0, 0, 32, 32); }, 100);
	const pc = voice.pc = new RTCPeerConnection();
	for (const track of [...out.stream.getTracks(), ...canvas.captureStream().getTracks()]) pc.addTransceiver(track, { direction: "sendonly" });
	await pc.setLocalDescription();
	const response = await fetch(url, { method: "POST", headers: { "Content-Type": "application/sdp" }, body: pc.localDescription.sdp });
	await pc.setRemoteDescription({ type: "answer", sdp: await response.text() });
	return true;
})(%q, %d, %q)`

// playerHears defines hears(), which reports whether the player's audio is not silent.
const playerHears = `(() => {
	const audio = new AudioContext(), analyser = audio.createAnalyser(), samples = new Float32Array(analyser.fftSize);
	audio.createMediaStreamSource(document.querySelector("video").srcObject).connect(analyser);
	window.hears = () => (analyser.getFloatTimeDomainData(samples), samples.some((v) => Math.abs(v) > 0.02));
	return true;
})()`

// servePlayer serves the manual's page as /player.html.
func servePlayer(t *testing.T) *httptest.Server {
	manual, err := os.ReadFile("../../docs/reference/whip.md")
	check(t, err)
	page := regexp.MustCompile("(?s)```html\n(.*?)```").FindStringSubmatch(string(manual))[1]
	site := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/player.html" {
			_, _ = io.WriteString(w, page)
		}
	}))
	t.Cleanup(site.Close)
	return site
}

// TestWHEPPlaceholder checks that Chromium changes from the placeholder to a camera and back, in every codec.
func TestWHEPPlaceholder(t *testing.T) {
	t.Parallel()
	site, n, words := servePlayer(t), node.Start(t, node.Options{}), speech(t, "Hello")
	for _, codec := range []string{"VP8", "H264", "VP9", "AV1"} {
		t.Run(codec, func(t *testing.T) {
			tab := chromium.tab(t, "player")
			check(t, tab.Open(timeoutContext(t), site.URL+"/player.html#"+url.Values{"url": {n.URL() + "/whep/" + codec + "?codec=" + codec}}.Encode()))
			prefer := `pc.getTransceivers()[1].setCodecPreferences(RTCRtpSender.getCapabilities("video").codecs.filter((c) => c.mimeType == "video/` + codec + `"));`
			publish := strings.Replace(fmt.Sprintf(whipSpeaker, n.URL()+"/whip/"+codec, 64, words), "await pc.setLocal", prefer+"await pc.setLocal", 1)
			for i, action := range []string{"true", publish, "voices[64].pc.close(), true"} {
				_, err := Eval[any](timeoutContext(t), tab, action)
				check(t, err)
				check(t, tab.Wait(timeoutContext(t), fmt.Sprint(`document.querySelector("video").videoWidth == `, []int{320, 64, 320}[i])))
			}
		})
	}
}

// TestWHEPPage checks that the manual's player follows the speaker, and prefers a shared screen in another codec.
func TestWHEPPage(t *testing.T) {
	site := servePlayer(t)
	n := node.Start(t, node.Options{})
	run := func(tab *Tab, expression string) {
		t.Helper()
		_, err := Eval[any](timeoutContext(t), tab, expression)
		check(t, err)
	}
	speakers, words := chromium.tab(t, "speakers"), speech(t, "The quick brown fox jumps over the lazy dog")
	check(t, speakers.Open(timeoutContext(t), site.URL))
	for _, width := range []int{64, 128} {
		run(speakers, fmt.Sprintf(whipSpeaker, n.URL()+"/whip/meeting", width, words))
	}

	operator := &ctl.Client{Base: n.Admin()}
	key, err := operator.CreateStreamKey(t.Context(), admin.StreamKeyRequest{Room: "meeting", Name: "Foyer", Play: true})
	check(t, err)
	player := chromium.tab(t, "player")
	check(t, player.Open(timeoutContext(t), site.URL+"/player.html#"+url.Values{"url": {key.URL}, "key": {key.Key}}.Encode()))
	shows := func(width int) {
		t.Helper()
		check(t, player.Wait(timeoutContext(t), fmt.Sprint(`document.querySelector("video").videoWidth == `, width)))
	}
	shows(64)
	run(player, playerHears)
	for _, width := range []int{128, 64} {
		run(speakers, fmt.Sprintf(`for (const w in voices) voices[w].gain.value = +(w == %d)`, width))
		shows(width)
		check(t, player.Wait(timeoutContext(t), "hears()"))
	}
	publishWithFFmpeg(t, n, admin.StreamKeyRequest{Room: "meeting", Screen: true})
	shows(96)

	room, err := operator.Room(t.Context(), "meeting")
	check(t, err)
	if !slices.ContainsFunc(room.Participants, func(p admin.Participant) bool { return p.Name == "Foyer (1)" && p.Role == "listener" }) {
		t.Errorf("the player is not a visible listener: %+v", room.Participants)
	}
}
