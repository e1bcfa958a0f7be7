//go:build long && !race

package browser

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/livekit/protocol/livekit"

	"dragoman/bridge"
	"dragoman/bridge/recording"
	lkguest "dragoman/cluster/livekit/guest"
	"dragoman/cluster/livekit/livekittest"
	"dragoman/cmd/ctl"
	"dragoman/config"
	"dragoman/dialects/admin"
	"dragoman/e2e/node"
	"dragoman/e2e/testkit/seaweedfs"
	"dragoman/e2e/testkit/vacant"
	"dragoman/media/recorder/capture/capturetest"
	"dragoman/media/synth"
)

// Texts that look like HTML or WebVTT.
const (
	markupName    = "Ben <i>Okafor</i>"
	markupChat    = "Use <b>bold</b> &amp; <img src=logo.png> on the page."
	markupCaption = "<b>A</b> --> B &lt; C"
)

// transcription is an agent's packet.
type transcription struct{ speaker, text string }

func (p transcription) ToProto() *livekit.DataPacket {
	return &livekit.DataPacket{Value: &livekit.DataPacket_Transcription{Transcription: &livekit.Transcription{
		TranscribedParticipantIdentity: p.speaker, Segments: []*livekit.TranscriptionSegment{{Id: p.text, Text: p.text, Final: true}},
	}}}
}

// holdMeeting fills and stops a recording. All texts that start with "omit" must be left out.
func holdMeeting(t *testing.T, n *node.Node, operator *ctl.Client, id string) {
	door, sound := liveKitEndpoint(n.Ports().HTTP), [][]byte{capturetest.Audio(t, 440).At(0)}
	enter := func(identity, name, color string) *lkguest.Client {
		picture := capturetest.Video(t, "VP8", color, 320, 180).At(0)
		return dial(t, door, identity, lkguest.JoinOptions{Name: name, Picture: picture, Sound: sound, Media: synth.Config{FPS: 5}}, lkguest.Camera)
	}
	agent, cem := dial(t, door, "agent", lkguest.JoinOptions{Kind: livekit.ParticipantInfo_AGENT, Manual: true}), dial(t, door, "cem", lkguest.JoinOptions{Manual: true})
	mona, ben := enter("mona", "Mona Weber", "teal"), enter("ben", markupName, "peru")
	pass := func() { time.Sleep(3 * time.Second) } //nolint:forbidigo // a period of the recording
	transcribe := func(speaker, text string, to ...string) {
		check(t, livekittest.Send(agent, transcription{speaker, text}, to...))
	}
	control := func(a recording.Action) {
		_, err := operator.ControlRecording(t.Context(), id, a)
		check(t, err)
	}
	check(t, mona.Publish(lkguest.Microphone))
	cem.Say("omit: before the objection")
	pass()
	transcribe("mona", "Good morning. We start with the budget.")
	cem.Say(bridge.ChatConsentNo)
	mona.Say("omit: private", "ben")
	check(t, mona.Unpublish(lkguest.Microphone), ben.Publish(lkguest.Microphone))
	pass()
	transcribe("ben", markupCaption)
	transcribe("ben", "omit: private", "mona")
	transcribe("cem", "omit: objection")
	cem.Say("omit: objection")
	mona.Say("شكراً جزيلاً!")
	pass()
	control(recording.Pause)
	mona.Say("omit: pause")
	transcribe("ben", "omit: pause")
	pass()
	control(recording.Resume)
	ben.Say(markupChat)
	pass()
	control(recording.Stop)
	for _, c := range []*lkguest.Client{agent, cem, mona, ben} {
		c.Leave()
	}
}

func openPlayer(t *testing.T, in *shared, name, link string) *guest {
	g := &guest{T: t, Tab: in.tab(t, name), name: name}
	t.Cleanup(func() {
		for _, text := range g.Thrown() {
			t.Errorf("the player in %s has an error: %s", name, text)
		}
	})
	check(t, g.Open(timeoutContext(t), link))
	return g
}

func (g *guest) checkPlayer(size int64) {
	g.Helper()
	for _, text := range []string{markupName, markupChat, markupCaption} {
		g.shows("#items li", text)
	}
	g.shows("#items .speaker", "Mona Weber")
	g.shows("#lanes bdi", markupName)
	g.waitFor(`!document.querySelector("b, i, img") && !document.body.textContent.includes("omit") && media.videoWidth > 0`)
	g.waitFor(`media.textTracks[0].cues?.length`)
	cues := eval[string](g, `[...media.textTracks[0].cues].map((c) => c.getCueAsHTML().textContent).join("|")`)
	if want := "Mona Weber: Good morning. We start with the budget.|" + markupName + ": " + markupCaption; cues != want {
		g.Errorf("%s has the cues %q, want %q", g.name, cues, want)
	}
	g.run(`[...document.querySelectorAll("#items .chat button")].at(-1).click()`)
	if rest := eval[float64](g, `media.duration - media.currentTime`); rest < 2 || rest > 4 {
		g.Errorf("%s places the message after the pause %.1f s before the end, want 3 s", g.name, rest)
	}
	g.run(`(media.muted = true, media.play())`)
	g.waitFor(`media.ended`)
	g.presses("#items .caption button", "")
	g.run(`media.currentTime += 1`)
	g.waitFor(`!media.seeking && media.textTracks[0].activeCues.length === 1 && document.querySelector("#items [aria-current]")`)
	if got := eval[int64](g, `fetch(document.getElementById("download").href).then((r) => r.blob()).then((b) => b.size)`); got != size {
		g.Errorf("%s downloads %d bytes, want %d", g.name, got, size)
	}
}

