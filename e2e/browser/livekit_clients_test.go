//go:build long && !race

package browser

import (
	"context"
	"fmt"
	"runtime"
	"slices"
	"testing"

	"github.com/livekit/protocol/livekit"

	"dragoman/bridge/bridgetest"
	lkguest "dragoman/cluster/livekit/guest"
	"dragoman/cluster/livekit/quiet"
	"dragoman/e2e/node"
	"dragoman/media/mediatest"
)

// door is the LiveKit dialect of a node in development mode.
func door(addr string) lkguest.Door {
	quiet.SDK()
	return lkguest.Door{URL: "ws://" + addr + "/livekit", Key: "devkey", Secret: "secret"}
}

func soon(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), bridgetest.Timeout)
	t.Cleanup(cancel)
	return ctx
}

// dial joins by the Go SDK.
func dial(t *testing.T, d lkguest.Door, identity string, o lkguest.JoinOptions, publish ...livekit.TrackSource) *lkguest.Client {
	t.Helper()
	c, err := d.Dial(soon(t), "meeting", identity, o)
	check(t, err)
	t.Cleanup(c.Leave)
	for _, src := range publish {
		check(t, c.Publish(src))
	}
	return c
}

// official joins with livekit-client in both browsers, and with rtc-node. Names are identities.
func official(t *testing.T, d lkguest.Door, widths map[string]int) []foreigner {
	t.Helper()
	root := serve(t)
	all := []foreigner{comeIn(t, &chromium, root, "Chromium"), comeIn(t, &firefox, root, "Firefox"), inNode(t, "Node")}
	for _, f := range all {
		token, err := d.Token("meeting", f.name, lkguest.JoinOptions{Name: f.name})
		check(t, err)
		f.run(fmt.Sprintf("window.client.join(%q, %q, {width: %d, height: %d})", d.URL, token, widths[f.name], widths[f.name]*9/16))
	}
	return all
}

// finds waits until something holds of all others.
func (f foreigner) finds(what string, others int, met func(d decoded) bool) {
	f.Helper()
	f.till(what, func(p report) error {
		if len(p.Participants) != others || slices.ContainsFunc(p.Participants, func(d decoded) bool { return !met(d) }) {
			return fmt.Errorf("%+v", p.Participants)
		}
		return nil
	})
}

