//go:build clients

package clients

import (
	"fmt"
	"image"
	"image/png"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"dragoman/dialects/admin"
	"dragoman/e2e/browser"
	"dragoman/media/live/output/outputtest"
)

const plantedKey = "planted-stream-key"

// streamedMeeting is a meeting of two OpenTalk pages, with nginx-rtmp as the destination of its stream.
type streamedMeeting struct {
	moderatedMeeting
	receiver *outputtest.Receiver
}

func TestOpenTalkStreaming(t *testing.T) {
	clients := slices.DeleteFunc(findClients(t), func(c client) bool { return c.openTalk2() < "2.8" })
	if len(clients) == 0 || *recordDir != "" {
		t.Skip("NOT TESTED: needs OpenTalk 2.8, and no -record")
	}
	setUpNetwork(t)
	t.Setenv("DRAGOMAN_RECORDER_DIR", t.TempDir())
	t.Setenv("DRAGOMAN_RECORDER_STREAMING", "true")
	t.Setenv("DRAGOMAN_RECORDER_STREAM_HOSTS", "127.0.0.1")
	t.Setenv("DRAGOMAN_LOAD_CORES", "-1") // the browsers' load must not make a node refuse the stream
	m := streamedMeeting{moderatedMeeting{site: startSite(t, clients)}, outputtest.StartNginx(t)}
	m.owner = m.addPage(clients[0])
	m.must(m.owner.tab.Preload(`probe.owner = "olivia"`))
	m.must(m.owner.tab.Show(t.Context(), browser.Screen{Width: 1280, Height: 1000}))
	m.createTarget()

	m.guest = m.addPage(clients[0])
	for _, p := range m.pages {
		m.must(p.tab.Show(t.Context(), browser.Screen{Width: 1000, Height: 640}))
		p.join()
	}
	m.startAndConsent()
	m.pauseAndResume()
	m.disableChat()
	m.chooseFromMenu("Stop livestream")
	m.guest.call("notifies", "The stream has ended")
	m.await("stopped", m.isReceiverIdle)
	m.failToStart()
	m.showOperatorsStream()
	for _, n := range m.nodes {
		log, err := os.ReadFile(n.log)
		if m.must(err); strings.Contains(string(log), plantedKey) {
			t.Errorf("%s contains the stream key", n.log)
		}
	}
}

// createTarget saves a target in the dashboard, after an attempt with a destination that is not allowed.
func (m streamedMeeting) createTarget() {
	p := m.owner
	m.must(p.tab.Open(m.Context(), p.origin+"/config.js"))
	p.call("logIn", true)
	m.must(p.tab.Open(m.Context(), p.origin+"/dashboard/meetings/update/"+m.values["event"]+"/0"))
	p.call("draftLivestream", plantedKey)
	p.call("saveEndpoint", "rtmp://192.0.2.1/live")
	p.call("notifies", "Something went wrong")
	m.savePages("refused target")
	p.call("saveEndpoint", "rtmp://"+m.receiver.Addr+"/live") // the form still has the other fields
	p.call("notifies", "saved")
	m.must(p.tab.Open(m.Context(), p.origin+"/dashboard/meetings/"+m.values["event"]))
	p.call("waitFor", `input[value="https://video.example.org/council"]`)
	m.savePages("target")
	p.call("logOut", true)
}

func (m streamedMeeting) startAndConsent() {
	m.chooseFromMenu("Start livestream")
	m.guest.call("notifies", "https://video.example.org/council")
	m.guest.call("shows", "public")
	m.savePages("consent")
	m.owner.call("choose", "Accept")
	m.awaitPicture("only the owner", m.owner)
	m.guest.call("choose", "Accept")
	m.awaitPicture("both", m.owner, m.guest)
	m.guest.call("say", "/consent no")
	m.awaitPicture("objection", m.owner)
	m.guest.call("say", "/consent yes")
}

