//go:build long && !race

package browser

import (
	"errors"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"testing"
	"time"

	"dragoman/bridge/history"
	"dragoman/config"
	"dragoman/dialects/admin"
	"dragoman/e2e/node"
	"dragoman/media/mediatest"
)

var (
	lostUplink   = mediatest.Loss{Up: 1, SpareRTCP: true}
	lostDownlink = mediatest.Loss{Down: 1, SpareRTCP: true}
)

// audioNotices evaluates to the texts about audio that the page has received in its chat, or shows in its banner.
const audioNotices = `[document.getElementById("chat"), document.getElementById("stage")].map((e) => e.textContent).join()`

func everyClient() []string { return append(slices.Sorted(maps.Keys(dialects)), "livekit", "lobby") }

// startLiteNode starts a node that sends no connectivity checks, which would find a way around a proxy.
func startLiteNode(t *testing.T) *node.Node {
	return node.Start(t, node.Options{Config: func(c *config.Config) {
		c.Rooms, c.Media.TCP, c.Media.ICELite = []config.Room{{Name: "meeting"}}, "", true
	}})
}

func openWithMicrophone(t *testing.T, n *node.Node, name, dialect string) *guest {
	return open(t, n, name, dialect, url.Values{"room": {"meeting"}, "video": {"0"}})
}

// useProxy routes the media of the next join through a proxy.
func (g *guest) useProxy(n *node.Node) *mediatest.Proxy {
	proxy, err := mediatest.NewProxy()
	check(g, err)
	g.Cleanup(func() { proxy.Close() })
	media := netip.MustParseAddrPort(n.Ports().UDP)
	proxy.Start(net.UDPAddrFromAddrPort(media))
	g.run(fmt.Sprintf(`(() => {
		const pc = RTCPeerConnection.prototype, { setRemoteDescription: set, addIceCandidate: add } = pc;
		const detour = (text) => text?.replaceAll(" %d typ", " %d typ");
		pc.setRemoteDescription = function ({ type, sdp }) { return set.call(this, { type, sdp: detour(sdp) }); };
		pc.addIceCandidate = function (c) { return add.call(this, c && { ...c, candidate: detour(c.candidate) }); };
	})()`, media.Port(), proxy.Addr().Port()))
	return proxy
}

func (g *guest) isWarnedInTime(text string) {
	g.Helper()
	start := time.Now()
	g.waitFor(fmt.Sprintf("%s.includes(%q)", audioNotices, text))
	took := time.Since(start)
	if g.Logf("%s: %q after %v", g.dialect, text, took); took > 10*time.Second {
		g.Error("the notice took more than 10 s")
	}
}

func (g *guest) wasNeverWarned() {
	g.Helper()
	if eval[bool](g, `/Audio problem|"type":"audio","data"/.test(window.lobby.frames().map((f) => f.text).join() + `+audioNotices+`)`) {
		g.Errorf("%s (%s) was warned", g.name, g.dialect)
	}
}

// leaveAndReadRecords returns the guests' call records by name.
func leaveAndReadRecords(n *node.Node, all ...*guest) map[string]history.Record {
	for _, g := range all {
		g.run(`window.lobby.leave()`)
	}
	records := map[string]history.Record{}
	all[0].until("finds the records", func(stats) error {
		page, err := node.Operator(n.Admin()).SearchHistory(all[0].Context(), admin.HistorySearch{})
		for _, r := range page.Records {
			if r.End != "" && r.Transport != history.TransportNone {
				records[r.Name] = r
			}
		}
		if len(records) < len(all) {
			return errors.Join(err, fmt.Errorf("got %+v", page))
		}
		return nil
	})
	return records
}

