//go:build long && !race

package browser

import (
	"context"
	"fmt"
	"slices"
	"testing"

	"github.com/livekit/protocol/livekit"
	lksdk "github.com/livekit/server-sdk-go/v2"

	lkguest "dragoman/cluster/livekit/guest"
	"dragoman/cluster/livekit/livekittest"
	"dragoman/cluster/livekit/quiet"
	"dragoman/e2e/node"
	"dragoman/e2e/testkit"
	"dragoman/media/synth"
)

// liveKitEndpoint returns the LiveKit dialect's endpoint on a node in development mode.
func liveKitEndpoint(addr string) lkguest.Door {
	quiet.SDK()
	return lkguest.Door{URL: "ws://" + addr + "/livekit", Key: "devkey", Secret: "secret"}
}

func timeoutContext(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Timeout)
	t.Cleanup(cancel)
	return ctx
}

// dial joins with the Go SDK.
func dial(t *testing.T, d lkguest.Door, identity string, o lkguest.JoinOptions, publish ...livekit.TrackSource) *lkguest.Client {
	t.Helper()
	c, err := d.Dial(timeoutContext(t), "meeting", identity, o)
	check(t, err)
	t.Cleanup(c.Leave)
	for _, src := range publish {
		check(t, c.Publish(src))
	}
	return c
}

// joinOfficialClients joins with livekit-client in both browsers and with rtc-node. The names are also the
// identities.
func joinOfficialClients(t *testing.T, d lkguest.Door, widths map[string]int) []lkClient {
	t.Helper()
	root := serve(t)
	all := []lkClient{openLKClientIn(t, &chromium, root, "Chromium"), openLKClientIn(t, &firefox, root, "Firefox"), inNode(t, "Node")}
	for _, f := range all {
		token, err := d.Token("meeting", f.name, lkguest.JoinOptions{Name: f.name})
		check(t, err)
		f.run(fmt.Sprintf("window.client.join(%q, %q, {width: %d, height: %d})", d.URL, token, widths[f.name], widths[f.name]*9/16))
	}
	return all
}

// waitForOthers waits until a condition holds for all other participants.
func (f lkClient) waitForOthers(what string, others int, met func(d decoded) bool) {
	f.Helper()
	f.waitReport(what, func(p report) error {
		if len(p.Participants) != others || slices.ContainsFunc(p.Participants, func(d decoded) bool { return !met(d) }) {
			return fmt.Errorf("%+v", p.Participants)
		}
		return nil
	})
}

// decodesAll waits for more audio and video from all other participants, whose tracks may be replaced meanwhile.
func (f lkClient) decodesAll(others int) {
	f.Helper()
	least := map[string]decoded{}
	f.waitReport("sees and hears all", func(p report) error {
		n := 0
		for _, d := range p.Participants {
			if was, known := least[d.Identity]; !known || d.Frames < was.Frames || d.Energy < was.Energy {
				least[d.Identity] = d
			} else if d.Frames >= was.Frames+5 && d.Energy > was.Energy+1e-4 {
				n++
			}
		}
		if n != others || len(p.Participants) != others {
			return fmt.Errorf("%+v, after %+v", p.Participants, least)
		}
		return nil
	})
}

func (f lkClient) has(what string, met func(p report) bool) {
	f.Helper()
	f.waitReport(what, func(p report) error {
		if !met(p) {
			return fmt.Errorf("%+v", p)
		}
		return nil
	})
}

func (f lkClient) readsOf(name string) {
	f.Helper()
	f.has("reads "+name, func(p report) bool {
		return slices.Contains(p.Chat, struct{ Name, Text string }{name, "hello from " + name})
	})
}