// TestPlayer opens a link behind nginx and with S3, from the start of a recording until its deletion.
func TestPlayer(t *testing.T) {
	https, listen, data, dir := vacant.Addr(t), vacant.Addr(t), t.TempDir(), t.TempDir()
	endpoint := seaweedfs.Start(t).EndpointURL().String()
	options := node.Options{Config: func(c *config.Config) {
		c.HTTP.Listen, c.HTTP.PublicURL, c.HTTP.TrustedProxies = listen, "https://"+https, []string{"127.0.0.1"}
		c.DataDir, c.Recorder.Dir, c.Lobby.Enabled = data, dir, false
		c.Recorder.S3 = config.RecorderS3{Endpoint: endpoint, Bucket: seaweedfs.Bucket, AccessKey: seaweedfs.AccessKey, Secret: seaweedfs.Secret}
		c.Rooms = []config.Room{{Name: "meeting", Settings: bridge.Settings{Title: "Board meeting <b>2027</b>"}}}
	}}
	n := node.Start(t, options)
	startNginx(t, https, listen)
	operator := node.Operator(n.Admin())
	r, err := operator.StartRecording(t.Context(), admin.StartRecording{Room: "meeting"})
	check(t, err)
	link, err := operator.RecordingLink(t.Context(), r.ID, admin.RecordingLinkRequest{})
	check(t, err)
	first := openPlayer(t, &chromium, "chromium", link.URL)
	first.shows("#status", "still being recorded")
	holdMeeting(t, n, operator, r.ID)
	for tick := time.Tick(time.Second); !r.State.Finished(); <-tick { // FFmpeg has the lowest priority
		r, err = operator.Recording(t.Context(), r.ID)
		check(t, err)
	}
	if r.State != recording.Complete || !strings.HasPrefix(r.Location, endpoint) || !strings.HasSuffix(r.Location, ".mp4") {
		t.Fatalf("%+v", r)
	}
	first.checkPlayer(r.Files[0].Size)
	first.checkAccessibility("player")
	second := openPlayer(t, &firefox, "firefox", link.URL)
	if second.checkPlayer(r.Files[0].Size); pictures() {
		second.save("player")
	}

	german := &shared{start: func(ctx context.Context) (*Browser, error) {
		return startChromium(ctx, chromedp.Flag("accept-lang", "de-DE"))
	}}
	t.Cleanup(func() {
		if german.browser != nil {
			german.browser.Close()
		}
	})
	third := openPlayer(t, german, "german", link.URL)
	third.shows("html:lang(de) #download", "Herunterladen")
	third.checkAccessibility("player")

	position := eval[float64](first, `media.currentTime`)
	check(t, n.Close())
	first.run(`media.src = "media?not-buffered"`)
	first.shows("#status", "Trying again")
	operator = node.Operator(node.Start(t, options).Admin())
	first.waitFor(fmt.Sprintf(`media.readyState > 1 && Math.abs(media.currentTime - %f) < 0.1 && !document.getElementById("status").textContent`, position))

	check(t, operator.DeleteRecording(t.Context(), r.ID))
	openPlayer(t, &firefox, "deleted", link.URL).shows("#status", "no longer available")
	cut := openPlayer(t, &chromium, "cut", link.URL[:len(link.URL)-4])
	cut.shows("#status", "This link is incomplete")
	cut.checkAccessibility("invalid")
}

// TestPlayerShowsGap checks the mark for a restart during the recording.
func TestPlayerShowsGap(t *testing.T) {
	s := startSite(t, true)
	mona := s.follow(t, &chromium, "Mona", true).useDrawnCamera(200).submitsForm()
	mona.presses("#record", "")
	mona.shows("#notice-toast a", "Open the recording")
	link := eval[string](mona, `document.querySelector("#notice-toast a").href`)
	record := func(message string) {
		mona.shows("#recording", "")
		mona.run(fmt.Sprintf("window.lobby.say(%q)", message))
		<-time.After(5 * time.Second) // a period of the recording
	}
	record("Before the restart")
	check(t, s.Close())
	mona.shows("#status-toast", "reconnected automatically")
	node.Start(t, s.options)
	record("After the restart")
	mona.presses("#record", "Stop recording")
	player := openPlayer(t, &chromium, "player", link)
	player.shows("#items .gap", "The recording was interrupted")
	player.shows("#items .gap small", "second")
	player.shows("#lanes .gap", "")
	player.shows("footer a[href$=privacy]", "Privacy policy")
	player.checkAccessibility("gap")
}