// TestOneWayAudio drops a participant's RTP in one direction and then in the other. STUN and RTCP pass.
func TestOneWayAudio(t *testing.T) {
	for _, dialect := range everyClient() {
		t.Run(dialect, func(t *testing.T) {
			t.Parallel()
			n := startLiteNode(t)
			ann, ben := openWithMicrophone(t, n, "Ann", "lobby").join(), openWithMicrophone(t, n, "Ben", dialect)
			proxy := ben.useProxy(n)
			waitForAudio([]*guest{ben.join()}, ann)
			waitForAudio([]*guest{ann}, ben)
			proxy.Set(lostUplink)
			ben.isWarnedInTime("others cannot hear you")
			proxy.Set(mediatest.Loss{})
			ben.waitFor(fmt.Sprintf(`%[1]s.includes("no longer detects") || !%[1]s.includes("cannot hear you")`, audioNotices))
			<-time.After(3 * time.Second) // a period of the history has one cause
			proxy.Set(lostDownlink)
			ben.isWarnedInTime("does not reach you")
			ann.wasNeverWarned()
			records := leaveAndReadRecords(n, ann, ben)
			got := records["Ben"].Impaired
			if t.Log("impaired:", got); got[history.CauseNotHeard] == 0 || got[history.CauseNotHearing] == 0 || records["Ann"].Cause != history.CauseNone {
				t.Errorf("%+v", records)
			}
		})
	}
}

// TestAudioFaultFromTheStart checks clients that have never sent or received a packet.
func TestAudioFaultFromTheStart(t *testing.T) {
	for cause, tt := range map[history.Cause]struct {
		loss mediatest.Loss
		text string
	}{
		history.CauseNotHeard:       {lostUplink, "Die anderen können Sie nicht hören"},
		history.CauseNotHearing:     {lostDownlink, "Sie können die anderen nicht hören"},
		history.CauseNeverConnected: {text: "keine Verbindung für Ton und Bild"},
	} {
		t.Run(string(cause), func(t *testing.T) {
			t.Parallel()
			n := startLiteNode(t)
			ann, ben := openWithMicrophone(t, n, "Ann", "lobby").join(), openWithMicrophone(t, n, "Ben", "lobby")
			check(t, ben.Preload(`Object.defineProperty(navigator, "languages", { value: ["de"] })`))
			check(t, ben.Open(t.Context(), eval[string](ben, "location.href")))
			ben.waitFor(`document.querySelector("[name=dialect]:checked")`)
			if ben.useProxy(n).Set(tt.loss); cause == history.CauseNeverConnected {
				ben.run("void (" + relayOnly + ")")
			}
			end := time.After(15 * time.Second)
			ben.join().isWarnedInTime(tt.text)
			if pictures() {
				ben.save("fault")
			}
			<-end
			ann.wasNeverWarned()
			r := leaveAndReadRecords(n, ann, ben)["Ben"]
			if t.Log("impaired:", r.Impaired, r.ImpairedPercent); r.Cause != cause || r.ImpairedPercent < 70 {
				t.Errorf("%+v", r)
			}
		})
	}
}

// TestHealthyAudio holds a call of three for each client. One only listens. One speaks, mutes, is silent, and stops sending
// without signalling it.
func TestHealthyAudio(t *testing.T) {
	for _, dialect := range everyClient() {
		t.Run(dialect, func(t *testing.T) {
			t.Parallel()
			n := startLiteNode(t)
			ann, ben := openWithMicrophone(t, n, "Ann", "lobby").join(), openWithMicrophone(t, n, "Ben", dialect)
			ben.run(`void (window.peers = [], window.RTCPeerConnection = class extends RTCPeerConnection {
				constructor(c) { super(c); peers.push(this); }
			})`)
			all := []*guest{ann, ben.join(), enterAsViewer(t, n, "meeting", "Cleo", dialect)}
			waitForAudio(all[:1], ben)
			const senders = `peers.filter((pc) => pc.connectionState === "connected").flatMap((pc) => pc.getSenders()).filter((s) => s.track)`
			for _, step := range []string{
				`window.lobby.mute("audio", true)`,
				`window.lobby.mute("audio", false)`,
				senders + `.forEach((s) => { s.track.enabled = false; })`,
				senders + `.forEach((s) => s.replaceTrack(null))`,
			} {
				ben.run(step)
				<-time.After(11 * time.Second)
			}
			for _, g := range all {
				g.wasNeverWarned()
			}
			for name, r := range leaveAndReadRecords(n, all...) {
				if r.Cause != history.CauseNone {
					t.Errorf("%s: %v", name, r.Impaired)
				}
			}
		})
	}
}