// TestLiveKitClients runs a meeting of livekit-client in both browsers and rtc-node on the LiveKit dialect. It
// covers layers, dynacast, mute, data, streams, RPC, screens, renames, a dropped socket, a killed node and a
// duplicate identity.
func TestLiveKitClients(t *testing.T) {
	widths := map[string]int{"Chromium": 480, "Firefox": 480, "Node": 768} // about the smallest widths at which each client sends two layers
	nodes := startFailover(t)
	d := liveKitEndpoint(nodes.Addr().String())
	all := joinOfficialClients(t, d, widths)
	each := func(do func(f lkClient)) {
		for _, f := range all {
			do(f)
		}
	}
	each(func(f lkClient) { f.decodesAll(2) })

	each(func(f lkClient) { f.run("window.client.choose(0)") })
	each(func(f lkClient) {
		f.waitForOthers("gets low layers", 2, func(d decoded) bool { return d.Width > 0 && d.Width < widths[d.Identity]*9/10 })
	})
	all[0].has("stops the unwatched layer", func(p report) bool { return slices.Equal(p.Layers, []bool{true, false}) })
	each(func(f lkClient) { f.run("window.client.choose(2)") })
	each(func(f lkClient) {
		// Firefox stops sending its high layer while the host is busy.
		f.waitForOthers("gets high layers", 2, func(d decoded) bool { return d.Identity == "Firefox" || d.Width > widths[d.Identity]*9/10 })
	})

	for _, on := range []bool{true, false} {
		each(func(f lkClient) { f.run(fmt.Sprintf("window.client.mute(%t)", on)) })
		each(func(f lkClient) {
			f.waitForOthers(fmt.Sprint("sees mute state ", on), 2, func(d decoded) bool { return d.Muted == on })
		})
	}
	for i, f := range all {
		f.writesTo(all[(i+1)%len(all)])
	}
	all[0].showsScreen(all[1])
	all[1].showsScreen(all[0])
	sids := map[string]string{}
	each(func(f lkClient) { f.run(fmt.Sprintf("window.client.rename(%q)", "Dr. "+f.name)) })
	each(func(f lkClient) {
		f.waitForOthers("sees the new names", 2, func(d decoded) bool {
			sids[d.Identity] = d.SID
			return d.Name == "Dr. "+d.Identity
		})
	})

	nodes.cut()
	each(func(f lkClient) { f.has("resumes", func(p report) bool { return p.Reconnects > 0 }) })
	each(func(f lkClient) {
		f.decodesAll(2)
		f.waitForOthers("has the same sessions", 2, func(d decoded) bool { return d.SID == sids[d.Identity] })
	})

	replace := func(f lkClient) {
		second := dial(t, d, f.name, lkguest.JoinOptions{Manual: true})
		f.has("is replaced", func(p report) bool {
			return slices.Contains(p.Problems, fmt.Sprintf("disconnected: %d", livekit.DisconnectReason_DUPLICATE_IDENTITY))
		})
		second.Leave()
	}
	check(t, nodes.kill())
	each(func(f lkClient) { // the names come from refreshed tokens
		f.waitForOthers("has a new session", len(all)-1, func(d decoded) bool { return d.SID != sids[d.Identity] && d.Name == "Dr. "+d.Identity })
		f.has("has reconnected", func(p report) bool { return p.Reconnects > 1 })
	})
	each(func(f lkClient) { f.decodesAll(len(all) - 1) })
	each(replace)
}

// showsScreen shares a canvas until the other client decodes it, then stops.
func (f lkClient) showsScreen(to lkClient) {
	f.Helper()
	f.run("window.client.share()")
	to.waitForOthers("sees the screen of "+f.name, 2, func(d decoded) bool { return (d.ScreenFrames >= 5) == (d.Identity == f.name) })
	f.run("window.client.unshare()")
	to.waitForOthers("sees it end", 2, func(d decoded) bool { return !d.Shares })
}