// pauseAndResume uses the page's WebSocket, because the page has no buttons for these actions.
func (m streamedMeeting) pauseAndResume() {
	var targets []struct{ ID string }
	m.must(m.restAs("olivia").Do(m.Context(), http.MethodGet, "/rooms/"+m.room+"/streaming_targets", nil, &targets))
	const command = `{"namespace":"recording","payload":{"action":%q,"target_ids":[%q]}}`
	m.owner.call("signal", fmt.Sprintf(command, "pause_stream", targets[0].ID))
	m.guest.call("waitForNone", "[aria-label='Livestream active']")
	m.await("paused", m.isReceiverIdle)
	m.owner.call("signal", fmt.Sprintf(command, "start_stream", targets[0].ID))
	m.guest.call("waitFor", "[aria-label='Livestream active']")
	m.awaitPicture("resumed", m.owner, m.guest)
}

// disableChat removes the guest's only means to object, so the stream must omit the guest.
func (m streamedMeeting) disableChat() {
	m.chooseFromMenu("Disable chat")
	m.guest.call("shows", "you cannot object while the chat is disabled")
	m.owner.call("shows", m.guest.name+" (cannot object while the chat is disabled)")
	m.awaitPicture("chat disabled", m.owner)
	m.chooseFromMenu("Enable chat")
	m.awaitPicture("chat enabled", m.owner, m.guest)
}

func (m streamedMeeting) failToStart() {
	m.receiver.Stop()
	m.chooseFromMenu("Start livestream")
	m.owner.call("shows", "A live stream has failed")
	m.savePages("failure")
	m.receiver.Start()
}

// showOperatorsStream starts a stream that is no target of the room. The pages show it, and the moderator stops it.
func (m streamedMeeting) showOperatorsStream() {
	start := admin.StartLiveStream{Room: m.room, NewLiveOutputs: admin.NewLiveOutputs{URLs: []string{m.receiver.URL(plantedKey)}}}
	m.must(m.nodes[1].callAdmin(http.MethodPost, "live", start, nil))
	m.guest.call("waitFor", "[aria-label='Livestream active']")
	m.awaitPicture("operator", m.owner)
	m.chooseFromMenu("Stop livestream")
	m.guest.call("waitForNone", "[aria-label='Livestream active']")
	m.await("operator stopped", m.isReceiverIdle)
}

// isReceiverIdle reports whether nginx records nothing for two seconds.
func (m streamedMeeting) isReceiverIdle() bool {
	size := func() (n int64) {
		for _, file := range m.receiver.Recordings(plantedKey) {
			if info, err := os.Stat(file); err == nil {
				n += info.Size()
			}
		}
		return n
	}
	before := size()
	<-time.After(2 * time.Second) // the absence of data has no event
	return size() == before
}

// awaitPicture plays the stream from nginx until a frame has the colours of exactly the given pages, and saves that frame.
func (m streamedMeeting) awaitPicture(step string, shown ...*page) {
	file := filepath.Join(m.outputDir(), step+"-stream.png")
	m.await(step, func() bool {
		play := exec.CommandContext(m.Context(), "ffmpeg", "-y", "-rw_timeout", "5000000", "-analyzeduration", "1000000",
			"-i", m.receiver.URL(plantedKey), "-frames:v", "1", file)
		if play.Run() != nil {
			return false
		}
		f, err := os.Open(file)
		m.must(err)
		defer f.Close()
		frame, err := png.Decode(f)
		m.must(err)
		return !slices.ContainsFunc(m.pages, func(p *page) bool { return hasColour(frame, p) != slices.Contains(shown, p) })
	})
}

// hasColour reports whether a page's colour (see probe.js) covers a twentieth of a frame.
func hasColour(frame image.Image, p *page) bool {
	n, size := 0, frame.Bounds().Size()
	for i := range size.X * size.Y {
		r, g, b, _ := frame.At(i%size.X, i/size.X).RGBA()
		if int(r>>15|g>>15<<1|b>>15<<2) == p.number+1 {
			n++
		}
	}
	return n > size.X*size.Y/20
}