// decodesAll waits for more pictures and sound of all others, whose tracks may be replaced meanwhile.
func (f foreigner) decodesAll(others int) {
	f.Helper()
	least := map[string]decoded{}
	f.till("sees and hears all", func(p report) error {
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

func (f foreigner) has(what string, met func(p report) bool) {
	f.Helper()
	f.till(what, func(p report) error {
		if !met(p) {
			return fmt.Errorf("%+v", p)
		}
		return nil
	})
}

func (f foreigner) readsOf(name string) {
	f.Helper()
	f.has("reads "+name, func(p report) bool {
		return slices.Contains(p.Chat, struct{ Name, Text string }{name, "hello from " + name})
	})
}

// TestLiveKitClients takes livekit-client in both browsers and rtc-node through a meeting at the
// dialect: layers, dynacast, mute, data, streams, RPC, screens, names, a cut socket, a killed node, and a
// second connection of the same identity.
func TestLiveKitClients(t *testing.T) {
	widths := map[string]int{"Chromium": 480, "Firefox": 480, "Node": 768} // about the least that each splits into two sizes
	nodes := startFailover(t)
	d := door(nodes.Addr().String())
	all := official(t, d, widths)
	each := func(do func(f foreigner)) {
		for _, f := range all {
			do(f)
		}
	}
	each(func(f foreigner) { f.decodesAll(2) })

	each(func(f foreigner) { f.run("window.client.choose(0)") })
	each(func(f foreigner) {
		f.finds("gets low layers", 2, func(d decoded) bool { return d.Width > 0 && d.Width < widths[d.Identity]*9/10 })
	})
	all[0].has("stops the layer that nobody watches", func(p report) bool { return slices.Equal(p.Layers, []bool{true, false}) })
	each(func(f foreigner) { f.run("window.client.choose(2)") })
	each(func(f foreigner) {
		// Firefox stops sending its own high layer while the machine is busy.
		f.finds("gets high layers", 2, func(d decoded) bool { return d.Identity == "Firefox" || d.Width > widths[d.Identity]*9/10 })
	})

	for _, on := range []bool{true, false} {
		each(func(f foreigner) { f.run(fmt.Sprintf("window.client.mute(%t)", on)) })
		each(func(f foreigner) {
			f.finds(fmt.Sprint("is told of mutes: ", on), 2, func(d decoded) bool { return d.Muted == on })
		})
	}
	for i, f := range all {
		f.writesTo(all[(i+1)%len(all)])
	}
	all[0].showsScreen(all[1])
	all[1].showsScreen(all[0])
	sids := map[string]string{}
	each(func(f foreigner) { f.run(fmt.Sprintf("window.client.rename(%q)", "Dr. "+f.name)) })
	each(func(f foreigner) {
		f.finds("is told of names", 2, func(d decoded) bool {
			sids[d.Identity] = d.SID
			return d.Name == "Dr. "+d.Identity
		})
	})

	nodes.cut()
	each(func(f foreigner) { f.has("resumes", func(p report) bool { return p.Reconnects > 0 }) })
	each(func(f foreigner) {
		f.decodesAll(2)
		f.finds("has the same sessions", 2, func(d decoded) bool { return d.SID == sids[d.Identity] })
	})

	replace := func(f foreigner) {
		second := dial(t, d, f.name, lkguest.JoinOptions{Manual: true})
		f.has("is replaced", func(p report) bool {
			return slices.Contains(p.Problems, fmt.Sprintf("disconnected: %d", livekit.DisconnectReason_DUPLICATE_IDENTITY))
		})
		second.Leave()
	}
	if runtime.GOOS+"/"+runtime.GOARCH != "linux/amd64" {
		t.Log("Node leaves early: livekit/package.json has a core that reconnects without deadlocks only for linux/amd64")
		replace(all[2])
		all = all[:2]
	}
	check(t, nodes.kill())
	each(func(f foreigner) { // the names come from refreshed tokens
		f.finds("has a new session", len(all)-1, func(d decoded) bool { return d.SID != sids[d.Identity] && d.Name == "Dr. "+d.Identity })
		f.has("has reconnected", func(p report) bool { return p.Reconnects > 1 })
	})
	each(func(f foreigner) { f.decodesAll(len(all) - 1) })
	each(replace)
}

// showsScreen shares a canvas until it is decoded, and stops.
func (f foreigner) showsScreen(to foreigner) {
	f.Helper()
	f.run("window.client.share()")
	to.finds("sees the screen of "+f.name, 2, func(d decoded) bool { return (d.ScreenFrames >= 5) == (d.Identity == f.name) })
	f.run("window.client.unshare()")
	to.finds("sees it end", 2, func(d decoded) bool { return !d.Shares })
}

// writesTo sends everything that goes over data channels.
func (f foreigner) writesTo(to foreigner) {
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

// TestLiveKitGoClient is the same for the Go SDK, whose synthetic frames name their layer.
func TestLiveKitGoClient(t *testing.T) {
	t.Parallel()
	const camera, microphone = lkguest.Camera, lkguest.Microphone
	nodes := startFailover(t)
	d := door(nodes.Addr().String())
	ann := dial(t, d, "ann", lkguest.JoinOptions{Media: mediatest.Config{Simulcast: true, FPS: 10, Bitrate: 64_000}}, microphone, camera)
	ben := dial(t, d, "ben", lkguest.JoinOptions{})
	receives := func() {
		t.Helper()
		check(t, ben.WaitVideo(soon(t), "ann", camera, 5), ben.WaitSound(soon(t), "ann", microphone))
	}
	told := func(c *lkguest.Client, what lkguest.What, text string) error {
		return c.WaitTold(soon(t), lkguest.Told{What: what, Text: text})
	}
	receives()
	check(t, ben.SetQuality("ann", camera, livekit.VideoQuality_LOW), ben.WaitLayer(soon(t), "ann", camera, 0))
	for ctx, sent := soon(t), int64(-1); sent != ann.SentBytes(camera, "f"); { // until dynacast stops it
		sent = ann.SentBytes(camera, "f")
		check(t, ben.WaitVideo(ctx, "ann", camera, 10))
	}
	check(t, ben.SetQuality("ann", camera, livekit.VideoQuality_HIGH), ben.WaitLayer(soon(t), "ann", camera, 2))
	check(t, ann.Mute(microphone, true), told(ben, lkguest.Muted, ""), ann.Mute(microphone, false), told(ben, lkguest.Unmuted, ""))
	ann.Say("hello")
	check(t, told(ben, lkguest.Said, "hello"), ann.Data("topic", []byte("data"), "ben"), told(ben, lkguest.Sent, "topic/data"))
	ann.Room.LocalParticipant.SetName("Dr. Ann")
	_, err := ben.WaitNamed(soon(t), "Dr. Ann")
	check(t, err)

	track := ben.Received("ann", camera).SID
	nodes.cut()
	check(t, told(ann, lkguest.Reconnected, ""), told(ben, lkguest.Reconnected, ""))
	if receives(); ben.Received("ann", camera).SID != track {
		t.Error("the session was not resumed")
	}
	check(t, nodes.kill(), ben.Wait(soon(t), "a new track", func() bool { return ben.Received("ann", camera).SID != track }))
	receives()
	dial(t, d, "ann", lkguest.JoinOptions{})
	check(t, told(ann, lkguest.Gone, livekit.DisconnectReason_DUPLICATE_IDENTITY.String()))
}

// TestLobbyLiveKit: the lobby's client of this dialect meets one of another.
func TestLobbyLiveKit(t *testing.T) {
	t.Parallel()
	n := node.Start(t, node.Options{})
	kim, lea := enter(t, n, "meeting", "Kim", "k3k"), enter(t, n, "meeting", "Lea", "livekit")
	both := []*guest{kim, lea}
	meet(both, both)
	talk(both)
	share(lea, kim)
	share(kim, lea)
	silence(lea, kim)
	darken(kim, lea)
	removed(kim, lea)
}