// writesTo sends each kind of data channel message.
func (f lkClient) writesTo(to lkClient) {
	f.Helper()
	f.run(`window.client.say("hello from ` + f.name + `")`)
	to.readsOf(f.name)
	f.run(fmt.Sprintf(`window.client.send("reliable", true, %q)`, to.name))
	f.run(fmt.Sprintf(`window.client.sendBytes(40000, %q)`, to.name))
	to.has("gets data, and none for others", func(p report) bool { return slices.Equal(p.Data, []string{"reliable", "40000 bytes"}) })
	to.has("gets lossy data", func(p report) bool {
		f.run(fmt.Sprintf(`window.client.send("lossy", false, %q)`, to.name))
		return slices.Contains(p.Data, "lossy")
	})
	if got := eval[string](f.guest, fmt.Sprintf(`window.client.call("ping", %q)`, to.name)); got != "ping" {
		f.Errorf("%s calls %s and gets %q", f.name, to.name, got)
	}
}

// TestLiveKitGoClient is TestLiveKitClients for the Go SDK, whose synthetic frames carry their layer number.
func TestLiveKitGoClient(t *testing.T) {
	t.Parallel()
	const camera, microphone = lkguest.Camera, lkguest.Microphone
	nodes := startFailover(t)
	d := liveKitEndpoint(nodes.Addr().String())
	ann := dial(t, d, "ann", lkguest.JoinOptions{Media: synth.Config{Simulcast: true, FPS: 10, Bitrate: 64_000}}, microphone, camera)
	ben := dial(t, d, "ben", lkguest.JoinOptions{})
	receives := func() {
		t.Helper()
		check(t, ben.WaitVideo(timeoutContext(t), "ann", camera, 5), ben.WaitSound(timeoutContext(t), "ann", microphone))
	}
	await := func(c *lkguest.Client, what lkguest.What, text string) error {
		return c.WaitTold(timeoutContext(t), lkguest.Told{What: what, Text: text})
	}
	receives()
	check(t, ben.SetQuality("ann", camera, livekit.VideoQuality_LOW), ben.WaitLayer(timeoutContext(t), "ann", camera, 0))
	for ctx, sent := timeoutContext(t), int64(-1); sent != ann.SentBytes(camera, "f"); { // until dynacast stops it
		sent = ann.SentBytes(camera, "f")
		check(t, ben.WaitVideo(ctx, "ann", camera, 10))
	}
	check(t, ben.SetQuality("ann", camera, livekit.VideoQuality_HIGH), ben.WaitLayer(timeoutContext(t), "ann", camera, 2))
	check(t, ann.Mute(microphone, true), await(ben, lkguest.Muted, ""), ann.Mute(microphone, false), await(ben, lkguest.Unmuted, ""))
	ann.Say("hello")
	check(t, await(ben, lkguest.Said, "hello"), livekittest.Send(ann, &lksdk.UserDataPacket{Topic: "topic", Payload: []byte("data")}, "ben"), await(ben, lkguest.Sent, "topic/data"))
	ann.Room.LocalParticipant.SetName("Dr. Ann")
	_, err := ben.WaitNamed(timeoutContext(t), "Dr. Ann")
	check(t, err)

	track := ben.Received("ann", camera).SID
	nodes.cut()
	check(t, await(ann, lkguest.Reconnected, ""), await(ben, lkguest.Reconnected, ""))
	if receives(); ben.Received("ann", camera).SID != track {
		t.Error("the session was not resumed")
	}
	check(t, nodes.kill(), ben.Wait(timeoutContext(t), "a new track", func() bool { return ben.Received("ann", camera).SID != track }))
	receives()
	dial(t, d, "ann", lkguest.JoinOptions{})
	check(t, await(ann, lkguest.Gone, livekit.DisconnectReason_DUPLICATE_IDENTITY.String()))
}

// TestLobbyLiveKit runs a meeting of the lobby's LiveKit client and its k3k client.
func TestLobbyLiveKit(t *testing.T) {
	t.Parallel()
	n := node.Start(t, node.Options{})
	kim, lea := enter(t, n, "meeting", "Kim", "k3k"), enter(t, n, "meeting", "Lea", "livekit")
	both := []*guest{kim, lea}
	meet(both, both)
	talk(both)
	share(lea, kim)
	share(kim, lea)
	checkAudioMute(lea, kim)
	checkVideoMute(kim, lea)
	kickAndCheck(kim, lea)
}
